package server

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"

	"github.com/valyala/fasthttp"
)

// localTo returns a Local to handler, behind the data plane's answer to a body over maxBodyBytes.
func localTo(t *testing.T, handler fasthttp.RequestHandler) *Local {
	s := &server{log: quiet, metrics: newMetrics(nil)}
	l := NewLocal(&fasthttp.Server{Handler: handler, ErrorHandler: s.handleBroken, HeaderReceived: func(*fasthttp.RequestHeader) fasthttp.RequestConfig {
		return fasthttp.RequestConfig{MaxRequestBodySize: maxBodyBytes}
	}})
	t.Cleanup(func() { mustDo(t, l.Close(context.Background())) })
	return l
}

// postLocal returns the response's status, Retry-After and body.
func postLocal(ctx context.Context, l *Local, token, body string) (string, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://n1/v1/a%2Fb?ack=node", strings.NewReader(body))
	if err != nil {
		return "", err
	}
	if token != "" {
		req.Header.Set("Authorization", token)
	}
	resp, err := l.RoundTrip(req)
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	got, err := io.ReadAll(resp.Body)
	return fmt.Sprintf("%d|%s|%s", resp.StatusCode, resp.Header.Get("Retry-After"), got), err
}

func TestLocalRequestsSeeNothingOfEachOther(t *testing.T) {
	l := localTo(t, func(ctx *fasthttp.RequestCtx) {
		token := ctx.Request.Header.Peek("Authorization")
		if len(token) > 0 {
			ctx.SetStatusCode(http.StatusTooManyRequests)
			ctx.Response.Header.SetBytesV("Retry-After", token)
		}
		fmt.Fprintf(ctx, "%s %s %s %s", ctx.Method(), ctx.URI().PathOriginal(), ctx.QueryArgs().Peek("ack"), ctx.Request.Body())
	})
	var all sync.WaitGroup
	for caller := range 2 * maxIdleWorkers {
		all.Go(func() {
			for n := range 6 {
				token, body, status := "", "", http.StatusOK
				if n%2 == 0 {
					token, body, status = fmt.Sprint(caller), fmt.Sprint(caller, n), http.StatusTooManyRequests
				}
				want := fmt.Sprintf("%d|%s|POST /v1/a%%2Fb node %s", status, token, body)
				if got, err := postLocal(t.Context(), l, token, body); got != want || err != nil {
					t.Errorf("got %q, %v; want %q", got, err, want)
				}
			}
		})
	}
	all.Wait()
}

func TestLocalKeepsTheLimitOfABody(t *testing.T) {
	l := localTo(t, func(*fasthttp.RequestCtx) {})
	for size, want := range map[int]string{maxBodyBytes: "200|", maxBodyBytes + 1: "413|"} {
		if got, err := postLocal(t.Context(), l, "", strings.Repeat(" ", size)); !strings.HasPrefix(got, want) || err != nil {
			t.Errorf("%d bytes: %q, %v; want %s", size, got, err, want)
		}
	}
}

func TestALocalCallerCanGiveUpAndCloseWaitsForItsHandler(t *testing.T) {
	ctx, giveUp := context.WithCancel(t.Context())
	release := make(chan struct{})
	defer close(release)
	l := localTo(t, func(*fasthttp.RequestCtx) {
		giveUp()
		<-release
	})
	if _, err := postLocal(ctx, l, "", ""); !errors.Is(err, context.Canceled) {
		t.Errorf("the caller got %v", err)
	}
	if err := l.Close(ctx); !errors.Is(err, context.Canceled) {
		t.Errorf("Close returned %v while a handler runs", err)
	}
}
