package server

import (
	"cmp"
	"context"
	"crypto/sha256"
	"time"

	"github.com/bursar-dev/bursar/enforcer/gateway/nodeapi"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	requests "github.com/bursar-dev/bursar/fsm/request"
)

// A gateway reports here that a client has cancelled a tool call, and asks here before it sends one that has waited.
const pathCancellation = "/v1/gateway/cancellation"

func (s *server) cancellation(r *request) *problem {
	var q nodeapi.CancellationQuery
	if p := r.readJSON(&q); p != nil {
		return p
	}
	if !r.covers([]byte(q.Account)) {
		return errNotCovered
	}
	if err := s.e.Ready(); err != nil {
		return s.problem(err, "")
	}
	var cancelled bool
	var report *requests.Cancellation
	s.e.View(func(v *fsm.View) { cancelled, report = cancellationState(v, &q, s.e.Wall(time.Now())) })
	if report != nil {
		if err := s.e.Propose(context.Background(), requests.Body(requests.Command{Cancel: report})); err != nil {
			return newProblem(codeUnavailable, err.Error())
		}
	}
	return r.sendJSON(map[string]bool{"cancelled": cancelled})
}

// cancellationState says whether a call is cancelled, and returns what is to be written to the log, or nil.
func cancellationState(v *fsm.View, q *nodeapi.CancellationQuery, now int64) (cancelled bool, report *requests.Cancellation) {
	key := access.Of(v).Key(q.Account, q.Key)
	if key == nil {
		return false, nil
	}
	digest := sha256.Sum256([]byte(key.ID + "\x00" + q.Call))
	c := &requests.Cancellation{Account: key.Account, Top: cmp.Or(key.Top, key.ID), Call: [16]byte(digest[:16])}
	if !q.Cancel {
		return requests.Of(v).CancelledSince(c, now-q.AgeMS), nil
	}
	mayBeWaiting := longestWait(v, key) > 0 && access.Of(v).Standing(key, now) == access.Active
	if !mayBeWaiting || !requests.Of(v).MayCancel(c, now) {
		return false, nil
	}
	return true, c
}
