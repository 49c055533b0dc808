package api

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// HeldBudget is a budget that the calls of a key or of a member meet. One that a default gives has no id and
// no number until its first call.
type HeldBudget struct {
	*schema.Assignment
	of, name string             // as in client.Allowance
	rest     *schema.Assignment // its unallocated rest, if the calls are held to that
	decimals int                // of its capability; a key cannot list those
}

// Reference returns what a request for more names the budget by.
func (h HeldBudget) Reference() string { return cmp.Or(h.ID, h.DueID()) }

// DueID identifies a budget without its id, so it still does after the first call.
func (h HeldBudget) DueID() string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%q %q %q %q %v", h.Entity, h.Subject, h.Capability, h.Models, h.Cadence))
	return fmt.Sprintf("%s%x", DuePrefix, sum[:12])
}

// Whose says whose budget it is, as client.Allowance.Of does.
func (h HeldBudget) Whose() string { return h.of }

// IsPersonalLimit reports whether the budget is a member's hard limit in dollars, for all models.
func (h HeldBudget) IsPersonalLimit() bool {
	return h.Whose() == client.OfMember && h.Leased() && h.Capability == schema.CapUSD && len(h.Models) == 0
}

// HolderName returns the name of the key, the member or the entity that has the budget.
func (h HeldBudget) HolderName() string { return h.name }

// Rest returns the budget's unallocated rest, if the calls are held to that; else nil.
func (h HeldBudget) Rest() *schema.Assignment { return h.rest }

// Decimals returns the decimals of the budget's capability.
func (h HeldBudget) Decimals() int { return h.decimals }

// DuePrefix begins what stands for the id of such a budget.
const DuePrefix = "due_"

// HeldByKey returns every budget that a key's calls meet, but for those of subjects that calls name.
func HeldByKey(v *fsm.View, k *access.Key) (all []HeldBudget) {
	for at := range access.Of(v).Lineage(k) {
		of := client.OfParent
		if at == k {
			of = client.OfKey
		}
		all = append(all, HeldOfKey(v, at, of)...)
	}
	return append(all, HeldAbove(v, k.Account, k.Entity, k.TopID(), k.Member)...)
}

// HeldBySpender returns every budget that a call meets if it names only an entity, and the spender's subject if that is
// set. The nearest come first.
func HeldBySpender(v *fsm.View, account string, sp schema.Spender) (all []HeldBudget) {
	for e := v.Entity(account, sp.Entity); e != nil && sp.Subject != ""; e = v.Entity(account, e.Parent) {
		all = append(all, heldOf(v, account, schema.Spender{Entity: e.ID, Subject: sp.Subject}, sp.Entity, client.OfShared, sp.Subject)...)
	}
	member := ""
	if k := access.Of(v).Key(account, sp.Entity); k != nil {
		member = k.Member
	}
	return append(all, HeldAbove(v, account, sp.Entity, sp.Entity, member)...)
}

// HeldOfKey returns the budgets of a key itself. A default for members may be under the key, too.
func HeldOfKey(v *fsm.View, k *access.Key, of string) []HeldBudget {
	all := heldOf(v, k.Account, schema.Spender{Entity: k.ID}, k.ID, of, k.Name)
	if owner := WireOwner(v, k.Account, k.Member); owner != nil {
		all = append(all, heldOf(v, k.Account, MemberAt(k.ID, owner), k.ID, client.OfMember, ownerName(owner))...)
	}
	return all
}

// HeldAbove returns the budgets of an entity and of those above it, as calls from leaf meet them. With a
// member, it has the member's budgets at these entities, too.
func HeldAbove(v *fsm.View, account, entity, leaf, member string) (all []HeldBudget) {
	owner := WireOwner(v, account, member)
	for e := v.Entity(account, entity); e != nil; e = v.Entity(account, e.Parent) {
		of := client.OfShared
		if owner != nil {
			all = append(all, heldOf(v, account, MemberAt(e.ID, owner), leaf, client.OfMember, ownerName(owner))...)
			if people.Of(v).StandsFor(e, member) {
				of = client.OfMember
			}
		}
		all = append(all, heldOf(v, account, schema.Spender{Entity: e.ID}, leaf, of, cmp.Or(e.Name, e.ID))...)
	}
	return all
}

func heldOf(v *fsm.View, account string, sp schema.Spender, leaf, of, name string) (all []HeldBudget) {
	for _, x := range v.UpcomingBudgets(account, sp) {
		if !slices.ContainsFunc(x.Scope, func(id string) bool { return !v.Within(account, leaf, id) }) {
			all = append(all, HeldBudget{x, of, name, v.RestFor(x, leaf), int(v.Capability(x.Capability).Decimals)})
		}
	}
	return all
}

// MemberPrefix begins the subject of a member's budgets.
const MemberPrefix = schema.SubjectMember + ":"

// MemberAt returns a member as the spender of the budgets that the member has at an entity.
func MemberAt(entity string, o *client.Owner) schema.Spender {
	return schema.Spender{Entity: entity, Subject: MemberPrefix + BookedAs(o)}
}

// SwitchOf returns an entity's observe and observe_since.
func SwitchOf(e *schema.Entity) (observe *bool, since *time.Time) {
	if e.Observe == schema.SwitchUnset {
		return nil, nil
	}
	return e.Observe.Observes(), MomentOrNull(e.SwitchedAt)
}
