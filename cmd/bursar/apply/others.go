package apply

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/admin/change"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// unlisted is a stored object that is missing from the configuration file's list of such objects.
type unlisted struct {
	Kind    string `json:"kind"` // Kind is the resource type, as --prune spells it.
	Account string `json:"account,omitempty"`
	ID      string `json:"id"`
	Name    string `json:"name"`
	Kept    string `json:"kept,omitempty"` // Kept is the reason why --prune keeps the object; empty means remove.

	Disabled bool `json:"disabled,omitempty"` // Disabled marks a key in recent use, which --prune only disables.

	kind *kind
	key  *client.Key // key is the stored API key, if the object is a key that --prune removes.
	// depth is the entity's depth in the tree, for a budget that is allocated from an ancestor's budget; otherwise 0.
	depth int
	// isUnlimited is true for a budget without a limit.
	isUnlimited bool
}

// survey is a read-only search of the cluster, or of one account, for stored objects that the file does not list. After
// an error the result is incomplete, and must not be used for pruning.
type survey struct {
	s        *cli.Conn
	account  string
	sections []section    // A file may list the same account more than once.
	file     accountEntry // file merges the policies, keys and trusts of all the account's sections.
	marks    entryMarks
	named    []string // named lists the resource types given to --prune.
	// listed holds the IDs of the entities that the file lists, and the account's ID if the file gives the account a
	// name.
	listed    map[string]bool
	bound     map[string]client.Bindings // bound caches each policy's bindings.
	tree      *entityTree
	prepaid   map[string]bool // prepaid caches which objects, such as "policy ID", hold a prepaid budget.
	heldRoles map[string]bool // heldRoles caches the roles in use for keepsRole.

	found []unlisted
	err   error
}

// others returns the stored objects that the file's lists omit. named holds the resource types given to --prune. Unless
// needsAll is set, long lists are read only in part.
func (f *configuration) others(
	ctx context.Context, s *cli.Conn, named []string, needsAll bool,
) (all []unlisted, err error) {
	sections := map[string][]section{"": {sectionOf(f)}}
	for i, a := range f.Accounts {
		sections[a.ID] = append(sections[a.ID], sectionOf(&f.Accounts[i]))
	}
	for _, account := range sorting.Keys(sections) {
		v := &survey{s: s.Quiet(), account: account, sections: sections[account], named: named, marks: f.marks}
		v.tree = NewEntityTree(v.s, account)
		v.s.IsDryRun = true // Fill in omitted time zones as in a dry run, so that budgets match the stored ones.
		if !needsAll {
			v.s.MaxListed = maxOthersRead
		}
		v.run(ctx)
		all, err = append(all, v.found...), cmp.Or(err, v.err, v.tree.Err)
	}
	return all, err
}

func (v *survey) run(ctx context.Context) {
	v.listed, v.bound = map[string]bool{}, map[string]client.Bindings{}
	for _, s := range v.sections {
		a := cmp.Or(s.entry, new(accountEntry))
		if a.Name != "" {
			v.listed[a.ID] = true
		}
		for _, e := range a.Entities {
			v.listed[e.ID] = true
		}
		v.file.Policies = append(v.file.Policies, a.Policies...)
		v.file.Keys = append(v.file.Keys, a.Keys...)
		v.file.Trusts = append(v.file.Trusts, a.Trusts...)
	}
	for _, k := range Kinds() {
		switch {
		case k.others != nil:
			k.others(v, ctx, k)
		case v.hasList(k) && k.List != nil && !k.isSingle:
			v.byName(ctx, k, v.entries(k), func(any) bool { return false })
		}
	}
}

// fail records the first error. ErrNotFound is ignored, because a missing account contains no unlisted objects.
func (v *survey) fail(err error) {
	if !errors.Is(err, client.ErrNotFound) {
		v.err = cmp.Or(v.err, err)
	}
}

func (v *survey) hasList(k *kind) bool {
	return slices.ContainsFunc(v.sections, func(s section) bool { return s.hasList(k) })
}

func (v *survey) entries(k *kind) (all []any) {
	for _, s := range v.sections {
		all = append(all, s.entries(k)...)
	}
	return all
}

// stored lists the stored objects of one resource type. If the list is too long to read in full, stored adds the
// objects that are set on the entities whose IDs are in places, for up to maxAsked entities.
func (v *survey) stored(ctx context.Context, k *kind, places map[string]bool) []any {
	bound := v.s.MaxListed
	if k.key == "prices" { // MaxListed does not apply to prices.
		bound = 0
	}
	all, err := storedObjects(ctx, v.s, k, v.account, bound)
	v.fail(err)
	if errors.Is(err, errLongList) && k.at != nil {
		seen := map[string]bool{}
		for _, entity := range sorting.Keys(places)[:min(len(places), maxAsked)] {
			// The error is ignored, because errLongList has already marked the result as incomplete.
			more, _ := k.at(entity).List(v.s, ctx, v.account)
			all = append(all, more...)
		}
		all = slices.DeleteFunc(all, func(x any) bool {
			isRepeated := seen[idOf(x)]
			seen[idOf(x)] = true
			return isRepeated
		})
	}
	return slices.DeleteFunc(all, k.isOmitted)
}

func (v *survey) bindingsOf(ctx context.Context, policy string) client.Bindings {
	if _, known := v.bound[policy]; !known {
		bound, err := v.s.Bindings(ctx, v.account, policy)
		v.fail(err)
		v.bound[policy] = bound
	}
	return v.bound[policy]
}

// byName adds to v.found the stored objects whose names match none of the file's entries. keys holds the IDs of API
// keys whose budgets --prune may remove, as it may for an entity that the file lists.
func (v *survey) byName(ctx context.Context, k *kind, entries []any, isIgnored func(stored any) bool, keys ...string) {
	names, places := map[string]bool{}, maps.Clone(v.listed)
	for _, id := range keys {
		places[id] = true
	}
	listed := maps.Clone(places)
	for _, entry := range entries {
		names[k.NameOf(v.account, entry)] = true
		// An entry's entity is searched for leftovers, but the entry does not make that entity a listed one.
		if k.Place == "" {
			continue
		}
		if place := change.Text(change.ObjectOf(entry)[k.Place]); place != "" {
			places[place] = true
		}
	}
	setting := k.Declare()
	isDormant := func(r change.Reference) bool { return v.tree.Fault(ctx, r) != "" }
	matched := map[string]bool{} // An entry matches only one object, though two keys can share a name.
	for _, x := range v.stored(ctx, k, places) {
		name := k.NameOf(v.account, x)
		if isIgnored(x) {
			continue
		}
		if names[name] && !matched[name] {
			matched[name] = true
			continue
		}
		o := change.ObjectOf(x)
		// Skip objects of archived or moved entities: exports omit them, so a file is not expected to list them.
		if !setting.DropReferences(o, isDormant) {
			continue
		}
		u := unlisted{Kind: k.plural(), Account: v.account, ID: cmp.Or(idOf(x), name), Name: name, kind: k}
		if budget, ok := x.(*client.Assignment); ok {
			u.Name = v.describeBudget(ctx, budget, name)
			u.isUnlimited = budget.Limit == nil
			for id := budget.Entity; id != "" &&
				budget.Mode == string(schema.Allocated); id = cli.TextOf(v.tree.get(ctx, id).Parent) {
				u.depth++
			}
		}
		u.Kept = v.keeps(ctx, k, x, listed[change.Text(o[k.Place])])
		if matched[name] {
			u.Kept = keptNamesake
		}
		if key, ok := x.(*client.Key); ok && u.Kept == "" {
			key.LastUsedAt = v.lastCall(ctx, key)
			u.key = key
			u.Disabled = isRecent(key.LastUsedAt)
		}
		v.found = append(v.found, u)
	}
}

// lastCall returns the time of a key's last call, or nil if there was none. Refused calls count as use too.
func (v *survey) lastCall(ctx context.Context, k *client.Key) *time.Time {
	// Skip the lookup of refused calls if the key is in recent use anyway, or if MaxListed is set, which means that
	// this run prunes nothing.
	if isRecent(k.LastUsedAt) || v.s.MaxListed > 0 {
		return k.LastUsedAt
	}
	// The error is ignored, because the user may lack permission to read refused calls.
	refused, _ := v.s.Refusals(ctx, v.account, client.RefusalFilter{Key: k.ID, Limit: 1})
	if len(refused) > 0 {
		return &refused[0].At
	}
	return k.LastUsedAt
}

func isRecent(call *time.Time) bool { return call != nil && time.Since(*call) < recentCall }

// budgets finds the stored budgets that the file omits, from the account's list of budgets or from a key's list.
func (v *survey) budgets(ctx context.Context, k *kind) {
	ofKeys, keys := v.budgetsOfKeys(ctx)
	isOrdinary := func(entry any) bool { return v.marks[entry] != createOnly }
	// In a large export, account.yaml lists only the create_only budgets, and the rest are in tree.ndjson. Such a
	// partial list must not cause budgets to be pruned.
	hasOnlyMarked := len(v.entries(k)) > 0 && !slices.ContainsFunc(v.entries(k), isOrdinary)
	isBesideTree := hasOnlyMarked && !v.hasList(kindOf("entities"))
	hasList := v.hasList(k) && !isBesideTree
	if !hasList && len(keys) == 0 {
		return
	}
	budgets := append(valuesOf[client.Assignment](v.entries(k)), ofKeys...)
	for i := range budgets {
		budgets[i].Entity = cmp.Or(budgets[i].Entity, v.account)
	}
	v.fail(ResolveBudgets(ctx, v.s, v.account, budgets))
	hasNoList := func(x any) bool {
		entity := x.(*client.Assignment).Entity
		if strings.HasPrefix(entity, access.IDPrefix) {
			return !keys[entity]
		}
		return !hasList
	}
	v.byName(ctx, k, cli.Mapped(budgets, func(a client.Assignment) any { return &a }), hasNoList,
		slices.Collect(maps.Keys(keys))...)
}

// budgetsOfKeys returns the budgets that the file gives to stored keys, and the IDs of the keys with a list of budgets.
func (v *survey) budgetsOfKeys(ctx context.Context) (all []client.Assignment, ids map[string]bool) {
	lists := map[[2]string][]client.Budget{}
	for _, k := range v.file.Keys {
		if name := [2]string{k.Entity, k.Name}; k.Budgets != nil {
			lists[name] = append(lists[name], k.Budgets...)
		}
	}
	if len(lists) == 0 {
		return nil, nil
	}
	ids = map[string]bool{}
	stored, err := storedObjects(ctx, v.s, kindOf("keys"), v.account, v.s.MaxListed)
	v.fail(err)
	for _, k := range valuesOf[client.Key](stored) {
		name := [2]string{k.Entity, k.Name}
		budgets, isListed := lists[name]
		if !isListed || !isSharedKey(&k) {
			continue
		}
		delete(lists, name) // Of an entity's stored API keys with this name, the file means only the first.
		if k.CustomerManaged {
			continue
		}
		ids[k.ID] = true
		InheritCadences(ctx, v.s, v.account, budgets, k.Budgets)
		for _, b := range budgets {
			all = append(all, client.Assignment{Entity: k.ID, Capability: b.Capability, Cadence: b.Cadence, Models: b.Models})
		}
	}
	return all, ids
}

// describeBudget returns a budget's name and limit for display. A key is shown by its name and entity, not by its ID.
func (v *survey) describeBudget(ctx context.Context, budget *client.Assignment, name string) string {
	if holder := v.tree.get(ctx, budget.Entity); holder.Type == schema.TypeKey {
		name = strings.Replace(name, holder.ID, "key "+holder.Name+" of "+cli.TextOf(holder.Parent), 1)
	}
	if budget.Limit != nil {
		name += " (" + cli.FormatAmount(*budget.Limit, v.s.Decimals(ctx, budget.Capability).Decimals) + ")"
	}
	return name
}

// bindings finds bindings between a policy that the file omits and an entity that the file lists. The bindings of the
// file's own policies are handled by fileWriter.bind.
func (v *survey) bindings(ctx context.Context, k *kind) {
	for _, u := range slices.Clone(v.found) {
		if u.Kind != "policies" {
			continue
		}
		bound := v.bindingsOf(ctx, u.ID)
		for _, entity := range withoutCustomers(bound) {
			if v.listed[entity] && v.tree.Fault(ctx, change.Reference{ID: entity}) == "" {
				v.found = append(v.found, unlisted{
					Kind: k.plural(), Account: v.account, ID: u.ID + " " + entity, Name: u.ID + " to " + entity, kind: k,
					Kept: v.keepsBinding(ctx, u.ID, entity, bound),
				})
			}
		}
	}
}

// members finds the stored members that the file does not list under any current or former email address.
func (v *survey) members(ctx context.Context, k *kind) {
	if !v.hasList(k) {
		return
	}
	entries, addresses := v.entries(k), map[string]bool{}
	for _, entry := range entries {
		addresses[k.NameOf(v.account, entry)] = true
	}
	hasFormerAddress := func(x any) bool {
		return slices.ContainsFunc(AddressesOf(x.(*client.Member)),
			func(address string) bool { return addresses[address] })
	}
	v.byName(ctx, k, entries, hasFormerAddress)
}

// otherGroup summarizes an account's unlisted objects of one resource type that --prune treats in the same way.
type otherGroup struct {
	Kind    string   `json:"kind"`
	Account string   `json:"account,omitempty"`
	Count   int      `json:"count"`
	Names   []string `json:"names"` // Names holds the first maxOthersNamed names.
	Kept    string   `json:"kept,omitempty"`
}

// These constants limit the notes about stored objects that the file does not list.
const (
	maxOthersRead  = 5_000 // Only this many items of a list are read, so that a small file applies quickly.
	maxOthersNamed = 10
	maxOtherGroups = 50
)

func groupOthers(all []unlisted) []*otherGroup {
	groups, byFate := []*otherGroup{}, map[[3]string]*otherGroup{}
	for _, u := range all {
		fate := [3]string{u.Account, u.Kind, u.Kept}
		if byFate[fate] == nil {
			byFate[fate] = &otherGroup{Kind: u.Kind, Account: u.Account, Kept: u.Kept}
			groups = append(groups, byFate[fate])
		}
		g := byFate[fate]
		if g.Count++; g.Count <= maxOthersNamed {
			g.Names = append(g.Names, u.Name)
		}
	}
	return groups
}

func printOthers(w io.Writer, groups []*otherGroup) {
	for _, g := range groups[:min(len(groups), maxOtherGroups)] {
		names := strings.Join(g.Names, ", ")
		if more := g.Count - len(g.Names); more > 0 {
			names += fmt.Sprintf(" and %d more (%d in all)", more, g.Count)
		}
		fate := cmp.Or(g.Kept, "still in force; --prune removes them")
		line := fmt.Sprintf("%s of %s that are not in the file (%s): %s", change.Noun(g.Kind), cmp.Or(g.Account, "the cluster"), fate, names)
		fmt.Fprintln(w, "note:", cli.Visible(line))
	}
	if more := len(groups) - maxOtherGroups; more > 0 {
		fmt.Fprintf(w, "note: more items exist that are not in the file (notes not shown: %d). To see the rest, add -o json.\n", more)
	}
}
