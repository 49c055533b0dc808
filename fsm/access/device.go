package access

import (
	"time"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/message"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// A program begins a login with a device code, and a person approves it by its user code (RFC 8628).
//
// Invariant: a request is decided once, and the entry that makes its login deletes it.

// Limits of login requests. Anybody may make one, so they bound what strangers can write to the log.
const (
	LoginRequestTTL = 10 * time.Minute

	MaxLoginRequests        = 10_000
	MaxLoginRequestsPerHost = 100
)

// Client is the program that asks for a login, as it describes itself and as the node saw it.
type Client struct {
	Name    string `msgpack:"n"`
	IP      string `msgpack:"a"`
	Agent   string `msgpack:"g"`
	Control bool   `msgpack:"c,omitempty"` // it also asks for the control plane
}

// LoginRequest is a login that waits for a person's decision, or for its program to fetch the tokens.
type LoginRequest struct {
	Digest    [32]byte  `msgpack:"d"` // of the device code
	UserCode  string    `msgpack:"u"`
	Client    Client    `msgpack:"c"`
	Host      string    `msgpack:"h"`           // the address or network that counts against MaxLoginRequestsPerHost
	Within    string    `msgpack:"w,omitempty"` // the only account that the gateway serves; empty: all
	CreatedAt int64     `msgpack:"t"`
	Denied    bool      `msgpack:"n,omitempty"`
	Approval  *Approval `msgpack:"p,omitempty"`
}

// Approval is a member's consent to a login, with how they had signed in.
type Approval struct {
	Account string   `msgpack:"a"`
	Member  string   `msgpack:"m"`
	Epoch   uint64   `msgpack:"e"` // the person's
	Factors []string `msgpack:"f"`
	Since   int64    `msgpack:"s"`           // when the session began
	Key     string   `msgpack:"k,omitempty"` // their sign-in key; empty: the login makes no calls
}

// ExpiresAt returns when a request ends.
func (r *LoginRequest) ExpiresAt() int64 { return r.CreatedAt + LoginRequestTTL.Milliseconds() }

// live is false also for a request from a time that was reset.
func (r *LoginRequest) live(now int64) bool {
	return now < r.ExpiresAt() && r.CreatedAt-now < LoginRequestTTL.Milliseconds()
}

// LoginRequest returns the request of a device code, even if it has expired, or nil.
func (s *State) LoginRequest(digest [32]byte) *LoginRequest { return s.requests[s.deviceCodes[digest]] }

// Undecided returns the request with a user code that waits for a decision, or nil.
func (s *State) Undecided(userCode string, now int64) *LoginRequest {
	if r := s.requests[userCode]; r != nil && r.live(now) && !r.Denied && r.Approval == nil {
		return r
	}
	return nil
}

// RoomForLoginRequest reports whether a host may make another request.
func (s *State) RoomForLoginRequest(host string, now int64) bool {
	all, own := 0, 0
	for _, r := range s.requests {
		if r.live(now) {
			if all++; r.Host == host {
				own++
			}
		}
	}
	return all < MaxLoginRequests && own < MaxLoginRequestsPerHost
}

func (s *State) keepRequest(r *LoginRequest) {
	s.requests[r.UserCode], s.deviceCodes[r.Digest] = r, r.UserCode
}

func (s *State) storeRequest(t *fsm.Txn, r *LoginRequest) {
	s.keepRequest(r)
	t.Put(rowLoginRequest+r.UserCode, r)
}

func (s *State) dropRequest(t *fsm.Txn, r *LoginRequest) {
	delete(s.requests, r.UserCode)
	delete(s.deviceCodes, r.Digest)
	t.Delete(rowLoginRequest + r.UserCode)
}

// RequestLogin begins a login, and removes the requests that have expired.
type RequestLogin struct {
	Request LoginRequest `msgpack:"r"`
}

func (RequestLogin) kind() kind { return kindRequestLogin }

func (c RequestLogin) plan(s *State, v fsm.ModuleView) (p fsm.Plan, err *schema.Error) {
	r := c.Request
	r.CreatedAt, r.Denied, r.Approval = v.Now(), false, nil
	switch {
	case r.UserCode == "" || s.requests[r.UserCode] != nil || s.LoginRequest(r.Digest) != nil:
		return p, conflict("The code generated for this login is already in use. Retry to generate another.")
	case !s.RoomForLoginRequest(r.Host, v.Now()):
		return p, conflict("Too many logins are waiting for approval. Retry in a few minutes.")
	}
	p.Do = func(t *fsm.Txn) {
		for _, code := range sorting.Keys(s.requests) {
			if old := s.requests[code]; !old.live(r.CreatedAt) {
				s.dropRequest(t, old)
			}
		}
		s.storeRequest(t, &r)
	}
	return p, nil
}

// DecideLogin approves or denies a login request.
type DecideLogin struct {
	UserCode string    `msgpack:"u"`
	Approval *Approval `msgpack:"p,omitempty"` // nil: it is denied
}

func (DecideLogin) kind() kind { return kindDecideLogin }

func (c DecideLogin) plan(s *State, v fsm.ModuleView) (p fsm.Plan, err *schema.Error) {
	old := s.Undecided(c.UserCode, v.Now())
	if old == nil {
		return p, notFound("No login is waiting for this code. It may have expired or been used. Check the code, or log in again to get a new one.")
	}
	r := *old
	if r.Approval, r.Denied = c.Approval, c.Approval == nil; !r.Denied {
		if err := s.CheckApproval(v, &r); err != nil {
			return p, err
		}
	}
	p.Do = func(t *fsm.Txn) {
		s.storeRequest(t, &r)
		if a := r.Approval; a != nil {
			t.Audit("login.approve", a.Account, a.Member, nil, r.Client.document())
		}
	}
	return p, nil
}

// CheckApproval refuses an approval that its member could not give now.
func (s *State) CheckApproval(v fsm.ModuleView, r *LoginRequest) *schema.Error {
	a, ps := r.Approval, people.Of(v)
	m := ps.Member(a.Account, a.Member)
	switch {
	case m == nil || ps.Lacks(people.Shown{Factors: a.Factors, At: a.Since, Epoch: a.Epoch}, ps.ToEnter(m)) != people.LacksNothing:
		return forbidden("This login cannot be completed, because the session in which you approved it has ended. Sign in again.")
	case r.Within != "" && r.Within != a.Account:
		return forbidden("You are signed in to the wrong account for this login. Switch to the account of the gateway where you started the login, and approve it again.")
	case a.Key == "" && !r.Client.Control:
		return forbidden("Your roles do not let you make AI calls in %s. Ask an admin for the permission to %s.", message.Account(a.Account), people.KeyOwn.Words())
	case a.Key == "":
		return nil
	}
	k := s.Key(a.Account, a.Key)
	switch {
	case k == nil || !k.SignIn || k.Member != m.ID || !MaySpendAt(v, m.Rights(), k.Entity):
		return forbidden("Your roles do not let you make AI calls in the team that you chose. Choose another, or ask an admin for a role there.")
	case k.Status(v.Now()) != Active:
		return forbidden("You cannot log in, because the API key %s that Bursar uses for your logins is %s. Ask an admin for help.", message.Entity(k.ID), k.Status(v.Now()))
	}
	return nil
}
