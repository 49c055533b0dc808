package report

import (
	"context"

	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/fsm/segment"
)

// Engine adds up archived segments outside this process.
type Engine interface {
	// Archive returns the location of the archive that it reads, as in schema.Segment.
	Archive() string
	// Subtotals visits sums of the lines that a request selects. It fails unless it has seen each line of the files once.
	Subtotals(ctx context.Context, r *Request, visit ledger.ShareFunc) error
}

// Request says which lines an Engine adds up, and which of them it must keep apart. It always keeps models apart, and
// lines with different capabilities.
type Request struct {
	Account string
	Files   []segment.File
	Filter  ledger.Filter // only Entity, Member, Subject, From and To

	FirstAt, LastAt int64 // of the files' lines

	Bucket   schema.Bucket
	Zone     period.Zone
	ByChain  bool
	ByMember bool
	Subject  string // the name of the one whose values are kept apart; empty: none
}

// EngineError says that an Engine has not answered. Err may name servers and files.
type EngineError struct{ Err error }

func (e *EngineError) Error() string { return "the query engine has failed: " + e.Err.Error() }
func (e *EngineError) Unwrap() error { return e.Err }
