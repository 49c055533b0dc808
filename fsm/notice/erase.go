package notice

import (
	"slices"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/sorting"
)

var _ fsm.Eraser = (*State)(nil)

// PlanErasure implements fsm.Eraser. Channels stop writing to the address, and deliveries lose the name.
func (s *State) PlanErasure(v fsm.ModuleView, x *fsm.Erasure) *schema.Error {
	for _, l := range s.accounts[x.Account] {
		x.KeepIfIn("the URL of channel "+l.channel.ID, l.channel.URL)
		if old := l.channel; slices.ContainsFunc(old.To, x.Is) {
			c := *old
			c.To, c.UpdatedAt = slices.DeleteFunc(slices.Clone(c.To), x.Is), v.Now()
			if len(c.To) == 0 && !c.Concerned {
				c.Disabled = "its only address was erased"
			}
			x.Remove("channels", func(t *fsm.Txn) { l.store(t, &c, "channel.put", old) })
		}
	}
	fsm.EachRowWithName(x, rowDelivery+x.Account+"\x00", func(d *Delivery) {
		if redact(d, x) {
			x.Remove("deliveries", func(t *fsm.Txn) { s.line(d.Account, d.Channel).storeDelivery(t, d) })
		}
	})
	for _, address := range sorting.Keys(s.mailed) {
		if x.Is(address) {
			x.Forget(func(t *fsm.Txn) { // another account may have mailed it, which this one must not learn
				delete(s.mailed, address)
				t.Delete(rowMailed + address)
			})
		}
	}
	return nil
}

// redact takes a name out of a delivery, and reports whether it was there.
func redact(d *Delivery, x *fsm.Erasure) (changed bool) {
	alert, changed := x.RedactAlert(&d.Alert)
	d.Alert = *alert
	for i := range d.Attempts {
		if a := &d.Attempts[i]; x.Mentions(a.Answer) {
			a.Answer, changed = x.Redact(a.Answer), true
		}
	}
	return d.dropAddresses(x.Is) || changed
}
