package people

import (
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// setup is how a cluster gets its first owner, and what follows from that. It is one row.
//
// Invariant: a link opens something only while no account has an active owner. The entry that accepts a
// link makes an owner, and an account never loses its last one. So all links together work once.
type setup struct {
	Links     []SetupLink `msgpack:"l,omitempty"` // at most one for each node, the latest last
	Operators string      `msgpack:"o,omitempty"` // the account whose owners operate the cluster
}

const rowSetup = "O"

// maxSetupLinks bounds the links that are kept. The oldest one ends.
const maxSetupLinks = 16

// SetupLink lets its holder become the cluster's first owner. Of its secret, only a digest exists.
type SetupLink struct {
	Node      string   `msgpack:"n"` // that has printed it
	Digest    [32]byte `msgpack:"d"`
	ExpiresAt int64    `msgpack:"x"`
}

// HasOwner reports whether any account has an active owner.
func (s *State) HasOwner() bool {
	for _, a := range s.accounts {
		if a.owners > 0 {
			return true
		}
	}
	return false
}

// OpensSetup reports whether a link's digest can still make the first owner.
func (s *State) OpensSetup(digest [32]byte, now int64) bool {
	return slices.ContainsFunc(s.setup.Links, func(l SetupLink) bool { return l.Digest == digest && now < l.ExpiresAt }) && !s.HasOwner()
}

// Operates reports whether rights are those of an owner of the account that was made with the first
// owner. These owners operate the cluster.
func (s *State) Operates(r *Rights) bool {
	return r.Account == s.setup.Operators && r.Only == nil && r.Within == "" && s.Member(r.Account, r.ID).owns()
}

// Operators returns the account whose owners operate the cluster, or "".
func (s *State) Operators() string {
	if s == nil {
		return ""
	}
	return s.setup.Operators
}

func (s *State) storeSetup(t *fsm.Txn, next setup) {
	if next.Operators != s.setup.Operators {
		t.TouchAllAccounts() // shared MCP servers are open to the operators' account
	}
	s.setup = next
	t.Put(rowSetup, &next)
}

// ErrHasOwner is the rejection of a setup that comes too late.
var ErrHasOwner = conflict("Bursar is already set up, and has an owner. Sign in, or ask an owner for an invitation.")

// ErrSetupLink is the rejection of a link that opens nothing.
var ErrSetupLink = notFound("This setup link is not valid, was already used, or has expired. If Bursar has no owner yet, restart a node to get a new link.")

// OfferSetup stores a node's link, and ends the one that the node had before.
type OfferSetup struct {
	Link SetupLink `msgpack:"l"`
}

func (OfferSetup) kind() kind { return kindOfferSetup }

func (c OfferSetup) plan(s *State, v fsm.ModuleView) (plan fsm.Plan, err *schema.Error) {
	var f schema.Faults
	if f.ID("node", "node's name", c.Link.Node); f.Err() != nil {
		return plan, f.Err()
	}
	switch {
	case s.HasOwner():
		return plan, ErrHasOwner
	case c.Link.Digest == [32]byte{} || c.Link.ExpiresAt <= v.Now():
		return plan, conflict("Bursar could not create a valid setup link, and will retry automatically.")
	}
	next := s.setup
	next.Links = slices.DeleteFunc(slices.Clone(next.Links), func(l SetupLink) bool { return l.Node == c.Link.Node || l.ExpiresAt <= v.Now() })
	next.Links = append(next.Links[max(0, len(next.Links)+1-maxSetupLinks):], c.Link)
	plan.Do = func(t *fsm.Txn) {
		s.storeSetup(t, next)
		t.Audit("setup.offer", "", c.Link.Node, nil, nil)
	}
	return plan, nil
}

// FirstOwner makes the cluster's first owner in an account that exists, and signs them in. From then on the
// owners of that account operate the cluster.
type FirstOwner struct {
	Link    [32]byte `msgpack:"l"` // digest of the secret; zero: Token asks
	Token   string   `msgpack:"t"` // id of an access token that may change all accounts
	Account string   `msgpack:"a"`
	Member  string   `msgpack:"m"` // id, if there is no such member yet
	Person  Person   `msgpack:"p"` // email, name and password; the id if nobody has the email yet
	SignIn  SignIn   `msgpack:"s"` // its proof is ignored
}

func (FirstOwner) kind() kind { return kindFirstOwner }

// Check returns why the command would be refused, apart from what the control plane adds last: the account,
// the password and the session. So a request that is going to fail creates no account.
func (c *FirstOwner) Check(s *State, v fsm.ModuleView) *schema.Error {
	if c.Token == "" && !s.OpensSetup(c.Link, v.Now()) {
		return ErrSetupLink
	}
	if c.Token != "" {
		if t := v.Token(c.Token); t == nil || t.Account != "" ||
			t.Role != schema.RoleRoot && t.Role != schema.RoleAdmin {
			return forbidden("This token cannot set up Bursar. Use the setup link, or a root or admin token for all accounts.")
		}
		if s.HasOwner() {
			return ErrHasOwner
		}
	}
	var f schema.Faults
	email := strings.ToLower(c.Person.Email)
	if !validEmail(email) {
		f.Add("email", "The owner's email address %q is not valid. Enter one such as ada@example.com.", email)
	} else if p := s.PersonByEmail(email); p != nil && (p.SignsIn() || p.Reset != nil || len(p.Identities) > 0) {
		f.Add("email", "Somebody has already signed in with this email address. Use another address.")
	}
	f.Name("name", "name", c.Person.Name)
	f.ID("account", "account's ID", c.Account)
	f.ID("id", "member's ID", c.Member)
	f.ID("id", "person's ID", c.Person.ID)
	return f.Err()
}

func (c FirstOwner) plan(s *State, v fsm.ModuleView) (plan fsm.Plan, err *schema.Error) {
	if err := c.Check(s, v); err != nil {
		return plan, err
	}
	now, x := v.Now(), c.SignIn.Session
	x.Token, x.CreatedAt = "", now
	switch {
	case v.Account(c.Account) == nil:
		return plan, notFound("There is no account %q.", c.Account)
	case c.Person.Password == "":
		return plan, conflict("The first owner needs a password. Enter one.")
	case s.ids[c.Member] != nil || s.persons[c.Person.ID] != nil:
		return plan, conflict("Bursar could not create the member, because it generated an ID that is already in use. Retry the invitation.")
	}
	if err := s.checkSession(&x, now); err != nil {
		return plan, err
	}
	p := Person{ID: c.Person.ID, Email: strings.ToLower(c.Person.Email), CreatedAt: now}
	if invited := s.PersonByEmail(p.Email); invited != nil {
		p = *invited
	}
	p.Name, p.Password, p.UpdatedAt = c.Person.Name, c.Person.Password, now
	m := Member{ID: c.Member, Account: c.Account, Person: p.ID, CreatedAt: now}
	if invited := s.memberOf(c.Account, p.ID); invited != nil {
		m.ID, m.CreatedAt = invited.ID, invited.CreatedAt
	}
	m.Status, m.Joined, m.UpdatedAt = Active, true, now
	m.Grants = []Grant{{Role: Owner, Entity: c.Account, By: Cluster.ID}}
	c.SignIn.Proof = Proof{Person: p.ID, Factors: []string{FactorPassword}}
	plan.Do = func(t *fsm.Txn) {
		s.keepPerson(&p)
		s.storeMember(t, &m, "setup.complete")
		s.storeSetup(t, setup{Operators: c.Account})
		c.SignIn.signIn(s, t, &p, &x)
	}
	return plan, nil
}
