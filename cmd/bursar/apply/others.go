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
)

// unlisted is a stored object that a list of the file lacks.
type unlisted struct {
	Kind    string `json:"kind"` // as --prune names it
	Account string `json:"account,omitempty"`
	ID      string `json:"id"`
	Name    string `json:"name"`
	Kept    string `json:"kept,omitempty"` // why --prune leaves it; empty: it does not

	Disabled bool `json:"disabled,omitempty"` // it is a key that has called lately, which --prune does not revoke

	kind  *kind
	key   *client.Key // with Disabled
	depth int         // of an allocation's entity
}

// survey finds what else the cluster or one account has. It only reads. After an error its result is not to be pruned.
type survey struct {
	s         *cli.Conn
	account   string
	sections  []section    // an account may be listed twice
	file      accountEntry // the policies, keys and trusts of all sections
	marks     entryMarks
	named     []string                   // the kinds that --prune names
	listed    map[string]bool            // the entities that the file defines; the account, if it gives its name
	bound     map[string]client.Bindings // by policy
	tree      *entityTree
	prepaid   map[string]bool // see hasCredits
	heldRoles map[string]bool // see keepsRole

	found []unlisted
	err   error
}

// others returns what exists besides the entries of each list that the file has, in the order of kinds.
func (f *configuration) others(
	ctx context.Context, s *cli.Conn, named []string, needsAll bool,
) (all []unlisted, err error) {
	sections := map[string][]section{"": {sectionOf(f)}}
	for i, a := range f.Accounts {
		sections[a.ID] = append(sections[a.ID], sectionOf(&f.Accounts[i]))
	}
	for _, account := range slices.Sorted(maps.Keys(sections)) {
		v := &survey{s: s.Quiet(), account: account, sections: sections[account], named: named, marks: f.marks}
		v.tree = NewEntityTree(v.s, account)
		v.s.IsDryRun = true // so that budgets are named as the cluster stores them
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

// fail notes an error. What is not found has nothing else in it.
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

// stored lists a kind. If that is too long, it still has the objects of the file's first entities.
func (v *survey) stored(ctx context.Context, k *kind, places map[string]bool) []any {
	bound := v.s.MaxListed
	if k.key == "prices" { // prices are read whole
		bound = 0
	}
	all, err := storedObjects(ctx, v.s, k, v.account, bound)
	v.fail(err)
	if errors.Is(err, errLongList) && k.at != nil {
		seen := map[string]bool{}
		for _, entity := range slices.Sorted(maps.Keys(places))[:min(len(places), maxAsked)] {
			more, _ := k.at(entity).List(v.s, ctx, v.account) // the survey has its error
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

// byName notes the stored objects whose name no entry has. keys are further listed entities.
func (v *survey) byName(ctx context.Context, k *kind, entries []any, isIgnored func(stored any) bool, keys ...string) {
	names, places := map[string]bool{}, maps.Clone(v.listed)
	for _, id := range keys {
		places[id] = true
	}
	listed := maps.Clone(places)
	for _, entry := range entries {
		names[k.NameOf(v.account, entry)] = true
		budget, isBudget := entry.(*client.Assignment)
		isException := isBudget && budget.Subject != "" // which says nothing of the entity's own budgets
		if k.Place == "" || isException {
			continue
		}
		if o := change.ObjectOf(entry); change.Text(o[k.Place]) != "" {
			places[change.Text(o[k.Place])] = true
			listed[partOf(k, o)] = true
		}
	}
	setting := k.Declare()
	isDormant := func(r change.Reference) bool { return v.tree.Fault(ctx, r) != "" }
	matched := map[string]bool{} // an entry stands for one object, though two keys can have one name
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
		if !setting.DropReferences(o, isDormant) { // no export has it
			continue
		}
		u := unlisted{Kind: k.plural(), Account: v.account, ID: cmp.Or(idOf(x), name), Name: name, kind: k}
		if budget, ok := x.(*client.Assignment); ok {
			u.Name = v.describeBudget(ctx, budget, name)
			for id := budget.Entity; id != "" &&
				budget.Mode == string(schema.Allocated); id = cli.TextOf(v.tree.get(ctx, id).Parent) {
				u.depth++
			}
		}
		u.Kept = v.keeps(ctx, k, x, listed[change.Text(o[k.Place])] || listed[partOf(k, o)])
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

// partOf returns what an entry lists besides itself: its like at its entity. So a budget lists no exception, and a default
// only those of its own type or subject.
func partOf(k *kind, o change.Object) string {
	return fmt.Sprintf("%q %q %q", change.Text(o[k.Place]), change.Text(o["type"]), change.Text(o["subject"]))
}

// lastCall returns when a key last called, or nil. A key whose calls are refused is in use, too.
func (v *survey) lastCall(ctx context.Context, k *client.Key) *time.Time {
	if isRecent(k.LastUsedAt) || v.s.MaxListed > 0 { // nothing is pruned from a list that may be cut
		return k.LastUsedAt
	}
	refused, _ := v.s.Refusals(ctx, v.account, client.RefusalFilter{Key: k.ID, Limit: 1}) // the caller may not read them
	if len(refused) > 0 {
		return &refused[0].At
	}
	return k.LastUsedAt
}

func isRecent(call *time.Time) bool { return call != nil && time.Since(*call) < recentCall }

// describeBudget adds the limit to a budget's name, and names its key as a file does.
func (v *survey) describeBudget(ctx context.Context, budget *client.Assignment, name string) string {
	if holder := v.tree.get(ctx, budget.Entity); holder.Type == schema.TypeKey {
		name = strings.Replace(name, holder.ID, "key "+holder.Name+" of "+cli.TextOf(holder.Parent), 1)
	}
	if budget.Limit != nil {
		name += " (" + cli.FormatAmount(*budget.Limit, v.s.Decimals(ctx, budget.Capability).Decimals) + ")"
	}
	return name
}

// budgets compares the file's own list, and those of its keys, which a write only adds to.
func (v *survey) budgets(ctx context.Context, k *kind) {
	ofKeys, keys := v.budgetsOfKeys(ctx)
	isOrdinary := func(entry any) bool { return v.marks[entry] != createOnly }
	// A large export has only its customers' budgets here, and the others in tree.ndjson.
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

// budgetsOfKeys returns the budgets that the file gives to stored keys, and the ids of the keys that have such a list.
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
		delete(lists, name) // apply writes only the first of a name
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

// bindings notes where a policy that the file lacks is bound to an entity that it lists. Its own policies have bind.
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

// members also knows a member by their former addresses.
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

// otherGroup is the unlisted objects of one kind that have the same fate.
type otherGroup struct {
	Kind    string   `json:"kind"`
	Account string   `json:"account,omitempty"`
	Count   int      `json:"count"`
	Names   []string `json:"names"` // the first maxOthersNamed
	Kept    string   `json:"kept,omitempty"`
}

// Bounds of the notes on what else exists.
const (
	maxOthersRead  = 5_000 // of a list, so that a small file stays quick in a large account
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
