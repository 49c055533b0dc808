package clients

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
)

type goDriver struct {
	client   *client.Client
	recorder *client.Recorder
	log      e2e.LockedBuffer
	logged   int // bytes of log that results have had

	mu     sync.Mutex
	result result
}

var errProvider = errors.New("failed")

func (g *goDriver) do(s step) (result, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()
	g.result = result{Outcomes: map[string]int{}}
	var workers sync.WaitGroup
	var begun atomic.Int64
	for range max(s.Workers, 1) {
		workers.Go(func() {
			for begun.Add(1) <= int64(max(s.Times, 1)) {
				outcome, id, err := g.once(ctx, s)
				if err == nil && s.In == "invocation" {
					err = g.recorder.Flush(ctx)
				}
				g.mu.Lock()
				if err != nil {
					outcome, g.result.Error = outcomeOf(err), err.Error()
				}
				g.result.Outcomes[outcome]++
				if id != "" {
					g.result.IDs = append(g.result.IDs, id)
				}
				g.mu.Unlock()
			}
		})
	}
	workers.Wait()
	g.result.Log = g.log.String()[g.logged:]
	g.logged += len(g.result.Log)
	return g.result, nil
}

func (g *goDriver) once(ctx context.Context, s step) (outcome, id string, err error) {
	switch s.Do {
	case "open":
		return "ok", "", g.open(s)
	case "check":
		d, err := g.client.Check(ctx, *s.Request)
		if err != nil {
			return "", "", err
		}
		g.result.Remaining = d.Remaining
		return codeOf(d, string(d.Code)), "", nil
	case "call":
		return g.call(ctx, s)
	case "hold":
		r, err := g.client.Reserve(ctx, *s.Request, time.Duration(s.TTLMS)*time.Millisecond)
		if err != nil || s.Report == nil {
			return "ok", "", err
		}
		ended, cancel := context.WithCancel(ctx)
		cancel()
		e := client.Event{ID: client.NewEventID(), Usage: s.Report}
		if err := r.CommitEvent(ended, e); !errors.Is(err, context.Canceled) {
			return "committed", "", err
		}
		return "ok", e.ID, nil
	case "abandon":
		request := *s.Request
		request.OnExpiry = &client.OnExpiry{EventID: client.NewEventID()}
		_, err := g.client.Reserve(ctx, request, time.Duration(s.TTLMS)*time.Millisecond)
		return "ok", request.OnExpiry.EventID, err
	case "record":
		e := *s.Event
		e.ID = client.NewEventID()
		if err := g.recorder.Record(ctx, e); err != nil {
			return "", "", err
		}
		return "ok", e.ID, nil
	case "ingest":
		response, err := g.client.Ingest(ctx, []client.Event{*s.Event})
		if err == nil && len(response.Rejected) > 0 {
			return response.Rejected[0].Code, "", nil
		}
		return "ok", s.Event.ID, err
	default:
		return g.close(ctx)
	}
}

// close reads its outcome from the log, because Client.Close returns nothing.
func (g *goDriver) close(ctx context.Context) (outcome, id string, err error) {
	if err = g.recorder.Close(ctx); errors.Is(err, client.ErrClosed) {
		return "ok", "", nil
	}
	g.client.Close()
	if strings.Contains(g.log.String()[g.logged:], "events unsent") {
		return "unsent", "", err
	}
	return "ok", "", err
}

func (g *goDriver) open(s step) (err error) {
	timeout := time.Duration(s.TimeoutMS) * time.Millisecond
	o := client.Options{
		Endpoints: s.Endpoints, Token: s.Token,
		Timeout: timeout, TryTimeout: timeout / 2, IngestTimeout: timeout, IngestTryTimeout: timeout / 2,
		MaxQueuedCommits: 2 * s.MaxEvents, // as the other clients' settlements have
		UsageLog:         slog.New(slog.NewTextHandler(&g.log, nil)),
	}
	if s.FailOpen {
		o.WhenAway = client.FailOpen
	}
	if g.client, err = client.New(o); err == nil {
		g.recorder = g.client.NewRecorder(client.RecorderOptions{MaxEvents: s.MaxEvents, WhenFull: client.Refuse})
	}
	return err
}

func (g *goDriver) call(ctx context.Context, s step) (outcome, id string, err error) {
	ttl := time.Duration(s.TTLMS) * time.Millisecond
	r, err := g.client.Reserve(ctx, *s.Request, ttl)
	if err != nil {
		return "", "", err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer r.Release(ctx)
	if s.Cancel {
		cancel()
		err = errors.New("cancelled")
	}
	for _, add := range s.Grow {
		if err == nil {
			err = r.Grow(ctx, ttl, add)
		}
	}
	if err == nil && s.Extend {
		err = r.Extend(ctx, ttl)
	}
	if err == nil && s.Fail {
		err = errProvider
	}
	if s.ProviderUsage != nil {
		err = errors.Join(err, r.CommitUsage(ctx, s.ProviderUsage))
		id = r.Event(nil).ID
	}
	if s.Report != nil {
		id = client.NewEventID()
		if failure := r.CommitEvent(ctx, client.Event{ID: id, Usage: s.Report}); !errors.Is(failure, client.ErrQueued) {
			err = errors.Join(err, failure)
		}
	}
	return codeOf(r.Decision(), "ok"), id, err
}

func codeOf(d *client.CheckResponse, otherwise string) string {
	if d.Degraded {
		return "degraded"
	}
	return otherwise
}

func outcomeOf(err error) string {
	if errors.Is(err, client.ErrRecorderFull) {
		return "full"
	}
	if errors.Is(err, client.ErrUnavailable) {
		return "unavailable"
	}
	if rejected, ok := errors.AsType[*client.RejectedError](err); ok {
		return rejected.Rejection.Code
	}
	if denied, ok := errors.AsType[*client.DeniedError](err); ok {
		return string(denied.Decision.Code)
	}
	if problem, ok := errors.AsType[*client.Problem](err); ok {
		return problem.Code
	}
	return err.Error()
}
