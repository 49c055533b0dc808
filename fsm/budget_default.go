package fsm

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/fsm/replay"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/message"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// PutDefault creates or replaces a default.
type PutDefault struct {
	Default schema.Default `msgpack:"d"`
}

// DeleteDefault deletes a default, and with it the budgets that it gave.
type DeleteDefault struct {
	Account string `msgpack:"a"`
	ID      string `msgpack:"i"`
}

func (PutDefault) kind() kind    { return kindPutDefault }
func (DeleteDefault) kind() kind { return kindDeleteDefault }

// defaults are the defaults of one account.
type defaults struct {
	byID    map[string]*schema.Default
	under   map[string][]*schema.Default // by entity, ascending by id
	typed   int                          // how many have a Type
	changes changeLog                    // where entries may have left spenders behind

	withTeams int                        // how many have team limits
	ofVendor  map[string]*schema.Default // byID without the CustomerManaged ones, of which there may be very many
	ofMembers map[string]*schema.Default // those of byID that are for members
	subjects  map[string]int             // how many each subject has
	followers map[string]int             // how many assignments name each default, which may be gone
}

// countFollower adds n to the followers of the default that some terms name. terms may be nil.
func (ds *defaults) countFollower(terms *Terms, n int) {
	if terms == nil || terms.Default == "" {
		return
	}
	if ds.followers == nil {
		ds.followers = map[string]int{}
	}
	ds.followers[terms.Default] += n
	if ds.followers[terms.Default] == 0 {
		delete(ds.followers, terms.Default)
	}
}

func (ds *defaults) add(d *schema.Default) {
	if ds.byID == nil {
		ds.byID, ds.under = map[string]*schema.Default{}, map[string][]*schema.Default{}
		ds.ofVendor, ds.subjects = map[string]*schema.Default{}, map[string]int{}
		ds.ofMembers = map[string]*schema.Default{}
	}
	if d.Subject == schema.SubjectMember {
		ds.ofMembers[d.ID] = d
	}
	if !d.CustomerManaged {
		ds.ofVendor[d.ID] = d
	}
	ds.subjects[d.Subject]++
	ds.byID[d.ID] = d
	at, _ := slices.BinarySearchFunc(ds.under[d.Under], d.ID,
		func(d *schema.Default, id string) int { return cmp.Compare(d.ID, id) })
	ds.under[d.Under] = slices.Insert(ds.under[d.Under], at, d)
	if d.Type != "" {
		ds.typed++
	}
	if len(d.TeamLimits) > 0 {
		ds.withTeams++
	}
}

func (ds *defaults) remove(d *schema.Default) {
	delete(ds.byID, d.ID)
	delete(ds.ofVendor, d.ID)
	delete(ds.ofMembers, d.ID)
	if ds.subjects[d.Subject]--; ds.subjects[d.Subject] == 0 {
		delete(ds.subjects, d.Subject)
	}
	if ds.under[d.Under] = slices.DeleteFunc(ds.under[d.Under],
		func(o *schema.Default) bool { return o == d }); len(ds.under[d.Under]) == 0 {
		delete(ds.under, d.Under)
	}
	if d.Type != "" {
		ds.typed--
	}
	if len(d.TeamLimits) > 0 {
		ds.withTeams--
	}
}

func (t *txn) applyPutDefault(c PutDefault) *schema.Error {
	d := &c.Default
	tn, err := t.account(d.Account)
	if err != nil {
		return err
	}
	d.Normalize()
	if err := cmp.Or(t.checkDefault(tn, d), tn.defaults.admit(t.s.version(), d)); err != nil {
		return err
	}
	if err := t.checkStrandsNoCredits(tn, d); err != nil {
		return err
	}
	slices.SortFunc(d.TeamLimits, compareTeamLimits)
	var from any
	d.CreatedAt, d.UpdatedAt = t.s.now, t.s.now
	old := tn.defaults.byID[d.ID]
	if old != nil {
		if old.Equal(d) {
			return nil
		}
		from, d.CreatedAt = old.Document(), old.CreatedAt
		tn.defaults.remove(old)
	}
	tn.defaults.add(d)
	t.put(schema.DefaultKey(tn.ID, d.ID), d)
	t.defaultChanged(tn, d)
	if old != nil && !old.CoversSame(d) {
		t.defaultChanged(tn, old)
	}
	t.audit(schema.ActionDefaultPut, tn.ID, d.ID, from, d.Document())
	return nil
}

func (t *txn) applyDeleteDefault(c DeleteDefault) *schema.Error {
	tn, err := t.account(c.Account)
	if err != nil {
		return err
	}
	d := tn.defaults.byID[c.ID]
	if d == nil {
		return schema.NotFound("There is no default budget with the ID %[2]q.", c.Account, c.ID)
	}
	tn.defaults.remove(d)
	t.del(schema.DefaultKey(tn.ID, d.ID))
	t.defaultChanged(tn, d)
	t.audit(schema.ActionDefaultDelete, tn.ID, d.ID, d.Document(), nil)
	return nil
}

// defaultsChanged makes every node look at the account's spenders again before it decides their calls. Those that are
// behind are at or below top.
func (t *txn) defaultsChanged(tn *accountState, top string) {
	tn.defaults.changes.add(t.index, top)
	t.changes.account(tn.ID)
}

// defaultChanged is defaultsChanged for one default. One customer's must not disturb the other customers, so nodes look
// only at its spenders, if they are few. Those of a default that the customer manages follow within this entry.
func (t *txn) defaultChanged(tn *accountState, d *schema.Default) {
	spenders, areFew := tn.fewSpendersOf(d)
	isForAll := d.Under == tn.ID && !d.CustomerManaged
	if !areFew || isForAll || t.s.isInheritedBelow(tn, d) {
		t.defaultsChanged(tn, d.Under)
		return
	}
	t.changes.tree(tn.ID, d.Under)
	t.subjectsChanged(tn, d)
	for _, sp := range spenders {
		t.changes.spender(tn.ID, sp)
	}
	if !d.CustomerManaged {
		tn.defaults.changes.add(t.index, d.Under)
		return
	}
	for _, sp := range spenders {
		t.newcomers = append(t.newcomers, newcomer{tn, sp})
	}
}

// subjectsChanged tells nodes where a default concerns values. They also remember those that have had no budget.
func (t *txn) subjectsChanged(tn *accountState, d *schema.Default) {
	note := func(entity, name string) {
		t.changes.c.Subjects = append(t.changes.c.Subjects,
			SpenderID{tn.ID, schema.Spender{Entity: entity, Subject: name}})
	}
	if d.Subject != "" {
		note(d.Under, d.Subject)
	}
	if unknown := UnknownSubjectFor(d.Type); unknown != "" {
		tn.walk(d.Under, func(e *schema.Entity, _ int) bool {
			note(e.ID, unknown)
			return true
		})
	}
}

// fewSpendersOf returns those to whom a default gives budgets, unless that takes a look at more than MaxBulk.
func (tn *accountState) fewSpendersOf(d *schema.Default) (all []schema.Spender, areFew bool) {
	if d.Subject != "" {
		return tn.fewValues(schema.PoolKey{Entity: d.Under, Name: d.Subject})
	}
	visits := 0
	tn.walk(d.Under, func(e *schema.Entity, _ int) bool {
		if e.Type == d.Type {
			all = append(all, schema.Spender{Entity: e.ID})
		}
		unknown := schema.PoolKey{Entity: e.ID, Name: UnknownSubjectFor(d.Type)}
		values, _ := tn.fewValues(unknown)
		all = append(all, values...)
		visits += 1 + len(tn.pools[unknown])
		return visits <= schema.MaxBulk
	})
	return all, visits <= schema.MaxBulk
}

// fewValues returns the values of a pool, unless they are more than MaxBulk.
func (tn *accountState) fewValues(k schema.PoolKey) (all []schema.Spender, areFew bool) {
	values := tn.pools[k]
	if len(values) > schema.MaxBulk {
		return nil, false
	}
	for _, key := range sorting.Keys(values) {
		all = append(all, schema.Spender{Entity: k.Entity, Subject: values[key].subject})
	}
	return all, true
}

func (t *txn) checkDefault(tn *accountState, d *schema.Default) *schema.Error {
	var f schema.Faults
	f.ID("id", "default's ID", d.ID)
	switch under := tn.entities[d.Under]; {
	case under == nil:
		f.Add("under", "There is no team or customer with the ID %[1]q. Check the ID, or set the default budget for the whole account.", d.Under, tn.ID)
	case t.isKey(under.Type) && (d.Type != "" || tn.isChildKey(under)):
		f.Add("under", "A default budget cannot be set on %s, because that is an API key. Choose the team or customer that the key belongs to.", message.Entity(d.Under))
	}
	switch {
	case (d.Type == "") == (d.Subject == ""):
		f.Add("type", "Choose who gets this default budget. Set either \"type\" (such as team or key) or \"subject\" (member, or a tag such as end_user), but not both.")
	case d.Subject != "":
		if err := schema.CheckSubjectName(d.Subject); err != nil {
			f.Add("subject", "A tag's name must have 1 to %[2]d characters from a to z, 0 to 9 and _, such as end_user.", err, schema.MaxSubjectNameBytes)
		}
		t.checkProviderPlace(&f, "under", d.Subject, schema.EntityID{Account: tn.ID, ID: d.Under})
		if d.Max < 1 || d.Max > schema.MaxValues {
			f.Add("max", "The maximum number of people or tag values for this default budget is out of range. Enter a number from 1 to %[2]d.", d.Max, schema.MaxValues)
		}
		if d.IdleDays < 1 || d.IdleDays > schema.MaxIdleDays {
			f.Add("idle_days", "The number of idle days must be between 1 and %[2]d. The budget of a person or tag is removed once it has been unused for that many days.", d.IdleDays, schema.MaxIdleDays)
		}
	case d.Type != schema.TypeKey && t.s.types[d.Type] == nil:
		f.Add("type", "There is no entity type %[1]q. %[2]s", d.Type, t.s.typeAdvice(schema.TypeKey))
	case d.Max != 0:
		f.Add("max", "You can set a maximum number of recipients only on a default budget for people or tags. Remove the maximum from this default budget.")
	case d.IdleDays != 0:
		f.Add("idle_days", "You can set a number of idle days only on a default budget for people or tags. Remove the idle days from this default budget.")
	}
	if len(d.Budgets) == 0 || len(d.Budgets) > schema.MaxDefaultBudgets {
		f.Add("budgets", "This default budget has %[1]d limits. Give it 1 to %[2]d.", len(d.Budgets),
			schema.MaxDefaultBudgets)
		return f.Err()
	}
	for _, q := range d.ApprovalLimits {
		switch field := "approval_limits." + q.Capability; {
		case d.Type != "" && t.old(replay.OnlyMembersHaveApprovalLimits), d.Type == "" &&
			d.Subject != schema.SubjectMember:
			f.Add(field, "This default budget is not for members, so team leads cannot approve increases to it. Remove the approval limit for team leads.")
		case !slices.ContainsFunc(d.Budgets, func(b schema.Assignment) bool { return b.Capability == q.Capability }):
			f.Add(field, "Team leads have an approval limit for %s, but this default budget does not limit %[1]s. Add a limit on %[1]s, or remove the approval limit.", message.Metric(q.Capability))
		case q.Amount < 1 || q.Amount > schema.MaxAmount:
			f.Add(field, "The amount that team leads may approve must be more than 0 and at most %[3]s.", q.Amount,
				schema.MaxAmount, t.s.amounts(q.Capability).Text(schema.MaxAmount, ""))
		}
	}
	if d.Backfill && d.Subject != "" && t.old(replay.BudgetsStartAtZero) {
		f.Add("backfill", "This default budget cannot count earlier usage until every node in the cluster is upgraded. Finish the upgrade, or turn off counting earlier usage.")
	}
	t.checkTeamLimits(&f, tn, d)
	d.CheckCustomerManaged(&f)
	p := assignmentPut{t: t, tn: tn, list: "budgets"}
	for i := range d.Budgets {
		b := &d.Budgets[i]
		p.checkMeter(&f, i, b)
		p.checkNumbers(&f, i, b)
		if first := slices.IndexFunc(d.Budgets,
			func(o schema.Assignment) bool { return o.MeasuresSame(b) }); first < i {
			f.Add(schema.ItemField("budgets", i), "Budgets %[2]d and %[3]d in the list have the same metric, period and models. A default budget can have only one of them, so remove the other.", first, first+1, i+1)
		}
	}
	return f.Err()
}

// admit refuses a default that is one too many, or that leaves it open which of two limits applies.
func (ds *defaults) admit(version schema.Version, d *schema.Default) *schema.Error {
	if beside := ds.under[d.Under]; !version.Old(replay.DefaultsAreCountedByAccount) &&
		len(beside) >= schema.MaxDefaults && !slices.Contains(beside, ds.byID[d.ID]) {
		return schema.Conflict("%s has %d default budgets, which is the limit. Delete one first.",
			message.Entity(d.Under), schema.MaxDefaults)
	}
	if version.Old(replay.DefaultsAreCountedByAccount) && ds.byID[d.ID] == nil && len(ds.byID) >= schema.MaxDefaults {
		return schema.Conflict("The account %q has %d default budgets, which is the limit. Delete one first.",
			d.Account, schema.MaxDefaults)
	}
	for _, other := range ds.under[d.Under] {
		if other.ID == d.ID || !other.CoversSame(d) || other.CustomerManaged != d.CustomerManaged {
			continue
		}
		for i := range d.Budgets {
			if slices.ContainsFunc(other.Budgets,
				func(o schema.Assignment) bool { return o.MeasuresSame(&d.Budgets[i]) }) {
				return schema.Conflict("The default budget %[1]q already gives each %[2]s under %[3]s a budget with the same metric, period and models. Change that default budget instead.", other.ID, d.Type+d.Subject, message.Entity(d.Under), i)
			}
		}
	}
	return nil
}

// Default returns a default of an account, or nil.
func (v *View) Default(account, id string) *schema.Default {
	if tn := v.s.accounts[account]; tn != nil {
		return tn.defaults.byID[id]
	}
	return nil
}

// Defaults returns the defaults of an account, ascending by id.
func (v *View) Defaults(account string) []*schema.Default {
	tn := v.s.accounts[account]
	if tn == nil {
		return nil
	}
	return sortedDefaults(tn.defaults.byID)
}

func sortedDefaults(byID map[string]*schema.Default) []*schema.Default {
	return slices.SortedFunc(maps.Values(byID), func(a, b *schema.Default) int { return cmp.Compare(a.ID, b.ID) })
}

// DefaultsUnder returns the defaults that are set at an entity, ascending by id. The caller must not change the list.
func (v *View) DefaultsUnder(account, entity string) []*schema.Default {
	if tn := v.s.accounts[account]; tn != nil {
		return tn.defaults.under[entity]
	}
	return nil
}

// DefaultsNear is Defaults, but may leave out those that are outside a part of the account.
func (v *View) DefaultsNear(account string, part Subtrees) (all []*schema.Default) {
	ids, isSmall := v.SmallPart(account, part)
	if !isSmall {
		return v.Defaults(account)
	}
	for _, id := range ids {
		all = append(all, v.DefaultsUnder(account, id)...)
	}
	slices.SortFunc(all, func(a, b *schema.Default) int { return cmp.Compare(a.ID, b.ID) })
	return all
}

// ApprovalLimit returns how much leads may add to a budget in a period, or 0. It also counts for an exception from
// the default.
func (v *View) ApprovalLimit(a *schema.Assignment) (limit int64) {
	for _, d := range v.defaultsBehind(a) {
		for _, q := range d.ApprovalLimits {
			if q.Capability == a.Capability {
				limit = q.Amount
			}
		}
	}
	return limit
}

// defaultsBehind returns the nearest defaults that give a budget, or from which it is an exception.
func (v *View) defaultsBehind(a *schema.Assignment) (found []*schema.Default) {
	collect := func(under, entityType, subject string) {
		for _, d := range v.DefaultsUnder(a.Account, under) {
			if d.Type == entityType && d.Subject == subject && v.s.defaultGives(d, a) {
				found = append(found, d)
			}
		}
	}
	if subject, _, isOfSubject := strings.Cut(a.Subject, ":"); isOfSubject {
		collect(a.Entity, "", subject)
		return found
	}
	if d := v.Default(a.Account, a.Default); d != nil {
		return []*schema.Default{d}
	}
	holder := v.Entity(a.Account, a.Entity)
	for e := holder; e != nil && found == nil; e = v.Entity(a.Account, e.Parent) {
		collect(e.Parent, holder.Type, "")
	}
	return found
}

// FarthestDefault returns the highest default that would give a budget if nothing nearer replaced it, or nil.
func (v *View) FarthestDefault(a *schema.Assignment) (farthest *schema.Default) {
	if tn := v.s.accounts[a.Account]; tn != nil {
		tn.eachDefaultFor(a.Spender(), func(d *schema.Default) {
			if v.s.defaultGives(d, a) {
				farthest = d
			}
		})
	}
	return farthest
}
