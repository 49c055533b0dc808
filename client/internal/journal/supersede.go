package journal

import (
	"context"

	"github.com/bursar-dev/bursar/client"
)

// metadataSupersedes asks a node to adjust the line of an expired reservation that has taken the event's id.
const metadataSupersedes = "bursar.supersedes"

// supersede reports whether an event whose id is taken is sent once more, to adjust that line.
func (j *Journal) supersede(e client.Event) bool {
	if e.Metadata[metadataSupersedes] == client.BasisHeld || e.Basis == client.BasisHeld || e.Usage["requests"] == 0 {
		return false
	}
	e.Metadata = map[string]string{metadataSupersedes: client.BasisHeld} // an adjustment keeps no metadata
	go func() { _ = j.recorder.Record(context.Background(), e) }()       // if that fails, the next start sends it
	return true
}
