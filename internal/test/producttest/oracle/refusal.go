package oracle

import (
	"fmt"
	"strings"
)

// Refusal is a check or a growth that was refused for a budget.
type Refusal struct {
	Span
	Call   *Call   // its Admitted decides the period
	Wanted Usage   // the most that the whole call asked for
	By     *Budget // nil: the response does not say
}

// mayHold reports whether c may have reserved on p by t.
func (j *judge) mayHold(c *Call, p budgetPeriod, t Time) bool {
	from := c.Admitted.From
	if len(c.Holds) > 0 { // a strict call has a reservation before it waits, and so before its last check
		from = min(from, c.Holds[0].From)
	}
	return c.Admitted.Overlaps(p.period) && j.sometimes(Span{from, min(t, c.chainSpan().To)}, c.concerns(p.Budget))
}

// mostTaken returns the most that calls, apart from one, can have used or reserved of p in s.
func (j *judge) mostTaken(p budgetPeriod, s Span, apart *Call) int64 {
	sum := j.forfeited(p, s.To)
	for _, c := range j.Calls {
		var held, used int64
		if j.mayHold(c, p, s.To) {
			for _, h := range c.Holds {
				if c != apart && h.Overlaps(s) {
					held = max(held, c.amount(p.Metric, h.Total))
				}
			}
			if c.Orphan != nil && c.Orphan.Overlaps(s) {
				sum += c.amount(p.Metric, c.Orphan.Total)
			}
		}
		if c != apart && c.Settled.From <= s.To {
			used = j.charges[p][c].most
		}
		if c.Batch { // it counts as both while its results are charged
			sum += held + used
		} else {
			sum += max(held, used)
		}
	}
	return sum
}

// checkRefusals looks for a hard budget that may have had too little left for each refused call.
func (j *judge) checkRefusals() {
	for _, r := range j.Refusals {
		if left, ok := j.explains(r); !ok && !j.mayMeetDefaultAsStranger(r) {
			j.report(FalseRefusal, "%s was refused at %v: %s", r.Call.Name, r.To, left)
		}
	}
}

func (j *judge) explains(r Refusal) (left string, ok bool) {
	var enough []string
	for _, b := range j.budgets {
		if r.By != nil && *r.By != b || !j.sometimes(Span{r.Call.Admitted.From, min(r.To, r.Call.chainSpan().To)}, r.Call.concerns(b)) {
			continue
		}
		for _, period := range b.periods(r.Call.Admitted) {
			p := budgetPeriod{b, period}
			taken, wanted, limit := j.mostTaken(p, r.Span, r.Call), r.Call.needs(b.Metric, r.Wanted), j.leastLimit(p, r.Span)
			if limit < unlimited && taken+wanted+j.mostKept(p, r) > limit {
				return "", true
			}
			if limit < unlimited {
				enough = append(enough, fmt.Sprintf("it wanted at most %d of %v, where at most %d of %d were taken", wanted, p, taken, limit))
			}
		}
	}
	if len(enough) == 0 {
		return fmt.Sprintf("no such hard budget applies (%v)", r.By), false
	}
	return strings.Join(enough, "; "), false
}
