package api

import (
	"bytes"
	"cmp"
	"context"
	"net/http"
	"slices"
	"strconv"
	"sync/atomic"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// identityKey is the context key of the caller's identity.
type identityKey struct{}

// Caller returns the caller's identity, which the guard has checked.
func Caller(ctx context.Context) Identity { return ctx.Value(identityKey{}).(Identity) }

// Identity is the caller of a request. It is an access token of the cluster, or somebody with rights in
// some accounts: a person, or anything else that an entry of credentials recognises.
type Identity struct {
	token   *schema.Token    // the access token; nil: another caller
	rights  []*people.Rights // of another caller, one for each account that he reaches
	person  *people.Person   // who is signed in, or whose personal token it is; may be nil
	session *people.Session  // by which he is signed in; may be nil
	own     *people.Token    // the personal token that asks; may be nil
	login   *access.Login    // whose token for the control plane asks; may be nil
	trusted *VerifiedToken   // the trusted token that acts as key; may be nil
	key     *access.Key      // that asks for itself; nil: another caller
	digest  [32]byte         // of the secret that the key has shown
	factors []string         // that the person has shown
	closed  []closedAccount  // accounts of the person that take another way to sign in
	screen  *Screen          // of an embedded view, or of a key that pays in credits; may be nil

	// narrowed is an access token that is judged by its rights, as a member is. The field token is then nil.
	narrowed *schema.Token

	actor   schema.Actor
	account string       // in the request's path
	target  string       // the id in the request's path
	request string       // its id in the logs
	stale   bool         // the caller accepts what this node knows by itself
	judged  *atomic.Bool // the caller's rights to what the request changes have been judged

	sent *http.Request // whose credentials API.Call repeats
	body []byte        // of that request
}

// Token returns the caller's access token of the cluster, if its role alone decides what the caller may do. It is nil for a
// narrowed token and for other callers.
func (i Identity) Token() *schema.Token { return i.token }

// AccessToken is Token, but also returns a narrowed token.
func (i Identity) AccessToken() *schema.Token { return cmp.Or(i.token, i.narrowed) }

// IsBackend reports whether the caller is a backend token.
func (i Identity) IsBackend() bool { return i.narrowed != nil && i.narrowed.Role == schema.RoleBackend }

// Person returns who is signed in, or whose token asks; it may be nil.
func (i Identity) Person() *people.Person { return i.person }

// Session returns the session by which the person is signed in; it may be nil.
func (i Identity) Session() *people.Session { return i.session }

// Factors returns what the person has shown for the session, login or personal token that asks.
func (i Identity) Factors() []string { return i.factors }

// PersonalToken returns the personal token that asks; it may be nil.
func (i Identity) PersonalToken() *people.Token { return i.own }

// Login returns the login whose token asks; it may be nil.
func (i Identity) Login() *access.Login { return i.login }

// Key returns the API key that asks for itself; nil: another caller.
func (i Identity) Key() *access.Key { return i.key }

// KeyDigest returns the digest of the secret that the API key has shown.
func (i Identity) KeyDigest() [32]byte { return i.digest }

// TrustedToken returns the trusted token that acts as the key; it may be nil.
func (i Identity) TrustedToken() *VerifiedToken { return i.trusted }

// Rights returns the caller's rights in each account. An access token has none here: see In.
func (i Identity) Rights() []*people.Rights { return i.rights }

// Screen returns what is hidden from the caller. It may be nil, which hides nothing.
func (i Identity) Screen() *Screen { return i.screen }

// IsView reports whether the caller is an embedded view.
func (i Identity) IsView() bool { return i.actor.Type == fsm.ActorEmbed }

// Actor returns the caller as the audit trail names them.
func (i Identity) Actor() schema.Actor { return i.actor }

// AcceptsStale reports whether the caller accepts what this node knows by itself.
func (i Identity) AcceptsStale() bool { return i.stale }

// MarkJudged lets the handler propose a command. A handler calls it once it has checked the caller's rights by
// itself, or if applying the command will. Without it, or a check by the kernel, API.Propose panics.
func (i Identity) MarkJudged() { i.judged.Store(true) }

// In returns what the caller may use in an account, or nil. To somebody without rights, the account does
// not exist.
func (i Identity) In(account string) *people.Rights {
	if i.token != nil {
		return people.TokenRights(i.token, account, Now())
	}
	if i.narrowed != nil {
		return narrowedRights(i.narrowed, account)
	}
	at := slices.IndexFunc(i.rights, func(r *people.Rights) bool { return r.Account == account })
	if at < 0 {
		return nil
	}
	return i.rights[at]
}

// Is reports whether the caller is a member himself, and not a view that he has made for others.
func (i Identity) Is(member string) bool {
	return i.actor.ID == member && i.actor.Type != fsm.ActorEmbed
}

// By returns the caller as a command about people names him. Applying the command judges him.
func (i Identity) By(account string) people.By {
	i.MarkJudged()
	if r := i.In(account); r != nil && r.Within == "" {
		return people.By{ID: r.ID, Only: r.Only}
	} else if r != nil { // these commands know no part of an account, so an embedded view may do none of them
		return people.By{ID: r.ID, Only: []people.Permission{}}
	}
	return people.By{ID: i.actor.ID}
}

// hasNamed reports whether the caller's request has an id in its path, its query or its body.
func (i Identity) hasNamed(id string) bool {
	if bytes.Contains(i.body, []byte(strconv.Quote(id))) || id == i.target {
		return true
	}
	if i.sent != nil {
		for _, values := range i.sent.URL.Query() {
			if slices.Contains(values, id) {
				return true
			}
		}
	}
	return false
}

// Bound returns the only account that the caller reaches; empty: there are others.
func (i Identity) Bound() string {
	switch {
	case i.token != nil:
		return i.token.Account
	case len(i.rights) == 1:
		return i.rights[0].Account
	}
	return ""
}

// Accounts returns the accounts that the caller reaches, by id. It is not for a token of all accounts.
func (i Identity) Accounts() (all []string) {
	if i.token != nil {
		return []string{i.token.Account}
	}
	for _, r := range i.rights {
		all = append(all, r.Account)
	}
	sorting.Strings(all)
	return all
}

// Confined returns the refusal of a token that is for one job, which is not the control plane; else nil.
func (i Identity) Confined() error {
	switch {
	case i.token == nil:
	case i.token.Role == schema.RoleService:
		return errServiceToken
	case i.token.Role == schema.RoleBackup:
		return errBackupToken
	}
	return nil
}

// Operates reports whether the caller reaches the cluster's own routes.
func (i Identity) Operates(v *fsm.View) bool {
	return i.token != nil && i.token.Account == "" || i.operating(v) != nil
}

// operating returns the rights by which a signed-in person operates the cluster, or nil. Personal tokens and
// embedded views never do.
func (i Identity) operating(v *fsm.View) *people.Rights {
	if (i.session != nil || i.login != nil) && i.person != nil {
		if at := slices.IndexFunc(i.rights, people.Of(v).Operates); at >= 0 {
			return i.rights[at]
		}
	}
	return nil
}

// ActingIn returns a context in which a person proposes changes as the member of an account that he is.
// The guard does it where the path has the account.
func ActingIn(ctx context.Context, account string) context.Context {
	who := Caller(ctx)
	if who.token != nil {
		return ctx
	}
	if r := who.In(account); r != nil {
		who.actor.ID, who.actor.Basis = r.ID, r.Basis
	}
	who.hideNameFrom(account)
	return context.WithValue(ctx, identityKey{}, who)
}

// hideNameFrom keeps an operator's name out of the audit trail of an account of which they are no member.
func (i *Identity) hideNameFrom(account string) {
	if account != "" && i.In(account) == nil {
		i.actor.Name = "operator"
	}
}

// AsPerson returns a context in which p proposes changes about himself.
func AsPerson(ctx context.Context, p *people.Person) context.Context {
	ctx = AsActor(ctx, schema.Actor{Type: "member", ID: p.ID, Name: PersonName(p), IP: BrowserOf(ctx).IP()})
	who := Caller(ctx)
	who.person = p
	return context.WithValue(ctx, identityKey{}, who)
}

// AsActor returns a context in which an actor proposes changes that the handler has judged.
func AsActor(ctx context.Context, actor schema.Actor) context.Context {
	var judged atomic.Bool
	judged.Store(true)
	return context.WithValue(ctx, identityKey{}, Identity{actor: actor, judged: &judged})
}

// TokenPower orders the roles of access tokens. A token can make and revoke only tokens whose power is not
// greater than its own.
func TokenPower(r schema.Role) int {
	switch r {
	case schema.RoleRoot, schema.RoleBackup: // a backup holds everything
		return 2
	case schema.RoleAdmin:
		return 1
	}
	return 0
}

// KnowsToken reports whether the caller may learn a token's name in an account. The names of the cluster's
// tokens are not for tenants.
func (i Identity) KnowsToken(t *schema.Token, account string) bool {
	return t.Account == account || i.token != nil && i.Bound() == ""
}
