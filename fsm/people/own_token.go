package people

import (
	"fmt"
	"slices"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/message"
)

// MakeToken gives a person a token of his own for programs.
type MakeToken struct {
	By    By     `msgpack:"b"` // the person's member in the account
	Epoch uint64 `msgpack:"e"`
	Token Token  `msgpack:"t"`
}

func (MakeToken) kind() kind { return kindMakeToken }

func (c MakeToken) plan(s *State, v fsm.ModuleView) (plan fsm.Plan, err *schema.Error) {
	x := c.Token
	p, err := s.owner(v, x.Person, c.Epoch)
	if err != nil {
		return plan, err
	}
	rights := s.rights(v, x.Account, c.By)
	var f schema.Faults
	f.Name("name", "token's name", x.Name)
	if x.ExpiresAt != 0 && x.ExpiresAt <= v.Now() {
		f.Add("expires_at", "The expiry date is in the past. Choose a later date, or no expiry.")
	}
	if len(x.Permissions) == 0 {
		f.Add("permissions", "A token needs at least one permission. Choose what it can do.")
	}
	for i, permission := range x.Permissions {
		if !permission.ExistsAt(v.Version()) {
			f.Add(fmt.Sprintf("permissions[%d]", i), "There is no permission %q. Choose an existing one for the token.", permission)
		}
	}
	if err := f.Err(); err != nil {
		return plan, err
	}
	for _, permission := range x.Permissions {
		if len(s.Places(v, rights, permission)) == 0 {
			return plan, forbidden("A token cannot do more than you can, and you have no permission to %[3]s in %[1]s. Remove that permission from the token.", message.Account(x.Account), permission, permission.Words())
		}
	}
	here := slices.DeleteFunc(s.Tokens(x.Person, v.Now()), func(o *Token) bool { return o.Account != x.Account })
	if len(here) >= MaxTokens {
		return plan, conflict("You have %d personal tokens for %s, which is the limit. Delete one first.", MaxTokens, message.Account(x.Account))
	}
	if x.Digest == [32]byte{} || s.tokens[x.Digest] != nil {
		return plan, conflict("Bursar could not generate a valid secret for the token. Create the token again.")
	}
	x.Epoch, x.CreatedAt = p.Epoch, v.Now()
	x.Permissions = slices.Compact(slices.Sorted(slices.Values(x.Permissions)))
	plan.Do = func(t *fsm.Txn) {
		for _, old := range s.Tokens(x.Person, 0) { // as of time 0, none has expired
			if old.ExpiresAt != 0 && old.ExpiresAt <= x.CreatedAt {
				s.end(t, x.Person, old.Digest)
			}
		}
		s.keepToken(&x)
		t.Put(rowToken+string(x.Digest[:]), x)
		t.Audit("token.create", x.Account, x.ID, nil, x.document())
	}
	return plan, nil
}

// DropToken ends a person's own token.
type DropToken struct {
	Person string `msgpack:"p"`
	ID     string `msgpack:"i"`
	In     string `msgpack:"n,omitempty"` // as in Reaches
}

func (DropToken) kind() kind { return kindDropToken }

func (c DropToken) plan(s *State, v fsm.ModuleView) (plan fsm.Plan, err *schema.Error) {
	all := s.Tokens(c.Person, v.Now())
	at := slices.IndexFunc(all, func(x *Token) bool { return x.ID == c.ID && Reaches(c.In, x.Factors) })
	if at < 0 {
		return plan, notFound("You have no personal token %q.", c.ID)
	}
	plan.Do = func(t *fsm.Txn) {
		s.end(t, c.Person, all[at].Digest)
		t.Audit("token.delete", all[at].Account, c.ID, all[at].document(), nil)
	}
	return plan, nil
}

type tokenDocument struct {
	ID          string       `json:"id"`
	Name        string       `json:"name"`
	Person      string       `json:"person"`
	Permissions []Permission `json:"permissions"`
}

func (x *Token) document() any { return tokenDocument{x.ID, x.Name, x.Person, x.Permissions} }
