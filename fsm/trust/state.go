package trust

import (
	"cmp"
	"errors"
	"slices"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// ID is the module's number in the replicated state.
const ID = access.TrustsModule

// State is the module. Read it only inside fsm.Machine.View. What it returns is never changed in place.
type State struct {
	byAccount map[string][]*Trust                // ascending by id
	byIssuer  map[string][]*Trust                // ascending by account, then by id
	published map[schema.EntityID]*PublishedKeys // by account and issuer
}

// PublishedKeys are the signing keys that an issuer had when a node last found them changed. Every node has
// them, so one that restarts while the issuer is down still verifies its tokens.
type PublishedKeys struct {
	Account   string `msgpack:"a"`
	Issuer    string `msgpack:"u"`
	JWKS      []byte `msgpack:"j"`
	FetchedAt int64  `msgpack:"t"` // when the fetch began, Unix milliseconds
}

// New returns the empty module.
func New() *State {
	return &State{
		byAccount: map[string][]*Trust{}, byIssuer: map[string][]*Trust{},
		published: map[schema.EntityID]*PublishedKeys{},
	}
}

var empty = New()

// Of returns the module as of a view. If the machine was opened without the module, it has no trusts.
func Of(v fsm.ModuleView) *State {
	if s, ok := v.Module(ID).(*State); ok {
		return s
	}
	return empty
}

// Trusts returns an account's trusts, ascending by id.
func (s *State) Trusts(account string) []*Trust { return s.byAccount[account] }

// Trust returns a trust, or nil.
func (s *State) Trust(account, id string) *Trust {
	all := s.byAccount[account]
	if at, found := slices.BinarySearchFunc(all, &Trust{Account: account, ID: id}, compare); found {
		return all[at]
	}
	return nil
}

var _ access.Trusts = (*State)(nil)

// Has implements access.Trusts.
func (s *State) Has(account, id string) bool { return s.Trust(account, id) != nil }

// Places implements access.Trusts.
func (s *State) Places(account, entity string) bool {
	return slices.ContainsFunc(s.byAccount[account], func(x *Trust) bool { return x.Entity == entity })
}

// OfIssuer returns the trusts of all accounts in an issuer, ascending by account and id.
func (s *State) OfIssuer(issuer string) []*Trust { return s.byIssuer[issuer] }

// Published returns the keys that were fetched from an issuer for an account, or nil.
func (s *State) Published(account, issuer string) *PublishedKeys {
	return s.published[schema.EntityID{Account: account, ID: issuer}]
}

// The module's rows.
const (
	rowTrust     = "t" // account NUL trust: Trust
	rowPublished = "k" // account NUL issuer: PublishedKeys
)

func row(kind, account, id string) string { return kind + account + "\x00" + id }

// Load implements fsm.Module.
func (*State) Load(r fsm.ModuleReader) (fsm.Module, error) {
	s := New()
	return s, errors.Join(
		fsm.EachRow(r, rowTrust, func(_ string, x *Trust) { s.keep(x) }),
		fsm.EachRow(r, rowPublished, func(_ string, k *PublishedKeys) { s.published[schema.EntityID{Account: k.Account, ID: k.Issuer}] = k }),
	)
}

func compare(a, b *Trust) int {
	return cmp.Or(cmp.Compare(a.Account, b.Account), cmp.Compare(a.ID, b.ID))
}

// keep files a trust that is not there.
func (s *State) keep(x *Trust) {
	insert := func(index map[string][]*Trust, name string) {
		at, _ := slices.BinarySearchFunc(index[name], x, compare)
		index[name] = slices.Insert(slices.Clone(index[name]), at, x)
	}
	insert(s.byAccount, x.Account)
	insert(s.byIssuer, x.Issuer)
}

func (s *State) drop(x *Trust) {
	remove := func(index map[string][]*Trust, name string) {
		if index[name] = slices.DeleteFunc(slices.Clone(index[name]), func(o *Trust) bool { return o == x }); len(index[name]) == 0 {
			delete(index, name)
		}
	}
	remove(s.byAccount, x.Account)
	remove(s.byIssuer, x.Issuer)
}

// fetches reports whether an account has a trust that takes the keys that an issuer publishes.
func (s *State) fetches(account, issuer string) bool {
	return slices.ContainsFunc(s.byAccount[account], func(x *Trust) bool { return x.Issuer == issuer && len(x.JWKS) == 0 })
}
