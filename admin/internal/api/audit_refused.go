package api

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/bursar-dev/bursar/cluster"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// Refused writes are on the audit trail, too. A refused caller could fill the log with them, so equal
// ones are counted, a node writes few entries, and only so many wait to be written.
const (
	refusedPause     = time.Second      // between two entries of a node, in the long run
	maxRefusedAtOnce = 20               // entries without a pause
	maxRefused       = 64               // that wait, by what they have in common
	refusedWait      = 10 * time.Second // for the cluster to take one
)

// denials writes refused writes to the audit trail.
type denials struct {
	node    string
	propose func(ctx context.Context, actor schema.Actor, body fsm.Body) (uint64, error)
	log     *slog.Logger

	mu      sync.Mutex
	waiting []*denial
	writing bool      // a goroutine writes what waits
	full    time.Time // when there may be maxRefusedAtOnce entries again
}

// denial is one or more equal refusals.
type denial struct {
	actor   schema.Actor
	note    fsm.Note
	written chan struct{} // closed once it is on the trail, or given up
}

func (x *denial) equals(y *denial) bool {
	n, m := &x.note, &y.note
	return x.actor == y.actor && n.Account == m.Account && n.Action == m.Action && n.Target == m.Target && n.Reason == m.Reason
}

// add counts a refusal. The channel is closed when its entry has been written. It is nil if others
// have to be written before, which may take long.
func (s *denials) add(actor schema.Actor, note fsm.Note) <-chan struct{} {
	actor.Basis = 0 // he was refused, whatever has become of him since
	note.Count, note.Reason = 1, cut(WithoutSecrets(note.Reason), schema.MaxRefusalBytes)
	note.Target = cut(WithoutSecrets(note.Target), schema.MaxIDBytes)
	x := &denial{actor, note, make(chan struct{})}
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.waiting) >= maxRefused-1 && !slices.ContainsFunc(s.waiting, x.equals) {
		// Too many different ones: the rest is only counted.
		x.actor, x.note = schema.Actor{Type: fsm.ActorNode, ID: s.node, Name: s.node}, fsm.Note{Action: "write.refuse", Reason: "too many to list", Count: 1}
	}
	if i := slices.IndexFunc(s.waiting, x.equals); i >= 0 {
		s.waiting[i].note.Count++
		return nil
	}
	s.waiting = append(s.waiting, x)
	if !s.writing {
		s.writing = true
		go s.write()
	}
	if len(s.waiting) > 1 || s.pause() > 0 {
		return nil
	}
	return x.written
}

// pause returns how long the next entry has to wait.
func (s *denials) pause() time.Duration {
	return time.Until(s.full.Add(-(maxRefusedAtOnce - 1) * refusedPause))
}

// write writes what waits, and ends when nothing does.
func (s *denials) write() {
	for {
		s.mu.Lock()
		if len(s.waiting) == 0 {
			s.writing = false
			s.mu.Unlock()
			return
		}
		if wait := s.pause(); wait > 0 {
			s.mu.Unlock()
			time.Sleep(wait)
			continue
		}
		x := s.waiting[0]
		s.waiting = s.waiting[1:]
		s.full = later(s.full, time.Now()).Add(refusedPause)
		s.mu.Unlock()

		ctx, cancel := context.WithTimeout(context.Background(), refusedWait)
		_, err := s.propose(ctx, x.actor, x.note)
		cancel()
		close(x.written)
		if err != nil {
			s.log.Warn("a refused write is not on the audit trail", "action", x.note.Action, "reason", x.note.Reason, "count", x.note.Count, "err", err)
		}
		if errors.Is(err, cluster.ErrStopped) {
			s.mu.Lock()
			s.waiting, s.writing = nil, false
			s.mu.Unlock()
			return
		}
	}
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

// cut shortens a text to a number of bytes, without half a character at its end.
func cut(s string, bytes int) string {
	if len(s) <= bytes {
		return s
	}
	return strings.ToValidUTF8(s[:bytes], "")
}

// refused records a refusal: that of a write on the audit trail, and that of a read in the log.
func (a *API) refused(ctx context.Context, rt *Route, who Identity, p *Problem) {
	if rt.Writes() {
		a.refusedWrite(ctx, rt, who, p)
		return
	}
	isOthersAccount := p.Status == http.StatusNotFound && who.account != "" && who.In(who.account) == nil
	isRefused := p.Status == http.StatusForbidden || isOthersAccount
	if isRefused && who.actor.ID != "" {
		a.refusedReads.Log(a.log, "a read was refused", who.actor.ID, "operation", rt.ID)
	}
}

// refusedWrite puts a write on the audit trail that its caller may not make, or that the state forbids.
// It waits for the entry, so that a caller who has the refusal finds it on the trail, unless there are
// too many of them.
func (a *API) refusedWrite(ctx context.Context, rt *Route, who Identity, p *Problem) {
	isRefused := p.Status == http.StatusForbidden || p.Status == http.StatusConflict || p.Status == http.StatusNotFound
	if !isRefused || a.origin != nil || rt.Forwards || who.actor.ID == "" {
		return
	}
	if IsStale(p) { // the edit retries
		return
	}
	account, target := who.account, cmp.Or(who.target, who.account)
	if who.In(account) == nil {
		// It is on the trail of the caller's account. The other one must not learn of him.
		account, target = who.Bound(), who.account
	} else if p.Status == http.StatusNotFound {
		return // a slip, and nobody was kept from anything
	}
	written := a.denied.add(who.actor, fsm.Note{
		Account: account, Action: AuditAction(rt.ID), Target: target,
		Reason: p.Code + ": " + p.Detail,
	})
	if written == nil {
		return
	}
	select {
	case <-written:
	case <-ctx.Done():
	case <-time.After(refusedPause):
	}
}

// SenderOf returns the address and the program that a request came from.
func SenderOf(r *http.Request) (ip, agent string) {
	ip, _, err := net.SplitHostPort(r.RemoteAddr)
	if err != nil {
		ip = r.RemoteAddr
	}
	return ip, cut(r.UserAgent(), schema.MaxAgentBytes)
}
