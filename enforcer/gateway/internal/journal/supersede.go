package journal

import (
	"context"
	"maps"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/internal/modelcall/estimate"
)

// metadataSupersedes asks a node to replace the line of an expired reservation that has taken the event's id.
const metadataSupersedes = "bursar.supersedes"

// supersede reports whether an event whose id is taken is sent once more, to replace that line.
func (j *Journal) supersede(e client.Event) bool {
	if e.Metadata[metadataSupersedes] == client.BasisHeld {
		return false
	}
	metadata := map[string]string{}
	maps.Copy(metadata, e.Metadata)
	metadata[metadataSupersedes] = client.BasisHeld
	estimate.MakeRoom(metadata)
	e.Metadata = metadata
	go func() { _ = j.recorder.Record(context.Background(), e) }() // if that fails, the next start sends it
	return true
}
