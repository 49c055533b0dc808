package server

import (
	"errors"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/valyala/fasthttp"

	"github.com/bursar-dev/bursar/enforcer"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/modules"
	"github.com/bursar-dev/bursar/internal/safeheader"
)

var discardLog = slog.New(slog.DiscardHandler)

func mustDo(t testing.TB, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

func TestAPanicIsAnsweredAndDoesNotEndTheProcess(t *testing.T) {
	s := &server{e: nil, log: discardLog, metrics: newMetrics(nil)} // whatever it touches is nil
	var ctx fasthttp.RequestCtx
	ctx.Init(&fasthttp.Request{}, nil, nil)
	ctx.Request.Header.SetMethod("POST")
	ctx.Request.SetRequestURI("/v1/check")
	ctx.Request.Header.Set("Authorization", "Bearer x")
	s.handle(&ctx)
	if ctx.Response.StatusCode() != 500 || !ctx.Response.ConnectionClose() || strings.Contains(string(ctx.Response.Body()), "nil pointer") {
		t.Error(ctx.Response.String())
	}
	if s.inFlight.calls.Load() != 0 {
		t.Error("the request still counts as in flight")
	}
}

func TestMoreThanCanBeAnsweredIsTurnedAway(t *testing.T) {
	fs := vfs.NewMem()
	m, err := fsm.Open("state", fsm.Options{FS: fs, Logger: discardLog, Modules: modules.All()})
	mustDo(t, err)
	e, err := enforcer.Open(enforcer.Config{Name: "n1", Node: 1, DataDir: "data", FS: fs, Logger: discardLog}, m, struct{ enforcer.Peers }{})
	mustDo(t, err)
	defer func() { mustDo(t, e.Close(), m.Close()) }()
	s := &server{e: e, log: discardLog, metrics: newMetrics(e)}
	post := func(path string) *fasthttp.Response {
		var ctx fasthttp.RequestCtx
		ctx.Init(&fasthttp.Request{}, nil, nil)
		ctx.Request.Header.SetMethod("POST")
		ctx.Request.SetRequestURI(path)
		ctx.Request.SetBodyString("{}")
		s.handle(&ctx)
		return &ctx.Response
	}
	const letIn = fasthttp.StatusUnauthorized // the request has got as far as its token
	for _, fill := range []struct {
		name        string
		by          *atomic.Int64
		full        int64
		this, other string
	}{
		{"requests", &s.inFlight.calls, enforcer.MaxInFlight, pathCheck, pathIngest},
		{"bytes", &s.inFlight.bytes, maxInFlightBytes, pathCheck, pathIngest},
		{"ingests", &s.ingests.calls, maxIngests, pathIngest, pathCheck},
		{"bytes of ingests", &s.ingests.bytes, maxInFlightBytes, pathIngest, pathCheck},
	} {
		fill.by.Add(fill.full)
		if a := post(fill.this); a.StatusCode() != 429 || !strings.Contains(string(a.Body()), `"overloaded"`) || a.Header.Peek("Retry-After") == nil {
			t.Errorf("%s: %s", fill.name, a)
		}
		if a := post(fill.other); a.StatusCode() != letIn {
			t.Errorf("%s are no reason to turn others away: %s", fill.name, a)
		}
		fill.by.Add(-fill.full)
		if a := post(fill.this); a.StatusCode() != letIn {
			t.Errorf("%s: %s", fill.name, a)
		}
	}
}

func TestAResponseRepeatsTheRequestsNumber(t *testing.T) {
	s := &server{log: discardLog, metrics: newMetrics(nil)}
	for sent, want := range map[string]string{"": "", "1x2": "1x2", strings.Repeat("7", maxRequestID+1): ""} {
		var ctx fasthttp.RequestCtx
		ctx.Request.SetRequestURI(pathHealth)
		ctx.Request.Header.Set("bursar-request", sent)
		if s.handle(&ctx); string(ctx.Response.Header.Peek("Bursar-Request")) != want {
			t.Errorf("for %q: %s", sent, &ctx.Response.Header)
		}
	}
}

func TestARefusalHasTheSafetyHeaders(t *testing.T) {
	s := &server{log: discardLog, metrics: newMetrics(nil)}
	var ctx fasthttp.RequestCtx
	ctx.Request.SetRequestURI(pathHealth)
	ctx.Request.Header.SetMethod(fasthttp.MethodPut)
	s.handle(&ctx)
	for _, want := range safeheader.Sandboxed {
		if got := string(ctx.Response.Header.Peek(want.Name)); got != want.Value {
			t.Errorf("%s is %q, want %q", want.Name, got, want.Value)
		}
	}
}
