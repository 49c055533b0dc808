package trusted

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"strings"

	"github.com/oklog/ulid/v2"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/gateway/nodeapi"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/fsm/trust"
	"github.com/bursar-dev/bursar/internal/jwt"
)

var keyCodes = map[access.Status]client.Code{access.Revoked: client.CodeKeyRevoked, access.Expired: client.CodeKeyExpired, access.Disabled: client.CodeKeyDisabled}

// target returns as whom a token acts that matches a trust.
func (v *Verifier) target(ctx context.Context, x *trust.Trust, claims jwt.Claims) (id *nodeapi.TokenIdentity, err error) {
	id = &nodeapi.TokenIdentity{Code: client.CodeOK, Account: x.Account, Key: x.Key, Trust: x.ID}
	id.ExpiresAt, _ = claims.Time("exp")
	if id.Subjects, err = subjectsOf(x, claims); err != nil {
		return nil, err
	}
	if x.MemberClaim != "" {
		if id.Key, err = v.memberKey(ctx, x, claims); err != nil {
			return nil, err
		}
	}
	status := access.Revoked
	v.c.Machine.View(func(w *fsm.View) {
		if k := access.Of(w).Key(x.Account, id.Key); k != nil {
			status, id.Owner = k.Status(v.c.Now().UnixMilli()), strings.ToLower(people.Of(w).Email(x.Account, k.Member))
		}
	})
	if status != access.Active {
		r := refuse(fmt.Sprintf("the key that the token acts as is %s", status), x).about(claims, "")
		r.code, r.key = keyCodes[status], id.Key
		return nil, r
	}
	return id, nil
}

// subjectsOf returns the subjects that a trust takes from a token. A value that the ledger cannot take is
// replaced by its digest.
func subjectsOf(x *trust.Trust, claims jwt.Claims) (subjects client.Subjects, err error) {
	for _, s := range x.Subjects {
		value := claims.Text(s.Value)
		if value == "" { // the call would escape the subject's budget
			return nil, missing(x, claims, s.Value)
		}
		if schema.CheckSubjectValue([]byte(value)) != nil {
			sum := sha256.Sum256([]byte(value))
			value = "sha256:" + hex.EncodeToString(sum[:16])
		}
		if subjects == nil {
			subjects = client.Subjects{}
		}
		subjects[s.Name] = value
	}
	return subjects, nil
}

// memberKey returns the sign-in key of the member whom a token names, and makes it if there is none.
func (v *Verifier) memberKey(ctx context.Context, x *trust.Trust, claims jwt.Claims) (string, error) {
	var member, entity string
	var key *access.Key
	var revokedAt int64
	var err error
	issued, dated := claims.Time("iat")
	read := func(w *fsm.View) {
		if member, entity, err = placeOf(w, x, claims); err == nil {
			// Revoking the key ends the tokens that exist. Disabling it keeps the member out.
			key = cmp.Or(access.Of(w).RevokedSince(x.Account, member, issued.UnixMilli()), access.Of(w).SignInKey(x.Account, member, entity))
			revokedAt = people.Of(w).Member(x.Account, member).KeysRevokedAt
			if key != nil {
				revokedAt = max(revokedAt, key.TokensRevokedAt)
			}
		}
	}
	if v.c.Machine.View(read); err != nil {
		return "", err
	}
	if revokedAt != 0 && issued.UnixMilli() <= revokedAt {
		return "", refuse("it may have been issued before the member's keys were revoked. Get a new token that includes an issue time (iat)", x).about(claims, "")
	}
	if key != nil && key.RevokedAt != 0 && !dated {
		return "", refuse("it has no issue time (iat), so it may have been issued before the member's sign-in key was revoked. Get a new token that includes the claim iat", x).about(claims, "")
	}
	if key != nil {
		return key.ID, nil
	}
	var digest [32]byte
	var seed access.Seed
	rand.Read(digest[:]) // never fails
	rand.Read(seed[:])
	command := access.NewSignInKey(x.Account, member, entity, access.IDPrefix+ulid.Make().String(), digest, seed)
	command.Key.ByTrust = true
	if err := v.c.Propose(ctx, schema.Actor{Type: "member", ID: member, Name: "trust " + x.ID}, access.Body(command)); err != nil {
		return "", fmt.Errorf("making the member's sign-in key: %w", err)
	}
	if v.c.Machine.View(read); err != nil {
		return "", err
	}
	if key == nil {
		return "", fmt.Errorf("the roles of member %s have just changed", member)
	}
	return key.ID, nil
}

// placeOf returns the member whom a token names, and the entity at which they spend.
func placeOf(w *fsm.View, x *trust.Trust, claims jwt.Claims) (member, entity string, err error) {
	s, name := people.Of(w), claims.Text(x.MemberClaim)
	if name == "" {
		return "", "", missing(x, claims, x.MemberClaim)
	}
	m := s.MemberByIdentity(x.Account, x.Issuer, claims.Text("sub")) // as in SSO: an email can change hands
	if m == nil {
		if x.MemberClaim == "email" && claims.Text("email_verified") == "false" {
			return "", "", refuse("its email address is not verified. Verify the address with your identity provider, then get a new token", x).about(claims, "")
		}
		var isFormer bool
		m, isFormer = s.Identify(x.Account, name)
		if isFormer {
			refusal := refuse("it has an email address that the member no longer uses in Bursar. Get a token with the member's current address", x)
			return "", "", refusal.about(claims, "its claim %s is %.200q, which is a member's former address; use the member's current address", x.MemberClaim, name)
		}
	}
	if m == nil {
		return "", "", refuse("it does not match any member of the account. Ask an admin to check your membership", x).about(claims, "its claim %s is %.200q, which is no member's email", x.MemberClaim, name)
	}
	rights := s.VouchedRights(w, m)
	if rights == nil {
		state := map[bool]string{false: "is " + string(m.Status), true: "was removed"}[m.Removed]
		r := refuse("its owner "+state, x).about(claims, "member %s %s", s.Email(x.Account, m.ID), state)
		r.code = client.CodeKeyDisabled
		return "", "", r
	}
	if x.Entity != "" {
		return m.ID, x.Entity, nil
	}
	places := access.Of(w).SpendingPlaces(w, rights)
	if len(places) == 0 {
		return "", "", refuse("it belongs to a member who is not allowed to make AI calls. Ask an admin for a role that allows them", x).about(claims, "member %s has no role that allows personal keys; give them one, or choose a team for the trust", s.Email(x.Account, m.ID))
	}
	return m.ID, places[0], nil
}
