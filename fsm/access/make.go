package access

import (
	"crypto/sha256"
	"encoding/binary"

	"github.com/oklog/ulid/v2"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/replay"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/message"
)

// Limits of keys.
const (
	MaxKeys       = 1_000_000 // of one account, revoked ones included
	MaxKeyBudgets = 32        // that one write makes together with a key
)

// MakeKey makes a key with budgets of its own.
type MakeKey struct {
	Key     Key                 `msgpack:"k"` // has one secret and no times, which come from the log
	Budgets []schema.Assignment `msgpack:"b,omitempty"`
	Seed    Seed                `msgpack:"s"`

	Policies []string `msgpack:"p,omitempty"` // bound to it
	Borrowed []string `msgpack:"w,omitempty"` // policies whose new bindings are borrowed; see Binding
	Author   *Author  `msgpack:"u,omitempty"`
}

func (MakeKey) kind() kind { return kindMakeKey }

func (c MakeKey) plan(s *State, v fsm.ModuleView) (p fsm.Plan, err *schema.Error) {
	k := &c.Key
	if v.Account(k.Account) == nil {
		return p, notFound("There is no account %q.", k.Account)
	}
	if k.SignIn && s.SignInKey(k.Account, k.Member, k.Entity) != nil {
		return p, nil // another node was first
	}
	var f schema.Faults
	f.ID("id", "key's ID", k.ID)
	f.Name("name", "key's name", k.Name)
	of := v.Entity(k.Account, k.Entity)
	switch {
	case of == nil:
		f.Add("entity", "There is no team or customer with the ID %[1]q. Check the ID, or create it before you give it a key.", k.Entity, k.Account)
	case of.Type == schema.TypeKey:
		f.Add("entity", "You chose %s, which is a key. Choose the team or customer that the new key should belong to.", message.Entity(k.Entity))
	}
	checkExpiry(&f, k.ExpiresAt, v.Now())
	checkBudgets(&f, c.Budgets)
	k.checkDelegation(&f)
	if len(k.Secrets) != 1 || k.Secrets[0].Digest == [32]byte{} {
		f.Add("secret", "The key was not created because of an internal error: Bursar did not generate its secret.")
	}
	if err := f.Err(); err != nil {
		return p, err
	}
	if err := s.roomForKey(k.Account); err != nil {
		return p, err
	}
	if _, taken := s.ByDigest(k.Secrets[0].Digest); taken || v.Entity(k.Account, k.ID) != nil {
		return p, conflict("The ID or secret generated for the new key is already in use. Retry to generate new ones.")
	}
	k.CreatedAt, k.UpdatedAt = v.Now(), v.Now()
	k.beginLife(s.maxLife(v, k, c.Policies))
	if !v.Old(replay.KeysOutliveOwners) {
		k.OwnerStatus = ownerStatusAt(v, people.Of(v).Member(k.Account, k.Member), k.Entity)
	}
	k.OwnerRole = firstOwnerRole(v, k)
	p = fsm.Plan{
		Account: k.Account, List: "budgets", Entities: []schema.Entity{{
			ID: k.ID, Type: schema.TypeKey, Parent: k.Entity, Name: k.Name,
		}},
	}
	p.Assignments = c.Seed.budgets(v.Now(), k.ID, c.Budgets)
	b := binder{s: s, v: v, borrowed: c.Borrowed, author: c.Author, spread: spread{s: s, v: v, seed: c.Seed, plan: &p}}
	b.parent = k.Entity
	if err := b.rebind(k.Account, k.ID, c.Policies); err != nil {
		return p, err
	}
	p.Do = func(t *fsm.Txn) {
		b.do(t)
		s.store(t, k, "key.create")
		s.storeSecret(t, k, k.Secrets[0].Digest)
		t.Alert(k.alert(schema.EventKeyCreated), k.document(s))
	}
	return p, nil
}

func (s *State) roomForKey(account string) *schema.Error {
	n := s.count[account]
	if n < MaxKeys {
		return nil
	}
	e := conflict("The account %[1]s has reached its limit of %[2]d keys, including revoked keys. To get a new secret, rotate an existing key instead.", message.Account(account), n)
	e.Numbers = map[string]int64{"limit": MaxKeys}
	return e
}

func checkExpiry(f *schema.Faults, at, now int64) {
	if at != 0 && at <= now {
		f.Add("expires_at", "The expiry date is in the past. Choose a later date, or no expiry.")
	}
}

func checkBudgets(f *schema.Faults, budgets []schema.Assignment) {
	if len(budgets) > MaxKeyBudgets {
		f.Add("budgets", "This request gives the key %d budgets. Include at most %d in one request.", len(budgets), MaxKeyBudgets)
	}
}

// Seed is 16 random bytes in a command. The ids of everything that the command makes are derived
// from it, so they are the same on every replica.
type Seed [16]byte

// budgets returns the assignments of a key's budgets.
func (s Seed) budgets(now int64, key string, budgets []schema.Assignment) (out []fsm.AssignmentPut) {
	for i, a := range budgets {
		a.Entity, a.ID, a.Policy = key, s.assignment(now, i), ""
		out = append(out, fsm.AssignmentPut{Assignment: a})
	}
	return out
}

// assignment returns the id of the nth assignment that a command makes.
func (s Seed) assignment(now int64, n int) string {
	sum := sha256.Sum256(binary.BigEndian.AppendUint64(s[:], uint64(n)))
	var id ulid.ULID
	_ = id.SetTime(uint64(now)) // the log's times fit
	copy(id[6:], sum[:])
	return "asg_" + id.String()
}
