package cluster

import (
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// SalvageOptions say what a salvaged backup has besides a node's state and log, and what it leaves out.
type SalvageOptions struct {
	Events     []schema.Event // that nodes have recorded and not seen settled
	Before     uint64         // the first log entry that is not applied; 0: all are
	DropEvents []string       // as account/ID
}

// drop notes an entry that is not applied. It returns the entry's events, whose calls have been made all the same.
func (s *Salvaged) drop(m *fsm.Machine, e fsm.Entry) (events []schema.Event) {
	if len(e.Data) == 0 {
		return nil
	}
	if cmd, err := fsm.Decode(e.Data); err == nil {
		switch body := cmd.Body.(type) {
		case fsm.Tick:
			return nil
		case fsm.Reconcile:
			for _, part := range body.Parts {
				events = append(events, part.Events...)
			}
			return events
		}
	}
	s.Dropped = append(s.Dropped, m.Describe(e))
	return nil
}
