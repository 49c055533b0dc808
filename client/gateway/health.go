package gateway

import (
	"context"
	"net/http"
	"sync"
)

const (
	// failingAfter is how many calls of an account have to fail in a row until its provider counts as failing.
	failingAfter = 5
	// maxWatched bounds the providers whose failures are counted. Beyond it, counting begins anew.
	maxWatched = 10_000
)

// health counts the failures in a row of each account's providers.
type health struct {
	failing func(account, provider string)

	mu  sync.Mutex
	row map[[2]string]int // by account and provider; without those whose last call was answered
}

// note counts the end of a call. resp nil: there was no answer.
func (h *health) note(account, provider string, resp *http.Response) {
	if account == "" {
		return
	}
	at := [2]string{account, provider}
	h.mu.Lock()
	defer h.mu.Unlock()
	if !failed(resp) {
		delete(h.row, at)
		return
	}
	if h.row == nil || len(h.row) >= maxWatched {
		h.row = map[[2]string]int{}
	}
	if h.row[at]++; h.row[at]%failingAfter == 0 {
		go h.failing(account, provider)
	}
}

// reportFailing has the cluster raise an alert. If that fails, the next failures bring another report.
func (g *Gateway) reportFailing(account, provider string) {
	_ = g.opts.Client.ReportFailing(context.Background(), account, provider)
}

// failed reports whether the provider is to blame, or its credential, and not the call.
func failed(resp *http.Response) bool {
	if resp == nil {
		return true
	}
	switch resp.StatusCode {
	case http.StatusUnauthorized, http.StatusPaymentRequired, http.StatusForbidden, http.StatusTooManyRequests:
		return true
	}
	return resp.StatusCode >= http.StatusInternalServerError
}
