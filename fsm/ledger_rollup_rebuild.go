package fsm

import (
	"cmp"
	"context"

	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// Lines that were written under replay.NoBreakdowns are in no breakdown. The leader adds them up, the newest first, and proposes the sums
// piece by piece. Each piece ends where the mark stands, so none counts twice, however many leaders propose it.
// Until a report's time is covered, the report reads the lines.

// Bounds of one BreakDownLines.
const (
	rebuildLines = 32 * ledger.MaxPage
	rebuildBytes = 128 << 10
)

// BreakDownLines adds the lines From to Through to the breakdowns.
type BreakDownLines struct {
	Account  string      `msgpack:"a"`
	From     uint64      `msgpack:"f"`
	Through  uint64      `msgpack:"t"`
	Sums     []SumOfHour `msgpack:"s,omitempty"`
	Doubtful [][]byte    `msgpack:"d,omitempty"` // the lines that are uncertain or unpriced, as they are stored
}

// SumOfHour is the sum of those lines of one hour that go into the same breakdowns.
type SumOfHour struct {
	At        int64    `msgpack:"a"` // of one of them
	LastCall  int64    `msgpack:"l,omitempty"`
	Chain     []string `msgpack:"c"`
	Member    string   `msgpack:"b,omitempty"`
	Provider  string   `msgpack:"p,omitempty"`
	SharedKey string   `msgpack:"k,omitempty"`
	ChildKey  string   `msgpack:"h,omitempty"`
	Session   string   `msgpack:"s,omitempty"`
	Model     string   `msgpack:"m,omitempty"`
	Rollup    []byte   `msgpack:"r"`
}

func (BreakDownLines) kind() kind { return kindBreakDownLines }

func (t *txn) applyBreakDownLines(c BreakDownLines) *schema.Error {
	tn, refusal := t.account(c.Account)
	if refusal != nil {
		return refusal
	}
	if c.Through != tn.mark.LastWithoutBreakdown(tn.ledgerSeq) || c.From == 0 || c.From > c.Through {
		return schema.Conflict("Bursar could not add ledger lines %d to %d to the usage totals. This is an internal error.", c.From, c.Through)
	}
	sums, doubtful, err := c.decode(tn)
	if err != nil {
		return schema.Invalid("sums", "The usage totals cannot be read: %v. This is an internal error.", err)
	}
	tn.mark.BrokenDown = c.From
	tn.mark.NoteGap(c.From, c.Through)
	t.putMark(tn)
	rollups := &t.s.rollups
	for i := range sums {
		sums[i].starts = rollups.startsOf(t.s.zoneRules(), tn, c.Sums[i].At)
		sums[i].brokenDown, sums[i].onlyBreakdowns = true, true
		rollups.expandOne(&sums[i], t.s.now)
	}
	for i := range doubtful {
		t.countOpenDoubts(tn, &doubtful[i], 1)
	}
	return nil
}

func (c *BreakDownLines) decode(tn *accountState) (sums []subtotal, doubtful []schema.Line, err error) {
	sums, doubtful = make([]subtotal, len(c.Sums)), make([]schema.Line, len(c.Doubtful))
	for i, x := range c.Sums {
		sums[i] = subtotal{
			tn: tn, chain: x.Chain, model: x.Model, RollupOrigin: schema.RollupOrigin{
				Member: x.Member, Provider: x.Provider, SharedKey: x.SharedKey, ChildKey: x.ChildKey,
				Session: x.Session,
			}, lastCall: x.LastCall,
		}
		if err := sums[i].MergeStored(x.Rollup); err != nil {
			return nil, nil, err
		}
	}
	for i, value := range c.Doubtful {
		if err := schema.DecodeValue(value, &doubtful[i]); err != nil {
			return nil, nil, err
		}
	}
	return sums, doubtful, nil
}

// NotBrokenDown returns how many of an account's lines the breakdowns still lack.
func (v *View) NotBrokenDown(account string) uint64 {
	tn := v.s.liveAccount(account)
	if tn == nil {
		return 0
	}
	return tn.mark.LastWithoutBreakdown(tn.ledgerSeq)
}

// NextBreakDown sums the newest of an account's lines that the breakdowns lack. It returns nil if there are none.
func (m *Machine) NextBreakDown(ctx context.Context, account string) (*BreakDownLines, error) {
	return m.nextBreakDown(ctx, account, rebuildLines)
}

func (m *Machine) nextBreakDown(ctx context.Context, account string, maxLines uint64) (_ *BreakDownLines, err error) {
	var through uint64
	m.View(func(v *View) { through = v.NotBrokenDown(account) })
	if through == 0 {
		return nil, nil
	}
	p := &rebuildPiece{Account: account, From: through + 1, Through: through, maxLines: maxLines, open: map[string]*openSum{}}
	err = m.ReadLedger(ctx, account, func(l *ledger.Reader) error {
		p.zone = l.Zone()
		return cmp.Or(p.read(l), ctx.Err())
	})
	if err != nil {
		return nil, err
	}
	for _, key := range sorting.Keys(p.open) {
		s := p.open[key]
		s.Rollup = s.sum.Append(nil)
		p.Sums = append(p.Sums, s.SumOfHour)
	}
	return &p.BreakDownLines, nil
}

// rebuildPiece is a BreakDownLines that is being added up.
type rebuildPiece struct {
	BreakDownLines
	maxLines uint64
	zone     period.Zone
	open     map[string]*openSum
	bytes    int // about those of the command
	packer   schema.EventPacker
}

type openSum struct {
	SumOfHour
	sum schema.Rollup
}

func (p *rebuildPiece) isFull() bool {
	return p.bytes >= rebuildBytes || p.Through+1-p.From >= p.maxLines
}

// read goes back through the lines until the piece is full.
func (p *rebuildPiece) read(h *ledger.Reader) error {
	for p.From > 1 && !p.isFull() {
		lines, next, err := h.Page(&ledger.Filter{SkipWrittenOff: true}, p.From, ledger.MaxPage)
		if err != nil {
			return err
		}
		for i := range lines {
			if p.isFull() {
				return nil
			}
			p.add(&lines[i])
			p.From = lines[i].Seq
		}
		p.From = max(next, 1)
	}
	return nil
}

func (p *rebuildPiece) add(l *schema.Line) {
	l.Event.EachShare(l.EventDelta(), p.addShare)
	if ledger.IsDoubtful(l) {
		l.Event.Charges, l.Event.Metadata = nil, nil // doubts need neither
		value := schema.AppendLedgerLine(nil, &p.packer, l)
		p.Doubtful = append(p.Doubtful, value)
		p.bytes += len(value)
	}
}

func (p *rebuildPiece) addShare(e *schema.Event, events int64) {
	const bytesOfAnAmount = 32
	hour, _ := schema.BucketHour.Period(p.zone, e.At)
	day, _ := schema.BucketDay.Period(p.zone, e.At)
	o := schema.RollupOriginOf(e)
	key := schema.AppendNumber(nil, uint64(max(hour, day)))
	key = schema.AppendTexts(key, e.Chain)
	key = schema.AppendTexts(key, []string{o.Member, o.Provider, o.SharedKey, o.ChildKey, o.Session, e.Model})
	s := p.open[string(key)]
	if s == nil {
		s = &openSum{
			At: e.At, Chain: e.Chain, Model: e.Model,
			Member: o.Member, Provider: o.Provider, SharedKey: o.SharedKey, ChildKey: o.ChildKey, Session: o.Session,
		}
		p.open[string(key)] = s
		p.bytes += len(key)
	}
	known := len(s.sum.Sums)
	s.sum.AddEvent(e, events)
	p.bytes += (len(s.sum.Sums) - known) * bytesOfAnAmount
	if events > 0 {
		s.LastCall = max(s.LastCall, e.At)
	}
}
