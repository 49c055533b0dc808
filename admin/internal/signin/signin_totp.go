package signin

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/base32"
	"encoding/hex"
	"errors"
	"net/http"
	"strings"
	"time"

	"github.com/pquerna/otp"
	"github.com/pquerna/otp/hotp"
	"github.com/pquerna/otp/totp"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cluster/guess"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/internal/vault"
)

func (h *Handlers) totpRoutes() {
	const path = "/v1/me/totp"
	api.Handle(h.API, api.Route{Method: http.MethodPost, Path: path, ID: "offer-totp", Tag: "signing in",
		Summary: "Begin 2FA setup: get a secret for an authenticator app; codes are required once the first is confirmed, and an earlier app works until then", Reach: api.OfAny, Needs: api.AnyMember}, h.offerTOTP)
	api.Handle(h.API, api.Route{Method: http.MethodPost, Path: path + "/confirm", ID: "confirm-totp", Tag: "signing in",
		Summary: "Enable 2FA with the first code; the recovery codes are returned only once", Reach: api.OfAny, Needs: api.AnyMember}, h.confirmTOTP)
	api.Handle(h.API, api.Route{Method: http.MethodDelete, Path: path, ID: "delete-totp", Tag: "signing in",
		Summary: "Disable 2FA, with a code or a recovery code, or within five minutes of a sign-in with a second factor; refused if an account requires 2FA and no passkey remains", Reach: api.OfAny, Needs: api.AnyMember}, h.deleteTOTP)
}

// Of one-time codes and their replacements.
const (
	totpPeriod    = 30 // seconds
	totpSkew      = 1  // steps that a clock may be off, either way
	recoveryCodes = 10
	recoveryBytes = 15 // of entropy in each
)

// totpField is where a person's seed is sealed for.
func totpField(person string) string { return "person/" + person + "/totp" }

func (h *Handlers) offerTOTP(ctx context.Context, _ *api.Nothing) (*api.Response[client.TOTP], error) {
	_, p, err := h.changingSignIn(ctx)
	if err != nil {
		return nil, err
	}
	key, err := totp.Generate(totp.GenerateOpts{Issuer: "Bursar", AccountName: p.Email, Period: totpPeriod})
	if err != nil {
		return nil, err
	}
	sealed, err := h.Seal(api.AsPerson(ctx, p), key.Secret(), "", totpField(p.ID))
	if err == nil {
		err = h.Propose(api.AsPerson(ctx, p), people.Body(people.OfferTOTP{Person: p.ID, Epoch: p.Epoch, Sealed: sealed}))
	}
	if err != nil {
		return nil, err
	}
	return &api.Response[client.TOTP]{Index: h.Applied(), Body: client.TOTP{Secret: key.Secret(), URI: key.URL()}}, nil
}

type codeInput struct{ Body client.OneTimeCode }

func (h *Handlers) confirmTOTP(ctx context.Context, in *codeInput) (*api.Response[client.RecoveryCodes], error) {
	session, p, err := h.changingSignIn(ctx)
	if err != nil {
		return nil, err
	}
	seed, isOffered := p.OfferedSeed()
	if !isOffered {
		return nil, api.Conflict("There is no 2FA setup to confirm. Start the setup again.")
	}
	step, err := h.stepOf(p, seed, in.Body.Code)
	if err != nil {
		return nil, err
	}
	if step == 0 {
		return nil, api.InvalidField("code", "The code is wrong. Enter the one that your authenticator app shows now, and check your device's clock.")
	}
	confirm := people.ConfirmTOTP{Person: p.ID, Epoch: p.Epoch, Sealed: seed, Step: step, Session: session.Digest}
	out := client.RecoveryCodes{}
	for range recoveryCodes {
		code, digest := newRecoveryCode()
		out.RecoveryCodes, confirm.Recovery = append(out.RecoveryCodes, code), append(confirm.Recovery, digest)
	}
	if err := h.Propose(api.AsPerson(ctx, p), people.Body(confirm)); err != nil {
		return nil, err
	}
	if p.HasApp() {
		h.mailChange(ctx, p, "The authenticator app was replaced for your Bursar sign-in")
	} else {
		h.mailChange(ctx, p, "2FA was turned on for your Bursar sign-in")
	}
	return &api.Response[client.RecoveryCodes]{Index: h.Applied(), Body: out}, nil
}

// deleteTOTP takes a code in any session. Without one it is a change like any other, as for somebody who has lost the app
// and has a passkey.
func (h *Handlers) deleteTOTP(ctx context.Context, in *codeInput) (*api.Done, error) {
	_, p, err := ownSession(ctx)
	if err != nil {
		return nil, err
	}
	if p.TOTP == nil {
		return nil, api.NotFound("2FA is already off.")
	}
	drop := people.DropTOTP{Proof: people.Proof{Person: p.ID, Epoch: p.Epoch}}
	if in.Body.Code != "" && p.HasApp() {
		err = h.guessCode(ctx, p, in.Body.Code, &drop.Proof)
	}
	if err == nil {
		_, _, err = h.changingSignIn(ctx, drop.Proof.Factors...)
	}
	if err == nil {
		err = h.Propose(api.AsPerson(ctx, p), people.Body(drop))
	}
	if err != nil {
		return nil, refusedProof(err)
	}
	if p.HasApp() {
		h.mailChange(ctx, p, "The authenticator app was removed from your Bursar sign-in")
	}
	return &api.Done{Index: h.Applied()}, nil
}

// guessCode is proveCode for somebody who is signed in. Guesses are counted for his session. They are
// counted apart from those at the password, because a right guess forgives the wrong ones before it.
func (h *Handlers) guessCode(ctx context.Context, p *people.Person, code string, proof *people.Proof) error {
	session := api.Caller(ctx).Session()
	key := guess.KeyOf("code", hex.EncodeToString(session.Digest[:]))
	if err := h.takeGuess(ctx, key); err != nil {
		return err
	}
	err := h.proveCode(p, code, proof)
	if err == nil {
		h.report(ctx, key, guess.Right)
		return nil
	}
	h.report(ctx, key, guess.Wrong)
	h.failed(p.ID, api.BrowserOf(ctx).IP())
	return err
}

var errAppDiscarded = api.Conflict("Codes from your authenticator app no longer work, because Bursar was restored from a backup. Use a recovery code, or ask an operator to reset your sign-in.")

// proveCode adds to a proof what a code shows, if the person has turned codes on.
func (h *Handlers) proveCode(p *people.Person, code string, proof *people.Proof) error {
	if !p.HasApp() {
		return nil
	}
	if code = strings.TrimSpace(code); code == "" {
		return errSecondFactor
	}
	step, err := h.stepOf(p, p.TOTP.Sealed, code)
	switch {
	case errors.Is(err, vault.ErrDiscarded) && len(strings.ReplaceAll(code, " ", "")) == otp.DigitsSix.Length():
		return errAppDiscarded
	case errors.Is(err, vault.ErrDiscarded): // recovery codes are digests, and need no key
	case err != nil:
		return err
	case step != 0:
		proof.Step, proof.Factors = step, append(proof.Factors, people.FactorTOTP)
		return nil
	}
	digest := recoveryDigest(code)
	for _, left := range p.Recovery {
		if subtle.ConstantTimeCompare(left[:], digest[:]) == 1 {
			proof.Recovery, proof.Factors = digest, append(proof.Factors, people.FactorRecovery)
			return nil
		}
	}
	return errBadCredentials
}

// stepOf returns the time step whose code it is, or 0. The library would not say which step matched, and so
// would take a code twice; the state machine takes each step once.
func (h *Handlers) stepOf(p *people.Person, sealed []byte, code string) (step int64, err error) {
	secret, err := h.Vault().Open(sealed, "", totpField(p.ID))
	if err != nil {
		return 0, err
	}
	code = strings.ReplaceAll(strings.TrimSpace(code), " ", "")
	present := time.Now().Unix() / totpPeriod
	for at := present - totpSkew; at <= present+totpSkew; at++ {
		want, err := hotp.GenerateCodeCustom(secret, uint64(at), hotp.ValidateOpts{Digits: otp.DigitsSix, Algorithm: otp.AlgorithmSHA1})
		if err != nil {
			return 0, err
		}
		if subtle.ConstantTimeCompare([]byte(want), []byte(code)) == 1 {
			step = at
		}
	}
	return step, nil
}

// newRecoveryCode makes a code to write down: 24 letters and digits in groups of four.
func newRecoveryCode() (code string, digest [32]byte) {
	var b [recoveryBytes]byte
	rand.Read(b[:]) // never fails: crypto/rand aborts the process instead
	text := strings.ToLower(base32.StdEncoding.EncodeToString(b[:]))
	code = text[:4]
	for at := 4; at < len(text); at += 4 {
		code += "-" + text[at:at+4]
	}
	return code, recoveryDigest(code)
}

// recoveryDigest returns the digest of a code, however it was typed.
func recoveryDigest(code string) [32]byte {
	return sha256.Sum256([]byte(strings.ToLower(strings.NewReplacer("-", "", " ", "").Replace(code))))
}
