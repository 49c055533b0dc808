package enforcer

import (
	linked "container/list"
	"slices"

	"github.com/bursar-dev/bursar/fsm"
)

// Bounds of displacedRefusals, about 30 MB when full.
const (
	maxDisplacedOfOwner = 8
	maxDisplaced        = 32_768
)

// displacedRefusals keeps a few refusals of each owner after they have left their account's list, which a vendor's
// customers fill in seconds. An owner is a customer, or else the caller's entity. When it is full, it forgets the
// owner that has been quiet longest. refusals.mu guards it.
type displacedRefusals struct {
	owners map[nameInAccount]*linked.Element
	order  linked.List                      // of *ownerRefusals, the quietest first
	tries  map[nameInAccount]*ownerRefusals // by Refusal.Event, of calls that may still pass
	count  int
}

type nameInAccount struct{ account, name string }

type ownerRefusals struct {
	nameInAccount
	kept []*Refusal // the oldest first
}

// refusalOwner reads only the first chain of a path, so that a caller cannot use the share of an entity that it names.
func refusalOwner(path []*compiled) (owner string) {
	for _, at := range path {
		isFirstEntity := owner == "" && at.provisioned && at.kind != fsm.TypeKey
		if isFirstEntity || at.kind == fsm.TypeCustomer {
			owner = at.id
		}
		if at.up == nil {
			break
		}
	}
	return owner
}

// repeats reports whether two refusals have the same caller and cause.
func (x *Refusal) repeats(other *Refusal) bool {
	if x.DeniedBy != nil && other.DeniedBy != nil && x.DeniedBy.Assignment.Num != other.DeniedBy.Assignment.Num {
		return false
	}
	return x.Code == other.Code && x.Key == other.Key && x.Observed == other.Observed && slices.Equal(x.Entities, other.Entities)
}

func (d *displacedRefusals) add(account string, x *Refusal) {
	if x.owner == "" {
		return
	}
	if d.owners == nil {
		d.owners, d.tries = map[nameInAccount]*linked.Element{}, map[nameInAccount]*ownerRefusals{}
	}
	name := nameInAccount{account, x.owner}
	place := d.owners[name]
	if place == nil {
		place = d.order.PushBack(&ownerRefusals{nameInAccount: name})
		d.owners[name] = place
	}
	d.order.MoveToBack(place)
	owner := place.Value.(*ownerRefusals)
	repeated := slices.IndexFunc(owner.kept, x.repeats)
	owner.kept = append(owner.kept, x)
	d.count++
	if repeated >= 0 || len(owner.kept) > maxDisplacedOfOwner {
		d.remove(owner, max(0, repeated))
	}
	if x.isTry() {
		d.tries[nameInAccount{account, x.Event}] = owner
	}
	if d.count > maxDisplaced {
		d.remove(d.order.Front().Value.(*ownerRefusals), 0)
	}
}

func (x *Refusal) isTry() bool { return x.Event != "" && !x.Observed }

func (d *displacedRefusals) remove(owner *ownerRefusals, i int) {
	if x := owner.kept[i]; x.isTry() {
		delete(d.tries, nameInAccount{owner.account, x.Event})
	}
	owner.kept = slices.Delete(owner.kept, i, i+1)
	d.count--
	if len(owner.kept) == 0 {
		d.order.Remove(d.owners[owner.nameInAccount])
		delete(d.owners, owner.nameInAccount)
	}
}

// drop is refusedOf.drop.
func (d *displacedRefusals) drop(account, event string) {
	if owner := d.tries[nameInAccount{account, event}]; owner != nil {
		d.remove(owner, slices.IndexFunc(owner.kept, func(x *Refusal) bool { return x.isTry() && x.Event == event }))
	}
}

func (d *displacedRefusals) of(account string) (all []*Refusal) {
	for name, place := range d.owners {
		if name.account == account {
			all = append(all, place.Value.(*ownerRefusals).kept...)
		}
	}
	return all
}

func (d *displacedRefusals) forget(account string) {
	for name, place := range d.owners {
		owner := place.Value.(*ownerRefusals)
		for name.account == account && len(owner.kept) > 0 {
			d.remove(owner, 0)
		}
	}
}
