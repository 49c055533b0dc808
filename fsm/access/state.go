package access

import (
	"cmp"
	"errors"
	"iter"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// ID is the module's number in the replicated state.
const ID = 1

// State is the module. Read it only inside fsm.Machine.View. The keys that it returns may be kept.
type State struct {
	keys    map[schema.EntityID]*Key
	count   map[string]int               // number of keys by account
	secrets map[[32]byte]schema.EntityID // the secrets of all keys, including Key.Old

	families map[schema.EntityID]family   // by top key
	owned    map[schema.EntityID][]string // ids of keys by member, ascending, without child keys

	namesakes namesakes

	requests    map[string]*LoginRequest     // by user code
	deviceCodes map[[32]byte]string          // user codes by the digest of the device code
	logins      map[schema.EntityID][]*Login // by member, ascending by id
	loginTokens map[[32]byte]*Login          // by refresh tokens and tokens of the control plane

	policies    map[schema.EntityID]*Policy
	policyCount map[string]int                      // by account
	defaults    map[string]string                   // default policy by account
	bound       map[schema.EntityID][]Binding       // by entity, in the order of the policies; a slice is replaced, never changed in place
	bindings    map[schema.EntityID]map[string]bool // entities by policy
}

// New returns the empty module.
func New() *State {
	return &State{
		keys: map[schema.EntityID]*Key{}, count: map[string]int{}, secrets: map[[32]byte]schema.EntityID{},
		families: map[schema.EntityID]family{}, owned: map[schema.EntityID][]string{}, namesakes: namesakes{},
		requests: map[string]*LoginRequest{}, deviceCodes: map[[32]byte]string{},
		logins: map[schema.EntityID][]*Login{}, loginTokens: map[[32]byte]*Login{},
		policies: map[schema.EntityID]*Policy{}, policyCount: map[string]int{}, defaults: map[string]string{},
		bound: map[schema.EntityID][]Binding{}, bindings: map[schema.EntityID]map[string]bool{},
	}
}

// Of returns the module as of a view. If the machine was opened without the module, it has no keys.
func Of(v fsm.ModuleView) *State {
	if s, ok := v.Module(ID).(*State); ok {
		return s
	}
	return nil
}

// Key returns a key by its id, or nil.
func (s *State) Key(account, id string) *Key {
	if s == nil {
		return nil
	}
	return s.keys[schema.EntityID{Account: account, ID: id}]
}

// ByDigest returns the key of a secret, even if the secret was replaced. It never becomes another
// key, but a secret is forgotten when MaxOld later ones have ended.
func (s *State) ByDigest(digest [32]byte) (id schema.EntityID, ok bool) {
	if s == nil {
		return id, false
	}
	id, ok = s.secrets[digest]
	return id, ok
}

// The module's rows. Accounts and keys have ids without a NUL.
const (
	rowKey     = "k" // account NUL key: Key
	rowSecret  = "s" // digest: secretRow
	rowPolicy  = "p" // account NUL policy: Policy
	rowBinding = "b" // account NUL policy NUL entity: Binding

	rowLoginRequest = "r" // user code: LoginRequest
	rowLogin        = "l" // account NUL login: Login

	// Of removed child keys. They are never in memory.
	rowGone       = "g" // account NUL key: the ids of the keys above it
	rowGoneSecret = "x" // digest: secretRow
)

// secretRow names the key of a secret.
type secretRow struct {
	Account string `msgpack:"a"`
	Key     string `msgpack:"k"`
}

func keyRow(account, id string) string    { return rowKey + account + "\x00" + id }
func policyRow(account, id string) string { return rowPolicy + account + "\x00" + id }
func bindingRow(account string, b Binding) string {
	return rowBinding + account + "\x00" + b.Policy + "\x00" + b.Entity
}

// Load implements fsm.Module.
func (*State) Load(r fsm.ModuleReader) (fsm.Module, error) {
	s := New()
	err := errors.Join(
		fsm.EachRow(r, rowKey, func(_ string, k *Key) { s.keep(k) }),
		fsm.EachRow(r, rowSecret, func(digest string, row *secretRow) {
			s.secrets[[32]byte([]byte(digest))] = schema.EntityID{Account: row.Account, ID: row.Key}
		}),
		fsm.EachRow(r, rowLoginRequest, func(_ string, x *LoginRequest) { s.keepRequest(x) }),
		fsm.EachRow(r, rowLogin, func(_ string, l *Login) { s.keepLogin(l) }),
		fsm.EachRow(r, rowPolicy, func(_ string, p *Policy) { s.keepPolicy(p) }),
		fsm.EachRow(r, rowBinding, func(key string, b *Binding) {
			account, _, _ := strings.Cut(key, "\x00")
			s.keepBinding(account, *b)
		}),
	)
	if err != nil {
		return nil, err
	}
	return s, nil
}

// keep files a key and replaces its earlier form.
func (s *State) keep(k *Key) {
	id := schema.EntityID{Account: k.Account, ID: k.ID}
	if s.keys[id] == nil {
		s.count[k.Account]++
		if of := (schema.EntityID{Account: k.Account, ID: k.Member}); k.Member != "" && k.Parent == "" {
			at, _ := slices.BinarySearch(s.owned[of], k.ID)
			s.owned[of] = slices.Insert(s.owned[of], at, k.ID)
		}
	}
	s.namesakes.add(s.keys[id], -1)
	s.namesakes.add(k, 1)
	s.keys[id] = k
	if k.Parent != "" {
		s.keepChild(k)
	}
}

// Owned yields a member's own keys, newest first, without revoked ones and child keys.
func (s *State) Owned(account, member string) iter.Seq[*Key] {
	return func(yield func(*Key) bool) {
		for _, id := range slices.Backward(s.owned[schema.EntityID{Account: account, ID: member}]) {
			if k := s.Key(account, id); k.RevokedAt == 0 && !yield(k) {
				return
			}
		}
	}
}

// store writes a new or changed key, and makes every node read it again.
func (s *State) store(t *fsm.Txn, k *Key, action string) {
	var from any
	if old := s.Key(k.Account, k.ID); old != nil {
		from = old.document(s)
	}
	s.storeFrom(t, k, action, from)
}

// storeFrom is store for a key of which something else has changed before. from is its document
// before that.
func (s *State) storeFrom(t *fsm.Txn, k *Key, action string, from any) {
	s.write(t, k)
	t.Audit(action, k.Account, k.ID, from, k.document(s))
}

// write is store without an entry in the audit trail.
func (s *State) write(t *fsm.Txn, k *Key) {
	s.writeQuietly(t, k)
	t.Touch(k.Account, k.ID)
}

// writeQuietly is write for a change that decides no call, so nodes need not read the key again.
func (s *State) writeQuietly(t *fsm.Txn, k *Key) {
	s.keep(k)
	t.Put(keyRow(k.Account, k.ID), k)
}

// storeSecret records the key of a secret.
func (s *State) storeSecret(t *fsm.Txn, k *Key, digest [32]byte) {
	s.secrets[digest] = schema.EntityID{Account: k.Account, ID: k.ID}
	t.Put(rowSecret+string(digest[:]), secretRow{k.Account, k.ID})
}

func (s *State) forgetSecret(t *fsm.Txn, digest [32]byte) {
	delete(s.secrets, digest)
	t.Delete(rowSecret + string(digest[:]))
}

// ListPolicies lists an account's policies by id.
func ListPolicies(m *fsm.Machine, account, after string, limit int) (policies []Policy, next string, err error) {
	return fsm.ListModule[Policy](m, ID, policyRow(account, ""), after, limit, nil)
}

// List lists an account's keys by id. If entity is not empty, it lists only the keys of that
// entity. It leaves out child keys that have ended by now.
func List(m *fsm.Machine, account, entity, after string, limit int, now int64) (keys []Key, next string, err error) {
	return ListIn(m, account, nil, entity, after, limit, now)
}

// ListIn is List for a caller who sees a part of the account. With an entity, it may return keys outside that part.
func ListIn(m *fsm.Machine, account string, part fsm.Subtrees, entity, after string, limit int, now int64) (keys []Key, next string, err error) {
	if entity != "" {
		part = fsm.PartAt(entity)
	}
	q := fsm.EntityQuery{Account: account, Part: part, Type: schema.TypeKey, After: after}
	return fsm.PageOfEntities(m, q, limit, func(v *fsm.View, e *schema.Entity) *Key {
		k := Of(v).Key(account, e.ID)
		if k == nil || k.Ended(now) || k.Entity != cmp.Or(entity, k.Entity) {
			return nil
		}
		return k
	})
}

// OwnedIDs returns the ids of a member's own keys, revoked ones included. They are valid inside the view only.
func (s *State) OwnedIDs(account, member string) []string {
	return s.owned[schema.EntityID{Account: account, ID: member}]
}

// Counts returns how many keys and policies an account has.
func (s *State) Counts(account string) (keys, policies int) {
	return s.count[account], s.policyCount[account]
}
