package fsm

import (
	"cmp"
	"slices"

	"github.com/bursar-dev/bursar/fsm/replay"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/message"
)

// TokensOf returns the tokens that end with a member's access, by id. An empty member stands for all of the account.
func (v *View) TokensOf(account, member string) []*schema.Token { return v.s.tokensOf(account, member) }

func (s *state) tokensOf(account, member string) (made []*schema.Token) {
	for _, k := range s.tokenIDs {
		if k.EndsWithMaker() && k.Account == account && k.Member == cmp.Or(member, k.Member) {
			made = append(made, k)
		}
	}
	slices.SortFunc(made, func(a, b *schema.Token) int { return cmp.Compare(a.ID, b.ID) })
	return made
}

// DeleteTokensOf deletes the tokens that end with a member's access.
func (x *Txn) DeleteTokensOf(account, member string) {
	for _, k := range x.t.s.tokensOf(account, member) {
		x.t.deleteToken(k)
	}
}

// Needs implements Versioned. An earlier release would give a narrowed token all that its role allows.
func (c PutToken) Needs() schema.Version {
	if c.Token.IsNarrowed() {
		return schema.Version14
	}
	return 0
}

// isByBackend reports whether the entry's author is a backend token.
func (t *txn) isByBackend() bool {
	k := t.s.tokenIDs[t.cmd.Actor.ID]
	return k != nil && k.Role == schema.RoleBackend
}

func (t *txn) applyPutToken(c PutToken) *schema.Error {
	k := c.Token
	if err := t.checkToken(&k); err != nil {
		return err
	}
	if old := t.s.tokenIDs[k.ID]; old != nil {
		if old.Digest == k.Digest {
			return nil
		}
		return schema.Conflict("Another access token already has the ID %q. Retry to get a new ID.", k.ID)
	}
	if t.s.tokens[k.Digest] != nil {
		return schema.Conflict("Another access token has the same secret. Generate a new secret.")
	}
	k.CreatedAt = t.s.now
	t.s.tokens[k.Digest], t.s.tokenIDs[k.ID] = &k, &k
	t.put(schema.TokenKey(k.ID), &k)
	t.changes.c.Tokens = true
	t.audit(schema.ActionTokenCreate, k.Account, k.ID, nil, k.Document())
	return nil
}

func (t *txn) checkToken(k *schema.Token) *schema.Error {
	var f schema.Faults
	f.ID("id", "access token's ID", k.ID)
	f.Name("name", "access token's name", k.Name)
	switch {
	case k.Role == schema.RoleRoot, k.Role == schema.RoleAdmin, k.Role == schema.RoleAuditor, k.Role == schema.RoleService:
	case k.Role == schema.RoleBackend:
		if k.Account == "" {
			f.Add("account", "A backend token manages the customers of one account. Name that account.")
		}
	case k.Role == schema.RoleBackup && !t.old(replay.NoBackupRole):
		if k.Account != "" {
			f.Add("account", "A backup token copies all accounts, so it cannot be limited to one. Leave the account out.")
		}
	default:
		f.Add("role", "An access token cannot have the role %q. Choose root, admin, auditor, service, backend or backup.", k.Role)
	}
	if k.Account != "" && t.s.liveAccount(k.Account) == nil {
		f.Add("account", "There is no account %q. Create it first, or leave the account out for a token that covers all accounts.", k.Account)
	}
	if k.Digest == [32]byte{} {
		f.Add("digest", "The access token was not created, because Bursar did not generate a secret for it. This is an internal error, not a problem with what you entered.")
	}
	if k.ExpiresAt != 0 && k.ExpiresAt <= t.s.now && t.s.tokenIDs[k.ID] == nil {
		f.Add("expires_at", "The expiry date is in the past. Choose a later one, or none for a token that never expires.")
	}
	return f.Err()
}

func (t *txn) applyDeleteToken(c DeleteToken) *schema.Error {
	k := t.s.tokenIDs[c.ID]
	if k == nil {
		return schema.NotFound("There is no access token with the ID %q.", c.ID)
	}
	if k.IsClusterRoot(t.s.now) && t.masters() == 1 {
		return schema.Conflict("%s is the cluster's last root token, and without it nobody could administer the cluster. Create another root token first.", message.Token(c.ID))
	}
	t.deleteToken(k)
	return nil
}

func (t *txn) deleteToken(k *schema.Token) {
	delete(t.s.tokens, k.Digest)
	delete(t.s.tokenIDs, k.ID)
	t.del(schema.TokenKey(k.ID))
	t.changes.c.Tokens = true
	t.audit(schema.ActionTokenDelete, k.Account, k.ID, k.Document(), nil)
}

func (t *txn) masters() int {
	n := 0
	for _, k := range t.s.tokenIDs {
		if k.IsClusterRoot(t.s.now) {
			n++
		}
	}
	return n
}
