package fsm

import (
	"fmt"
	"iter"
	"slices"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/bursar-dev/bursar/fsm/credit"
	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/fsm/plan"
	"github.com/bursar-dev/bursar/fsm/replay"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/fsm/store"
	"github.com/bursar-dev/bursar/internal/unpack"
)

// Module is a part of the replicated state with its own commands and its own table, in a package of
// its own. It sees accounts, entities and assignments, and changes them only through a Plan. It
// cannot read a budget, a lease or a ledger line. Snapshots, backups, checksums and the audit
// trail cover it.
//
// A command has two steps, so that a rejected one leaves nothing changed. Plan looks at the state
// and says what the command does; it cannot write. The core then carries out its own part, all or
// none. Only after that does it call Do, which can write and cannot fail.
type Module interface {
	// Load returns the module as it is in the store. It does not change the receiver, because a
	// snapshot is read while the present state is in use.
	Load(r ModuleReader) (Module, error)
	// Plan checks a command and says what it does. It changes nothing, and returns the same on
	// every replica.
	Plan(v ModuleView, command []byte) (Plan, *schema.Error)
}

// ModuleView is the part of a View that a module sees. Nothing in it leads to a budget, a lease or a
// ledger line.
type ModuleView interface {
	Now() int64
	Index() uint64
	Version() schema.Version
	Old(replay.Rule) bool
	Settings() (schema.Settings, bool)
	Zone(account string) period.Zone
	Module(id uint8) Module
	Token(id string) *schema.Token

	Account(id string) *schema.Account
	EntityType(id string) *schema.EntityType
	Entity(account, id string) *schema.Entity
	Within(account, id, root string) bool

	Capability(id string) *schema.Capability
	Assignments(account, entity string) []*schema.Assignment
	AssignmentByNum(num uint64) *schema.Assignment
	LimitOf(a *schema.Assignment) int64
	PoolOf(a *schema.Assignment) *schema.Assignment
	ApprovalLimit(a *schema.Assignment) int64
	Default(account, id string) *schema.Default
	FarthestDefault(a *schema.Assignment) *schema.Default
	Amount(capability string, n int64) fmt.Stringer

	PlanOf(account, entity string) *credit.CustomerPlan
	FollowsPlan(account, entity string) bool
	PolicyBudgets(account, entity, policy string, budgets []schema.Assignment) []schema.Assignment
	Subscribers(account, policy string) iter.Seq2[string, plan.Choice]
}

// Plan is what a module's command does. The zero Plan does nothing.
type Plan struct {
	Account     string           // to which the entities and assignments belong
	Entities    []schema.Entity  // to create, or to change in name and metadata
	Assignments []AssignmentPut  // to make or change; their entities may be among Entities
	List        string           // name of Assignments in the request, for errors
	Unassign    []uint64         // numbers of the assignments to delete
	Transfers   []Transfer       // assignments that pass to another policy
	Remove      []string         // entities to remove with their assignments, each after all below it
	Raise       *RaiseLimit      // a raise to make, of an assignment that exists; nil: none
	Move        *MemberMove      // a plan with it has nothing else but Do
	MoveKey     *MoveEntity      // likewise
	Bookings    []schema.Booking // likewise; it needs Account

	// Do makes the module's own changes, in memory and through t. Nil: there are none.
	Do func(t *Txn)
}

// maxModules bounds the numbers of modules.
const maxModules = uint8(32)

// ModuleReader reads a module's own table.
type ModuleReader interface {
	// Scan calls f for every key that begins with prefix, ascending. The value is valid during the
	// call only; see DecodeValue.
	Scan(prefix string, f func(key string, value []byte) error) error
}

// ModuleCommand is a command of a module.
type ModuleCommand struct {
	Module  uint8          `msgpack:"m"`
	Command []byte         `msgpack:"c"`
	Since   schema.Version `msgpack:"-"` // what the module's command needs, if it is Versioned; known only where it was encoded
}

// Needs implements Versioned.
func (c ModuleCommand) Needs() schema.Version { return c.Since }

func (ModuleCommand) kind() kind { return kindModule }

// EncodeModule returns a module's command as the log has it. A module with many commands puts its own
// tag before them.
func EncodeModule(module uint8, command any, tag ...byte) Body {
	b, err := msgpack.Marshal(command)
	if err != nil {
		panic(fmt.Sprintf("module %d: %T cannot be encoded: %v", module, command, err)) // plain structs always can
	}
	c := ModuleCommand{Module: module, Command: append(tag, b...)}
	if v, ok := command.(schema.Versioned); ok {
		c.Since = v.Needs()
	}
	return c
}

// DecodeModule decodes what EncodeModule has encoded, without the tag.
func DecodeModule(command []byte, into any) *schema.Error {
	if err := unpack.Msgpack(command, into); err != nil {
		return &schema.Error{Code: schema.CodeCorrupt, Message: "the command cannot be read: " + err.Error()}
	}
	return nil
}

func (t *txn) applyModule(c ModuleCommand) *schema.Error {
	m := t.s.modules[c.Module]
	if m == nil {
		// If this replica went on without the module, it would differ from the others.
		t.fail(fmt.Errorf("log entry %d is a command of module %d, which this program does not have: start the version that the other nodes run", t.index, c.Module))
		return corrupt("its module %d is unknown", c.Module)
	}
	p, err := m.Plan(&View{s: t.s}, c.Command)
	if err != nil {
		return err
	}
	if p.Move != nil {
		if err := t.moveMember(p.Move); err != nil {
			return err
		}
	}
	if p.MoveKey != nil {
		if err := t.moveKey(p.MoveKey); err != nil {
			return err
		}
	}
	if len(p.Bookings) > 0 {
		if err := t.book(p.Account, p.Bookings); err != nil {
			return err
		}
	}
	raise := func() {}
	if p.Raise != nil {
		if raise, err = t.checkRaise(p.Raise); err != nil {
			return err
		}
	}
	if err := t.carryOut(&p); err != nil {
		return err
	}
	raise()
	if p.Do != nil {
		p.Do(&Txn{t, c.Module})
	}
	return nil
}

// carryOut does the core's part of a plan, all or none.
func (t *txn) carryOut(p *Plan) *schema.Error {
	if len(p.Entities)+len(p.Assignments)+len(p.Unassign)+len(p.Transfers)+len(p.Remove) == 0 {
		return nil
	}
	tn, err := t.account(p.Account)
	if err != nil {
		return err
	}
	entities := entityPut{t: t, tn: tn, items: p.Entities, index: map[string]int{}, module: true}
	if err := entities.check(); err != nil {
		return err
	}
	assign, err := entities.among(func() (func(), *schema.Error) {
		t.alignNewEntities(tn, p)
		return t.checkAssignments(tn, p.Assignments, p.List, true)
	})
	if err != nil {
		return err
	}
	entities.storeAll()
	assign()
	for _, x := range p.Transfers {
		t.transfer(tn, x)
	}
	for _, num := range p.Unassign {
		if r := t.s.records.get(num); r != nil && r.account() == tn.ID {
			t.deleteAssignment(tn, r)
		}
	}
	for _, id := range p.Remove {
		t.remove(tn, id)
	}
	return nil
}

// among calls f with the new entities in the tree, and removes them again.
func (p *entityPut) among(f func() (func(), *schema.Error)) (func(), *schema.Error) {
	var fresh []string
	for i := range p.items {
		if e := p.items[i]; p.tn.entities[e.ID] == nil {
			p.tn.addEntity(&e)
			fresh = append(fresh, e.ID)
		}
	}
	p.tn.adoptOrphans()
	defer func() {
		for _, id := range fresh {
			p.tn.removeEntity(id)
		}
	}()
	return f()
}

// Txn is the log entry being applied, as a module's Do sees it.
type Txn struct {
	t      *txn
	module uint8
}

func (x *Txn) key(key string) []byte { return append([]byte{schema.TableModule, x.module}, key...) }

// View returns the state as the entry has left it so far.
func (x *Txn) View() ModuleView { return &View{s: x.t.s} }

// Put writes to the module's own table.
func (x *Txn) Put(key string, value any) { x.t.put(x.key(key), value) }

// DeleteRange deletes the keys in [lower, upper) of the module's own table. It slows the store's readers, so keep it rare.
func (x *Txn) DeleteRange(lower, upper string) {
	x.t.delRange(slices.Clone(x.key(lower)), x.key(upper))
}

// Old reports whether the entry is applied by an old rule.
func (x *Txn) Old(rule replay.Rule) bool { return x.t.old(rule) }

// Now returns the log's time, in Unix milliseconds.
func (x *Txn) Now() int64 { return x.t.s.now }

// Author returns the member who has asked for the entry, in person or by a token that they have made, or "".
func (x *Txn) Author() string {
	actor := x.t.cmd.Actor
	if token := x.View().Token(actor.ID); token != nil {
		return token.Member
	}
	if actor.Type == ActorMember {
		return actor.ID
	}
	return ""
}

// Delete deletes a key of the module's own table.
func (x *Txn) Delete(key string) { x.t.del(x.key(key)) }

// Audit appends to the audit trail. from and to are JSON documents in the form of the API, without
// secrets. If from is nil, the target is new; if to is nil, it is gone.
func (x *Txn) Audit(action, account, target string, from, to any) {
	x.t.audit(action, account, target, from, to)
}

// Refuse appends to the audit trail that something was refused, count times. detail is a JSON document or
// nil.
func (x *Txn) Refuse(action, account, target, reason string, count uint64, detail any) {
	x.t.record(schema.AuditEntry{
		Action: action, Account: account, Target: target, Reason: reason, Count: count, To: x.t.document(detail),
	})
}

// Touch tells every node that the module has changed what it says of an entity, so the next call
// looks at the entity again.
func (x *Txn) Touch(account, entity string) { x.t.changes.tree(account, entity) }

// TouchAccount is Touch for what the module says of a whole account. Every node then compiles the account again.
func (x *Txn) TouchAccount(account string) { x.t.changes.account(account) }

// TouchAllAccounts is TouchAccount for every account.
func (x *Txn) TouchAllAccounts() { x.t.touchAllAccounts() }

func (t *txn) touchAllAccounts() {
	for account := range t.s.accounts {
		t.changes.account(account)
	}
}

// TouchTokens makes every node forget the tokens that it has recognised.
func (x *Txn) TouchTokens() { x.t.changes.c.Tokens = true }

type moduleReader struct {
	st     *store.Store
	module uint8
}

func (r moduleReader) Scan(prefix string, f func(key string, value []byte) error) error {
	lower, upper := schema.PrefixRange(append([]byte{schema.TableModule, r.module}, prefix...))
	return store.Scan(r.st.DB, lower, upper, false, func(key, value []byte) (bool, error) {
		if err := f(string(key[2:]), value); err != nil {
			return false, fmt.Errorf("module %d, key %q: %w", r.module, key[2:], err)
		}
		return true, nil
	})
}

// loadModules loads the modules from the store. It refuses a store with rows of another module,
// because this replica would lose that module's commands.
func (s *state) loadModules(st *store.Store, modules map[uint8]Module) error {
	lower, upper := schema.TableRange(schema.TableModule)
	for more := true; more; {
		more = false
		err := store.Scan(st.DB, lower, upper, false, func(key, _ []byte) (bool, error) {
			if modules[key[1]] == nil {
				return false, fmt.Errorf("the state has rows of module %d, which this program does not have: use the version that wrote it, or a later one", key[1])
			}
			_, lower = schema.PrefixRange([]byte{schema.TableModule, key[1]})
			more = true
			return false, nil
		})
		if err != nil {
			return err
		}
	}
	s.modules = make(map[uint8]Module, len(modules))
	for id, m := range modules {
		loaded, err := m.Load(moduleReader{st, id})
		if err != nil {
			return err
		}
		s.modules[id] = loaded
	}
	return nil
}

// Module returns a module as of the view, or nil. Use it only inside Machine.View.
func (v *View) Module(id uint8) Module { return v.s.modules[id] }

// Now is the log's clock, in Unix milliseconds.
func (v *View) Now() int64 { return v.s.now }

// EachRow calls f for each row whose key begins with prefix, ascending, with the rest of the key. f may
// keep the row.
func EachRow[T any](r ModuleReader, prefix string, f func(key string, row *T)) error {
	return r.Scan(prefix, func(key string, value []byte) error {
		row := new(T)
		err := schema.DecodeValue(value, row)
		if err == nil {
			f(key[len(prefix):], row)
		}
		return err
	})
}

// ListModule lists the rows of a module whose keys begin with prefix, by the rest of the key, which
// is an id. It leaves out rows for which keep returns false.
func ListModule[T any](m *Machine, module uint8, prefix, after string, limit int, keep func(*T) bool) (items []T, next string, err error) {
	return page(m, append([]byte{schema.TableModule, module}, prefix...), after, limit,
		func(value []byte) (T, bool, error) {
			item, ok, err := schema.DecodeItem[T](value)
			return item, ok && (keep == nil || keep(&item)), err
		})
}

// ReadModule reads one row of a module. ok is false if there is none.
func ReadModule(m *Machine, module uint8, key string, into any) (ok bool, err error) {
	return m.get(append([]byte{schema.TableModule, module}, key...), into)
}

// MemberListener is a module whose state follows the members of accounts.
type MemberListener interface {
	// MemberStatusChanged is called in the entry that has suspended, removed, invited or activated a
	// member. v has the member as they are now.
	MemberStatusChanged(t *Txn, v ModuleView, account, member string)
}

// SignOutListener is a module that keeps members signed in.
type SignOutListener interface {
	// SignedOut is called in the entry that has ended a member's sessions, other than by a suspension. An empty
	// member stands for all of the account. ends reports whether what was proved with some factors is over.
	SignedOut(t *Txn, v ModuleView, account, member string, ends func(factors []string) bool)
}

// UpgradeListener is a module that migrates its state when the cluster version rises.
type UpgradeListener interface {
	// Upgraded is called in the entry that has raised the cluster version. v has the new one.
	Upgraded(t *Txn, v ModuleView, from schema.Version)
}

// MemberStatusChanged tells each MemberListener that the entry has changed a member's status.
func (x *Txn) MemberStatusChanged(account, member string) {
	notify(x.t, func(l MemberListener, t *Txn, v ModuleView) { l.MemberStatusChanged(t, v, account, member) })
}

// SignedOut tells each SignOutListener that the entry has ended sessions.
func (x *Txn) SignedOut(account, member string, ends func(factors []string) bool) {
	notify(x.t, func(l SignOutListener, t *Txn, v ModuleView) { l.SignedOut(t, v, account, member, ends) })
}

// TrustListener is a module with something that trusted tokens have made.
type TrustListener interface {
	// TrustEnded is called in the entry from which on a trust accepts no tokens. key is the key that its tokens acted
	// as, or "" if they acted as members.
	TrustEnded(t *Txn, account, trust, key string)
}

// TrustEnded calls each TrustListener.
func (x *Txn) TrustEnded(account, trust, key string) {
	notify(x.t, func(l TrustListener, t *Txn, _ ModuleView) { l.TrustEnded(t, account, trust, key) })
}

// OwnKeyStopper is a module that has members' own keys.
type OwnKeyStopper interface {
	// RevokeOwnKeys revokes every key of which a member has a secret of their own.
	RevokeOwnKeys(t *Txn, account, member string)
	// RevokeOwnKeysAt revokes a member's own keys at some entities, and ends the logins and trusted tokens that spend there.
	RevokeOwnKeysAt(t *Txn, account, member string, at func(entity string) bool)
	// DisableOwnKeys disables a member's own keys at some entities.
	DisableOwnKeys(t *Txn, account, member string, at func(entity string) bool)
	// JudgeOwnKeys stops those of a member's own keys that have lost their role or are in a part where the member is
	// suspended, and lets the others work again.
	JudgeOwnKeys(t *Txn, account, member string)
	// JudgeKey is JudgeOwnKeys for one key, which may be a shared one.
	JudgeKey(t *Txn, account, id string)
	// PlacesWithoutRole returns the entities at which a member's own keys work although no role allows them; see replay.OldKeysAreExempt.
	PlacesWithoutRole(v ModuleView, account, member string) []string
}

// PlacesWithoutRole asks each OwnKeyStopper.
func PlacesWithoutRole(v ModuleView, account, member string) (places []string) {
	for id := range maxModules {
		if stopper, ok := v.Module(id).(OwnKeyStopper); ok {
			places = append(places, stopper.PlacesWithoutRole(v, account, member)...)
		}
	}
	return places
}

// JudgeOwnKeys calls each OwnKeyStopper.
func (x *Txn) JudgeOwnKeys(account, member string) {
	notify(x.t, func(l OwnKeyStopper, t *Txn, _ ModuleView) { l.JudgeOwnKeys(t, account, member) })
}

// judgeKeysBelow calls each OwnKeyStopper for the keys below an entity.
func (t *txn) judgeKeysBelow(tn *accountState, id string) {
	tn.walk(id, func(e *schema.Entity, _ int) bool {
		if t.isKey(e.Type) {
			notify(t, func(l OwnKeyStopper, t *Txn, _ ModuleView) { l.JudgeKey(t, tn.ID, e.ID) })
		}
		return true
	})
}

// RevokeOwnKeys calls each OwnKeyStopper.
func (x *Txn) RevokeOwnKeys(account, member string) {
	notify(x.t, func(l OwnKeyStopper, t *Txn, _ ModuleView) { l.RevokeOwnKeys(t, account, member) })
}

// RevokeOwnKeysAt calls each OwnKeyStopper.
func (x *Txn) RevokeOwnKeysAt(account, member string, at func(entity string) bool) {
	notify(x.t, func(l OwnKeyStopper, t *Txn, _ ModuleView) { l.RevokeOwnKeysAt(t, account, member, at) })
}

// DisableOwnKeys calls each OwnKeyStopper.
func (x *Txn) DisableOwnKeys(account, member string, at func(entity string) bool) {
	notify(x.t, func(l OwnKeyStopper, t *Txn, _ ModuleView) { l.DisableOwnKeys(t, account, member, at) })
}

// notify calls f for each module that is an L, in the order of their numbers.
func notify[L any](t *txn, f func(l L, t *Txn, v ModuleView)) {
	for id := range maxModules {
		if l, ok := t.s.modules[id].(L); ok {
			f(l, &Txn{t, id}, &View{s: t.s})
		}
	}
}
