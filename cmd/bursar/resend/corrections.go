package resend

import (
	"maps"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/message"
	"github.com/bursar-dev/bursar/internal/saturate"
)

// maxCorrections bounds the corrections of one file, which are held in memory.
const maxCorrections = 2_000_000

type lineID struct {
	account string
	seq     uint64
}

// Name identifies a call.
type Name struct{ Account, ID string }

// Correction is the sum of the corrections of one call.
type Correction struct {
	Name
	Void     bool
	Replaced bool      // the void is that of a later report, which has a line of its own
	At       time.Time // of the latest

	usage   client.Usage
	parts   []client.Usage
	hasCall bool
}

// Lowers reports whether the corrections have taken anything off the call.
func (c *Correction) Lowers() bool {
	for _, amount := range c.usage {
		if amount < 0 {
			return true
		}
	}
	return c.Void
}

// Corrections has those of one file. Add every line, in any order, and then call Net for every call.
type Corrections struct {
	seen     map[lineID]bool // exports may overlap
	byLine   map[lineID]*Correction
	inOrder  []*Correction
	replaced map[Name]string // by a later report: the id whose place it has taken
}

// NewCorrections returns those of an empty file.
func NewCorrections() *Corrections {
	return &Corrections{seen: map[lineID]bool{}, byLine: map[lineID]*Correction{}, replaced: map[Name]string{}}
}

// Add counts a line if it is a correction. The error says that there are too many.
func (all *Corrections) Add(l *client.LedgerLine) error {
	if l.Corrects == nil || all.seen[lineID{l.Account, l.Seq}] {
		return nil
	}
	if len(all.seen) == maxCorrections {
		return message.New("The file has more than %d corrections. Export it in parts, with --from and --to.", maxCorrections)
	}
	all.seen[lineID{l.Account, l.Seq}] = true
	c := all.byLine[lineID{l.Account, *l.Corrects}]
	if c == nil {
		c = &Correction{Name: Name{l.Account, l.EventID}}
		all.byLine[lineID{l.Account, *l.Corrects}] = c
		all.inOrder = append(all.inOrder, c)
	}
	c.usage = Sum(c.usage, l.Usage)
	for i, part := range l.Parts {
		if i == len(c.parts) {
			c.parts = append(c.parts, nil)
		}
		c.parts[i] = Sum(c.parts[i], part.Usage)
	}
	if l.SettledAt.After(c.At) {
		c.At = l.SettledAt
	}
	if l.Kind != schema.KindVoid {
		return nil
	}
	c.Void = true
	c.Replaced = l.Basis == client.BasisHeld && strings.HasPrefix(text(l.Correction), fsm.ReplacedPrefix)
	if c.Replaced {
		all.replaced[Name{l.Account, fsm.LateID(l.EventID)}] = l.EventID
	}
	return nil
}

// Net gives a call's line the amounts that it counts as, and returns its correction, or nil.
func (all *Corrections) Net(l *client.LedgerLine) *Correction {
	c := all.byLine[lineID{l.Account, l.Seq}]
	if c == nil {
		return nil
	}
	c.hasCall = true
	l.Usage = Sum(l.Usage, c.usage)
	for i := range min(len(l.Parts), len(c.parts)) {
		l.Parts[i].Usage = Sum(l.Parts[i].Usage, c.parts[i])
	}
	return c
}

// WithoutCall returns the corrections whose calls the file lacks.
func (all *Corrections) WithoutCall() (orphans []*Correction) {
	for _, c := range all.inOrder {
		if !c.hasCall && !c.Replaced {
			orphans = append(orphans, c)
		}
	}
	return orphans
}

// sentID returns the id under which a line's event was sent. Under the id of its line, a late report would count beside
// the line that it has replaced, or beside its sender's own copy.
func (all *Corrections) sentID(l *client.LedgerLine) string {
	id := l.EventID
	for range len(all.replaced) {
		earlier, isLate := all.replaced[Name{l.Account, id}]
		if !isLate {
			break
		}
		id = earlier
	}
	return id
}

// Sum returns the sum of two usages, in new memory.
func Sum(a, b map[string]int64) client.Usage {
	sum := client.Usage{}
	maps.Copy(sum, a)
	for capability, amount := range b {
		sum[capability] = saturate.Add(sum[capability], amount)
	}
	return sum
}

func text(s *string) string {
	if s == nil {
		return ""
	}
	return *s
}
