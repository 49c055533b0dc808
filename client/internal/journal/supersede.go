package journal

import (
	"context"
	"maps"

	"github.com/bursar-dev/bursar/client"
)

// metadataSupersedes asks a node to replace the line of an expired reservation that has taken the event's id.
const metadataSupersedes = "bursar.supersedes"

const maxMetadataPairs = 32 // of an event

// supersede reports whether an event whose id is taken is sent once more, to replace that line.
func (j *Journal) supersede(e client.Event) bool {
	if e.Metadata[metadataSupersedes] == client.BasisHeld {
		return false
	}
	metadata := map[string]string{}
	maps.Copy(metadata, e.Metadata)
	if metadata[metadataSupersedes] = client.BasisHeld; len(metadata) > maxMetadataPairs {
		delete(metadata, "answer") // the gateway's own
	}
	e.Metadata = metadata
	go func() { _ = j.recorder.Record(context.Background(), e) }() // if that fails, the next start sends it
	return true
}
