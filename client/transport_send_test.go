package client

import (
	"context"
	"io"
	"net/http"
	"testing"
)

type closeFunc func() error

func (f closeFunc) Close() error { return f() }

func TestAProviderIsDisconnectedBeforeItsBodyIsClosed(t *testing.T) {
	ctx, hangUp := context.WithCancel(t.Context())
	from := struct {
		io.Reader
		io.Closer
	}{http.NoBody, closeFunc(ctx.Err)}
	if err := (providerBody{from, hangUp}).Close(); err == nil {
		t.Error("the request was still running, so net/http would read on")
	}
}
