package insight

import (
	"cmp"
	"crypto/sha256"
	"math"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/price"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/modelname"
)

// MetadataThread names the agent or subagent of a session that has made a call.
const MetadataThread = "bursar.thread"

// threadID is a digest of a spender, a session and a thread.
type threadID [16]byte

// threadOf reports false for a line without a session.
func threadOf(e *schema.Event) (threadID, bool) {
	session := string(e.Subjects.Get(schema.SubjectSession))
	spender := cmp.Or(modelname.Fold(e.Member), keyOf(e), strings.Join(e.Entities, " "))
	sum := sha256.Sum256([]byte(spender + separator + session + separator + e.Metadata[MetadataThread]))
	return threadID(sum[:]), session != ""
}

// keyOf returns an event's key, or "". A child key counts as its parent.
func keyOf(e *schema.Event) string {
	if len(e.Chain) == 0 || schema.HasBreakdowns(e.Chain[0]) {
		return ""
	}
	return e.Chain[0]
}

// usage is what one call or many have used. The three kinds of cached tokens are parts of input.
// usd is without what was booked.
type usage struct{ input, cached, write5m, write1h, output, usd, booked int64 }

func usageOf(amounts []schema.Quantity) (u usage) {
	for _, q := range amounts {
		switch q.Capability {
		case schema.CapInputTokens:
			u.input += q.Amount
		case schema.CapCachedTokens:
			u.cached += q.Amount
		case price.CacheCreationTokens.String():
			u.write5m += q.Amount
		case price.CacheCreation1hTokens.String():
			u.write1h += q.Amount
		case schema.CapOutputTokens:
			u.output += q.Amount
		case schema.CapUSD:
			u.usd += q.Amount
		case schema.CapBookedUSD:
			u.usd -= q.Amount
			u.booked += q.Amount
		}
	}
	u.write5m = max(0, u.write5m-u.write1h)
	return u
}

func (u usage) plain() int64 { return max(0, u.input-u.cached-u.write5m-u.write1h) }

// rates are nano-dollars for a token.
type rates struct{ plain, read, write5m, write1h, output float64 }

func (r rates) uncachedCost(u usage) float64 {
	return float64(u.plain())*r.plain + float64(u.write5m)*r.write5m + float64(u.write1h)*r.write1h
}

func (r rates) inputCost(u usage) float64 { return r.uncachedCost(u) + float64(u.cached)*r.read }

// probe returns a prompt of a length with every kind of token, so that its cost has a term for each rate.
func probe(input int64) (q price.Quantities) {
	q.Set(price.InputTokens, max(input, 4), 0)
	q.Set(price.CachedTokens, 1, 0)
	q.Set(price.CacheCreationTokens, 2, 0)
	q.Set(price.CacheCreation1hTokens, 1, 0)
	q.Set(price.OutputTokens, 1, 0)
	return q
}

func ratesOf(terms []price.Term) (r rates) {
	for _, t := range terms {
		nano := float64(t.Price.Coef) * math.Pow10(9-int(t.Price.Scale))
		switch t.Usage {
		case price.InputTokens:
			r.plain = nano
		case price.CachedTokens:
			r.read = nano
		case price.CacheCreationTokens:
			r.write5m = nano
		case price.CacheCreation1hTokens:
			r.write1h = nano
		case price.OutputTokens:
			r.output = nano
		}
	}
	return r
}

// call is a line of a thread.
type call struct {
	seq, corrects uint64
	at            int64
	session       string
	cell          cell
	amounts       []schema.Quantity
	isReported    bool // by the provider, for one model
	conditions    price.Call[string]
	edition       *schema.PriceEdition // without its times; nil: the line states its cost

	// pricer.price sets the rest.
	usage
	rates        rates
	judged       bool // it is reported, and its model has a price for cached input
	hasLifetimes bool // its client chooses between five minutes and an hour
}

func callOf(l *schema.Line) call {
	e := &l.Event
	c := call{
		seq: l.Seq, corrects: l.Corrects, at: e.At, cell: cellOf(e), amounts: slices.Clone(e.Usage),
		session:    string(e.Subjects.Pair(schema.SubjectSession)),
		isReported: e.Basis == schema.Told && len(e.Parts()) == 0,
		conditions: price.Call[string]{Model: e.Model, Tier: e.Tier, At: e.At},
	}
	if e.Billing != nil {
		from, to := &e.Billing.Conditions, &c.conditions
		to.PriceAs, to.Speed, to.Region, to.Factor = slices.Clone(from.PriceAs), from.Speed, from.Region, from.Factor
	}
	if e.Pricing != nil {
		c.edition = &schema.PriceEdition{Version: e.Pricing.Version, Revision: e.Pricing.Revision}
	}
	return c
}

// corrected returns some ordered calls with their corrections applied. A void leaves a call without input.
func corrected(lines []call) (calls []call) {
	index := make(map[uint64]int, len(lines))
	for _, l := range lines {
		if l.corrects == 0 {
			index[l.seq] = len(calls)
			calls = append(calls, l)
		} else if i, found := index[l.corrects]; found {
			calls[i].amounts = append(calls[i].amounts, l.amounts...)
			calls[i].edition = cmp.Or(l.edition, calls[i].edition)
		}
	}
	return calls
}

// pricer keeps the latest book, which the next call nearly always needs too.
type pricer struct {
	m       *fsm.Machine
	now     schema.PriceEdition // in force at the latest call's time
	edition schema.PriceEdition // of book
	book    *price.Book
}

// price takes a call's rates from the book, because a line without cached tokens has no term for them.
func (p *pricer) price(c *call) error {
	c.usage = usageOf(c.amounts)
	if !c.isReported || c.input <= 0 {
		return nil
	}
	if err := p.openBook(c); err != nil {
		return err
	}
	var detail price.Detail
	cost, tooLarge := price.Of(p.book, &c.conditions, probe(c.input), &detail)
	c.rates = ratesOf(detail.Terms)
	c.judged = tooLarge == nil && c.rates.read < c.rates.plain
	c.hasLifetimes = strings.Contains(cost.Model, "claude") && c.rates.write1h > c.rates.write5m
	return nil
}

// openBook finds the prices of a call. One whose cost was stated gets those of its time.
func (p *pricer) openBook(c *call) (err error) {
	if c.at < p.now.From || c.at >= p.now.Until {
		p.m.View(func(v *fsm.View) { p.now = v.PriceEditionAt(c.at) })
	}
	edition := p.now
	if c.edition != nil {
		edition.Version, edition.Revision = c.edition.Version, c.edition.Revision
	}
	if edition != p.edition {
		p.edition = edition
		p.book, err = p.m.Book(edition)
	}
	return err
}
