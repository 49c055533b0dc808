package server

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"

	"github.com/valyala/fasthttp"
)

// localTo returns a Local to handler, behind the data plane's answer to a body over maxBodyBytes.
func localTo(handler fasthttp.RequestHandler) *Local {
	s := &server{log: discardLog, metrics: newMetrics(nil)}
	return NewLocal(&fasthttp.Server{Handler: handler, ErrorHandler: s.handleBroken, HeaderReceived: func(*fasthttp.RequestHeader) fasthttp.RequestConfig {
		return fasthttp.RequestConfig{MaxRequestBodySize: maxBodyBytes}
	}})
}

// postLocal returns the response's status, Retry-After and body.
func postLocal(l *Local, token, body string) string {
	status, _, retryAfter, got := l.Post("/v1/a%2Fb?ack=node", token, typeJSON, []byte(body))
	return fmt.Sprintf("%d|%s|%s", status, retryAfter, got)
}

func TestLocalRequestsSeeNothingOfEachOther(t *testing.T) {
	l := localTo(func(ctx *fasthttp.RequestCtx) {
		if len(ctx.Request.Body()) > 0 {
			ctx.SetStatusCode(http.StatusTooManyRequests)
			ctx.Response.Header.SetBytesV("Retry-After", ctx.Request.Header.Peek("Authorization"))
		}
		fmt.Fprintf(ctx, "%s %s %s %s", ctx.Method(), ctx.URI().PathOriginal(), ctx.QueryArgs().Peek("ack"), ctx.Request.Body())
	})
	var all sync.WaitGroup
	for caller := range 64 {
		all.Go(func() {
			for n := range 6 {
				body, want := "", "200||POST /v1/a%2Fb node "
				if n%2 == 0 {
					body, want = fmt.Sprint(caller, n), fmt.Sprintf("429|Bearer %d|POST /v1/a%%2Fb node %[1]d %d", caller, n)
				}
				if got := postLocal(l, fmt.Sprint(caller), body); got != want {
					t.Errorf("got %q, want %q", got, want)
				}
			}
		})
	}
	all.Wait()
}

func TestLocalKeepsTheLimitOfABody(t *testing.T) {
	l := localTo(func(*fasthttp.RequestCtx) {})
	for size, want := range map[int]string{maxBodyBytes: "200|", maxBodyBytes + 1: "413|"} {
		if got := postLocal(l, "", strings.Repeat(" ", size)); !strings.HasPrefix(got, want) {
			t.Errorf("%d bytes: %q, want %s", size, got, want)
		}
	}
}

func TestLocalWaitsForItsHandlers(t *testing.T) {
	running, began := context.WithCancel(t.Context())
	release := make(chan struct{})
	l := localTo(func(*fasthttp.RequestCtx) {
		began()
		<-release
	})
	go postLocal(l, "", "")
	<-running.Done()
	if err := l.Wait(running); !errors.Is(err, context.Canceled) {
		t.Errorf("Wait returned %v while a handler runs", err)
	}
	close(release)
	mustDo(t, l.Wait(t.Context()))
}
