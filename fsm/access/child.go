package access

import (
	"cmp"
	"iter"
	"time"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/message"
)

// A child key is a key whose entity is below that of another key. So it meets the budgets, policies
// and states of all keys above it, as any entity meets those of its ancestors.
//
// Invariant: no child ends later than a child above it. Its expiry is at most its parent's and never
// changes, and what revokes or rotates a key revokes all below it.

// Limits of child keys.
const (
	MaxChildDepth   = 4     // generations below a key that is no child
	MaxChildren     = 1_000 // below such a key, all generations together
	MaxChildBudgets = 8

	DefaultChildTTL = time.Hour
	MinChildTTL     = time.Second
	MaxChildTTL     = 30 * 24 * time.Hour
)

// MakeChild makes a key below the key whose secret asks for it.
type MakeChild struct {
	Parent  [32]byte            `msgpack:"p"` // digest of that secret
	ID      string              `msgpack:"i"`
	Name    string              `msgpack:"n"`
	Digest  [32]byte            `msgpack:"d"`
	Hint    string              `msgpack:"h"`
	TTLMS   int64               `msgpack:"t,omitempty"` // 0: DefaultChildTTL
	Budgets []schema.Assignment `msgpack:"b,omitempty"`
	Seed    Seed                `msgpack:"s"`

	Trusted *TrustedParent `msgpack:"v,omitempty"` // in place of Parent
}

// TrustedParent is the key that a trusted token acts as, and when the token expires.
type TrustedParent struct {
	Account string `msgpack:"a"`
	Key     string `msgpack:"k"`
	Until   int64  `msgpack:"u"`
	Token   string `msgpack:"t,omitempty"` // see Key.ByToken
	Trust   string `msgpack:"r,omitempty"` // see Key.Trust
}

// parent returns the key that asks, or nil if it is not active.
func (c *MakeChild) parent(s *State, now int64) *Key {
	if c.Trusted == nil {
		return s.Presented(&c.Parent, now)
	}
	if k := s.Key(c.Trusted.Account, c.Trusted.Key); k != nil && now < c.Trusted.Until && s.Standing(k, now) == Active {
		return k
	}
	return nil
}

func (MakeChild) kind() kind { return kindMakeChild }

func (c MakeChild) plan(s *State, v fsm.ModuleView) (p fsm.Plan, err *schema.Error) {
	now := v.Now()
	parent := c.parent(s, now)
	if parent == nil {
		return p, forbidden("This key is not active, so it cannot create child keys. Use an active key.")
	}
	if t := c.Trusted; t != nil && t.Trust != "" && !trustsOf(v).Has(t.Account, t.Trust) {
		return p, forbidden("Your token comes from an issuer that Bursar no longer trusts, so you cannot create child keys with it. Ask an admin to add the issuer as trusted again.")
	}
	if err := cmp.Or(c.check(), s.mayHaveChild(v, parent)); err != nil {
		return p, err
	}
	if _, taken := s.ByDigest(c.Digest); taken || v.Entity(parent.Account, c.ID) != nil {
		return p, conflict("The ID or secret generated for the new key is already in use. Retry to generate new ones.")
	}
	top, limit := parent.TopID(), now-ChildGrace.Milliseconds()
	if len(s.family(parent.Account, top).ids) >= MaxChildren {
		limit = now // room comes before grace
	}
	swept := s.endedBy(parent.Account, top, limit)
	if len(s.family(parent.Account, top).ids)-len(swept) >= MaxChildren {
		e := conflict("You have reached the limit of %d active child keys under one top-level key. Revoke some child keys, or wait until some expire.", MaxChildren)
		e.Numbers = map[string]int64{"limit": MaxChildren}
		return p, e
	}
	if err := s.roomForKey(parent.Account); err != nil && len(swept) == 0 {
		return p, err
	}
	k := &Key{
		ID: c.ID, Account: parent.Account, Entity: parent.Entity, Member: parent.Member, By: parent.ID, Name: c.Name, Hint: c.Hint,
		Secrets: []Secret{{Digest: c.Digest}}, ExpiresAt: c.expiry(s, parent, now), CreatedAt: now, UpdatedAt: now,
		Parent: parent.ID, Top: top, Depth: parent.Depth + 1,
	}
	if c.Trusted != nil {
		k.ByToken = c.Trusted.Token
		k.Trust = c.Trusted.Trust
	}
	return fsm.Plan{
		Account: k.Account, List: "budgets", Remove: idsOf(swept),
		Entities:    []schema.Entity{{ID: k.ID, Type: schema.TypeKey, Parent: parent.ID, Name: k.Name}},
		Assignments: c.Seed.budgets(now, k.ID, c.Budgets),
		Do: func(t *fsm.Txn) {
			s.forget(t, swept)
			s.store(t, k, "key.create")
			s.storeSecret(t, k, c.Digest)
		},
	}, nil
}

func (c *MakeChild) check() *schema.Error {
	var f schema.Faults
	f.ID("id", "key's ID", c.ID)
	f.Name("name", "key's name", c.Name)
	if c.TTLMS != 0 && (c.TTLMS < MinChildTTL.Milliseconds() || c.TTLMS > MaxChildTTL.Milliseconds()) {
		f.Add("ttl_ms", "A child key's lifetime must be from 1 second to %[4]d days.", c.TTLMS, MinChildTTL.Milliseconds(), MaxChildTTL.Milliseconds(), int(MaxChildTTL.Hours()/24))
	}
	if len(c.Budgets) > MaxChildBudgets {
		f.Add("budgets", "The child key has %d budgets. Give it at most %d.", len(c.Budgets), MaxChildBudgets)
	}
	if c.Digest == [32]byte{} {
		f.Add("secret", "The key was not created because of an internal error: Bursar did not generate its secret.")
	}
	return f.Err()
}

// expiry returns when the child ends: not after any key above it, nor after the secret or the trusted
// token that asks. It may outlast an access token of a login, because it ends with the login.
func (c *MakeChild) expiry(s *State, parent *Key, now int64) int64 {
	at := now + cmp.Or(c.TTLMS, DefaultChildTTL.Milliseconds())
	for k := range s.Lineage(parent) {
		at = min(at, cmp.Or(k.ExpiresAt, at))
	}
	if c.Trusted != nil {
		at = min(at, c.Trusted.Until)
	}
	for _, secret := range parent.Secrets {
		if secret.Digest == c.Parent && parent.Login == "" {
			at = min(at, cmp.Or(secret.Until, at))
		}
	}
	return at
}

func (s *State) mayHaveChild(v fsm.ModuleView, parent *Key) *schema.Error {
	for p := range s.Enforced(v, parent.Account, parent.ID) {
		if p.ForbidChildKeys {
			return forbidden("The policy %s does not allow child keys. Use the key itself, or ask an admin to change the policy.", message.Policy(p.ID))
		}
	}
	for k := range s.Lineage(parent) { // a child would outlast the tokens that the member can still get
		if m := people.Of(v).Member(k.Account, k.Member); k.Login != "" && (m == nil || !MaySpendAt(v, m.KeyRights(), k.Entity)) {
			return forbidden("Your roles no longer let you make AI calls in %s. Ask an admin for a role there.", message.Entity(k.Entity))
		}
	}
	if parent.Depth >= MaxChildDepth {
		e := conflict("This key cannot create child keys, because they can be nested at most %d levels deep. Use its parent key instead.", MaxChildDepth)
		e.Numbers = map[string]int64{"limit": MaxChildDepth}
		return e
	}
	return nil
}

func forbidden(format string, args ...any) *schema.Error {
	return schema.Refusal(schema.CodeForbidden, format, args...)
}

// fixed refuses a change that a child key does not take.
func fixed(k *Key, what string) *schema.Error {
	return conflict("The key %s is a child key, so its %s cannot be changed. Revoke this key, and create a new one.", message.Entity(k.ID), what)
}

// TopID returns the id of the key at the top of k's family, which is k unless it is a child.
func (k *Key) TopID() string { return cmp.Or(k.Top, k.ID) }

// Lineage yields a key and the keys above it.
func (s *State) Lineage(k *Key) iter.Seq[*Key] {
	return func(yield func(*Key) bool) {
		for k := k; k != nil && yield(k); {
			k = s.Key(k.Account, k.Parent)
		}
	}
}

// Standing is Key.Status with regard to the keys above a child.
func (s *State) Standing(k *Key, now int64) Status {
	for at := range s.Lineage(k) {
		if status := at.Status(now); status != Active {
			return status
		}
	}
	return Active
}

// ShownStatus is the status that people and programs read. It is Standing, except that an active key of an archived
// entity is Archived, because the key's calls are refused.
func (s *State) ShownStatus(v *fsm.View, k *Key, now int64) Status {
	status := s.Standing(k, now)
	if e := v.Entity(k.Account, k.Entity); status == Active && e != nil && e.Archived {
		return Archived
	}
	return status
}

// Presented returns the key that a secret opens at a time, or nil.
func (s *State) Presented(digest *[32]byte, now int64) *Key {
	id, _ := s.ByDigest(*digest)
	k := s.Key(id.Account, id.ID)
	if k == nil || k.Opens(digest, now) != Active || s.Standing(k, now) != Active {
		return nil
	}
	return k
}

// Descends reports whether k is below the key with an id.
func (s *State) Descends(k *Key, id string) bool {
	for at := range s.Lineage(k) {
		if at.Parent == id {
			return true
		}
	}
	return false
}

// Children returns the keys below k that have not ended, all generations, ascending by id.
func (s *State) Children(k *Key, now int64) (live []*Key) {
	for _, id := range s.family(k.Account, k.TopID()).ids {
		if child := s.Key(k.Account, id); !child.Ended(now) && s.Descends(child, k.ID) {
			live = append(live, child)
		}
	}
	return live
}

// revokeChildren revokes everything below a key. The audit trail has the change of that key alone.
func (s *State) revokeChildren(t *fsm.Txn, k *Key, now int64) {
	for _, child := range s.Children(k, now) {
		next := *child
		next.RevokedAt, next.UpdatedAt = now, now
		s.write(t, &next)
	}
}

// AllowsUnpriced implements fsm.UnpricedJudge. With a key, only the policies of the key's own part of the tree count.
func (s *State) AllowsUnpriced(v fsm.ModuleView, e *schema.Event) bool {
	key := s.Key(e.Account, e.Key)
	for _, id := range e.Chain {
		isBesideKey := key != nil && s.Key(e.Account, id) == nil && v.Within(e.Account, id, key.Entity)
		isOwn := key == nil || id == key.ID || isBesideKey
		if !isOwn {
			continue
		}
		for p := range s.Enforced(v, e.Account, id) {
			if p.AllowUnpriced {
				return true
			}
		}
	}
	return false
}

// Enforced yields the policies that decide the calls of an entity, in the order in which they are asked.
func (s *State) Enforced(v fsm.ModuleView, account, entity string) iter.Seq[*Policy] {
	return func(yield func(*Policy) bool) {
		for e := v.Entity(account, entity); e != nil; e = v.Entity(account, e.Parent) {
			for _, b := range s.Bound(account, e.ID) {
				if p := s.Policy(account, b.Policy); !p.Observe && !yield(p) {
					return
				}
			}
		}
		if p := s.Default(account); p != nil && !p.Observe {
			yield(p)
		}
	}
}
