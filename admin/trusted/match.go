package trusted

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/trust"
	"github.com/bursar-dev/bursar/internal/jwt"
	"github.com/bursar-dev/bursar/internal/modelname"
)

// clockSkew is how far an issuer's clock may be ahead. Expiry has no such allowance.
const clockSkew = time.Minute

// noMatch is all that a bearer learns of trusts that their token does not match.
const noMatch = "no trust matches its issuer, audience and claims; if the issuer is trusted, an admin can find the cause under Refusals"

// candidates returns the trusts of a token's issuer and audiences, by account and id.
func (v *Verifier) candidates(claims jwt.Claims, within string) (found []*trust.Trust, err error) {
	var all, others []*trust.Trust
	issuer, _ := claims["iss"].(string)
	v.c.Machine.View(func(w *fsm.View) { all = trust.Of(w).OfIssuer(issuer) })
	audiences := map[string]bool{}
	for _, a := range claims.Texts("aud") {
		audiences[a] = true
	}
	if _, has := claims["aud"]; !has { // Cognito's access tokens name only the client that they were issued to
		audiences[claims.Text("client_id")] = true
	}
	for _, x := range all {
		switch {
		case within != "" && x.Account != within:
		case audiences[x.Audience]:
			found = append(found, x)
		default:
			others = append(others, x)
		}
	}
	if len(found) > 0 {
		return found, nil
	}
	r := refuse(noMatch, others...)
	r.detail = "it is from the trust's issuer, but for another audience" // which is not named, because the token may be another tenant's
	return nil, r
}

// match returns the first trust that verifies a token and whose claims it has.
func (v *Verifier) match(ctx context.Context, token *jwt.Token, trusts []*trust.Trust) (*trust.Trust, error) {
	signed, err := v.verifying(ctx, token, trusts)
	if err != nil {
		return nil, err
	}
	// Whatever their claims say: otherwise an account could take calls that another refuses, with their
	// prompts, by trusting a second audience of its tokens.
	if len(accountsOf(signed)) > 1 {
		return nil, refuse("its audiences (aud) are trusted by more than one account. Request a token with only one audience", signed...)
	}
	claims := token.Claims
	if r := v.checkTimes(claims); r != nil {
		r.trusts = signed
		return nil, r
	}
	matching := slices.DeleteFunc(slices.Clone(signed), func(x *trust.Trust) bool { return mismatch(x, claims) != nil })
	if at := slices.IndexFunc(matching, (*trust.Trust).AcceptsTokens); at >= 0 {
		return matching[at], nil
	}
	if len(matching) > 0 {
		return nil, refuse(noMatch, matching[0]).about(claims, "the trust is unsafe, because anybody can get a token with its claims; add a claim that only your own tokens have")
	}
	c := mismatch(signed[0], claims)
	if unverifiedEmail(signed[0], c, claims) {
		return nil, refuse("its email address is not verified. Verify the address with your identity provider, then get a new token", signed[0]).about(claims, "")
	}
	return nil, refuse(noMatch, signed[0]).about(claims, "its claim %s is %.200q, which does not match %q", c.Name, claims.Texts(c.Name), c.Value)
}

// verifying returns the trusts whose keys verify a token, or else the refusal.
func (v *Verifier) verifying(ctx context.Context, token *jwt.Token, trusts []*trust.Trust) (signed []*trust.Trust, err error) {
	results := map[[2]string]error{} // trusts that share their keys are asked once
	for _, x := range trusts {
		keys := [2]string{x.Account, string(x.JWKS)}
		wrong, asked := results[keys]
		if !asked {
			wrong = v.verify(ctx, x, token)
			results[keys] = wrong
		}
		if wrong == nil {
			signed = append(signed, x)
		} else if err == nil {
			err = wrong
		}
	}
	if len(signed) > 0 {
		return signed, nil
	}
	r := refuse("its signature cannot be verified. Ask an admin to look up the cause under Refusals", trusts[0])
	r.detail, r.unknownKey = err.Error(), errors.Is(err, jwt.ErrUnknownKey) || errors.Is(err, errFetchedOften)
	for _, undecided := range []error{errNoKeys, errFetchedOften} { // the token may be right
		if errors.Is(err, undecided) {
			v.list(r)
			return nil, undecided
		}
	}
	return nil, r
}

func (v *Verifier) checkTimes(claims jwt.Claims) *refusal {
	now := v.c.Now()
	expires, ok := claims.Time("exp")
	if !ok {
		return refuse("it has no expiry time. Get a token that includes the claim exp").about(claims, "")
	}
	if !now.Before(expires) {
		r := refuse("it has expired").about(claims, "it expired at %s", expires.Format(time.RFC3339))
		r.code = client.CodeKeyExpired
		return r
	}
	if from, ok := claims.Time("nbf"); ok && from.After(now.Add(clockSkew)) {
		return refuse("its start time (nbf) is in the future. Retry later, or check the clock of the server that issued the token").about(claims, "it is not valid before %s", from.Format(time.RFC3339))
	}
	return nil
}

// mismatch returns the first condition of a trust that the claims do not meet, or nil.
func mismatch(x *trust.Trust, claims jwt.Claims) *trust.Pair {
	for i, c := range x.Claims {
		matches := slices.ContainsFunc(claims.Texts(c.Name), func(value string) bool { return modelname.MatchCase(c.Value, value) })
		if !matches || unverifiedEmail(x, &c, claims) {
			return &x.Claims[i]
		}
	}
	return nil
}

// unverifiedEmail reports whether a condition is about an email that may be another's. At a public issuer, anybody
// can give any address until it is verified.
func unverifiedEmail(x *trust.Trust, c *trust.Pair, claims jwt.Claims) bool {
	return c.Name == "email" && x.HasPublicIssuer() && claims.Text("email_verified") == "false"
}

// missing refuses a token that lacks a claim.
func missing(x *trust.Trust, claims jwt.Claims, claim string) *refusal {
	return refuse(fmt.Sprintf("it lacks the claim %s", claim), x).about(claims, "")
}
