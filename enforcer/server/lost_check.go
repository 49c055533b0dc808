package server

import (
	"context"
	"fmt"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer"
	"github.com/bursar-dev/bursar/enforcer/checkid"
)

var (
	checkIDShape = fmt.Sprintf("%s followed by %d to %d letters, digits, hyphens or underscores",
		checkid.Prefix, checkid.MinBytes-len(checkid.Prefix), checkid.MaxBytes-len(checkid.Prefix))
	checkIDForm      = "The header " + client.HeaderCheck + " must be " + checkIDShape + "."
	errCheckID       = invalidFraming(client.HeaderCheck, checkIDForm)
	errCheckReleased = newProblem(enforcer.CodeReservationExpired, "This check ID cannot be used again, because its reservation was already released. Retry with a new ID in the header "+client.HeaderCheck+".")
)

// checkKey returns the key of a check's id for the request's token, which has been authenticated.
func (r *request) checkKey(id []byte) (checkid.Key, bool) {
	return checkid.KeyOf(r.ctx.Request.Header.Peek(fasthttp.HeaderAuthorization)[len(bearer):], id)
}

// decideCheck is decide for a call of r, whose reservation can be released by an id: its own, or else the one that r may have.
func (s *server) decideCheck(r *request, c *enforcer.Call, id []byte, at time.Time) error {
	if c.ReserveTTL != 0 && id == nil {
		id = r.ctx.Request.Header.Peek(client.HeaderCheck)
	}
	if c.ReserveTTL == 0 || len(id) == 0 {
		return s.decide(c, &r.decision, at)
	}
	key, ok := r.checkKey(id)
	if !ok {
		return errCheckID
	}
	if s.e.CheckReleased(key) {
		return errCheckReleased
	}
	err := s.decide(c, &r.decision, at)
	if err == nil && !s.e.RememberCheck(key, &r.decision) {
		return errCheckReleased
	}
	return err
}

// releaseCheck answers a release whose id is that of a check.
func (s *server) releaseCheck(r *request, key checkid.Key) *problem {
	reply := s.e.ReleaseCheck(context.Background(), &enforcer.ReleaseCheckRequest{Key: key, Account: r.account})
	r.answer.released(reply.Released)
	if reply.Pending {
		r.send(fasthttp.StatusAccepted)
	} else {
		r.send(fasthttp.StatusOK)
	}
	return nil
}
