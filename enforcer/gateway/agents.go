package gateway

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/internal/modelcall/attempt"
)

// Some coding agents ignore X-Should-Retry, or hide the message of an ordinary refusal. Each gets the form
// that it shows at once. Bursar-Code is the same in every form.

// forAgent changes a refusal of the gateway's own to suit the client that it is for. wasBilled: the call has a ledger line.
func forAgent(resp *http.Response, wasBilled bool) {
	switch r := resp.Request; {
	case r == nil:
	case isCodex(r.Header):
		forCodex(resp)
	case isOpencode(r.Header):
		forOpencode(resp)
	case isClaudeCode(r.Header):
		forClaudeCode(resp, wasBilled)
	}
}

// forClaudeCode has a policy's refusal shown at once, and an outage sat out. With a key from apiKeyHelper, as under `bursar run`,
// Claude Code 2.1.358 takes a 403 for an expired key, and retries for four minutes. It hides the message of a 404. It gives up
// at the third response with the status or the type of an overload, and blames Anthropic: https://code.claude.com/docs/en/errors
func forClaudeCode(resp *http.Response, wasBilled bool) {
	const statusOverloaded = 529
	switch {
	case resp.StatusCode == http.StatusForbidden:
		resp.StatusCode = http.StatusBadRequest
	case resp.StatusCode == statusOverloaded && !wasBilled && !isFinal(resp):
		resp.StatusCode = http.StatusServiceUnavailable
		rewriteError(resp, func(e map[string]any) { e["type"] = "api_error" })
	}
}

func isCodex(h http.Header) bool {
	return strings.HasPrefix(strings.ToLower(h.Get("Originator")), "codex") || h.Get("X-Codex-Turn-Metadata") != ""
}

func isOpencode(h http.Header) bool {
	return strings.HasPrefix(h.Get("User-Agent"), "opencode/") || h.Get("X-Opencode-Session-Id") != ""
}

func isClaudeCode(h http.Header) bool { return h.Get("X-Claude-Code-Session-Id") != "" }

// isFinal reports whether a retry cannot help.
func isFinal(resp *http.Response) bool { return resp.Header.Get("X-Should-Retry") == "false" }

// forCodex deals with 429, whose message Codex never shows. A spent budget goes as a usage limit, for which
// it shows a header. A rate limit goes as 503, which it waits out, unless that would look like a hang.
func forCodex(resp *http.Response) {
	if resp.StatusCode != http.StatusTooManyRequests {
		return
	}
	if !isFinal(resp) {
		resp.StatusCode = http.StatusServiceUnavailable
		return
	}
	resets, _ := time.Parse(time.RFC3339, resp.Header.Get(client.HeaderResetsAt))
	if wait, isStated := attempt.RetryAfter(resp.Header); isStated {
		resets = time.Now().Add(wait)
	}
	rewriteError(resp, func(e map[string]any) {
		message, _ := e["message"].(string)
		resp.Header.Set("X-Codex-Promo-Message", strings.TrimSuffix(printable(message), ".")) // it goes on after a comma
		e["type"] = "usage_limit_reached"
		if !resets.IsZero() {
			e["resets_at"] = resets.Unix()
		}
	})
}

// printable returns s in printable ASCII. Codex drops a header that has anything else.
func printable(s string) string {
	return strings.Map(func(r rune) rune {
		if r < ' ' || r > '~' {
			return '?'
		}
		return r
	}, s)
}

// forOpencode keeps opencode from waiting. It retries every 429 and 404, and any error whose text has
// "rate_limit" or digits such as 500, which an amount may have. Those retries take no time.
func forOpencode(resp *http.Response) {
	isSpent := isFinal(resp) && resp.Header.Get(client.HeaderCode) != string(client.CodeRateLimited)
	if isSpent && resp.StatusCode == http.StatusTooManyRequests {
		resp.StatusCode = http.StatusPaymentRequired
		rewriteError(resp, func(e map[string]any) {
			if e["type"] == "rate_limit_error" {
				e["type"] = "billing_error"
			}
		})
	}
	if resp.StatusCode/100 == 4 && resp.StatusCode != http.StatusTooManyRequests {
		resp.Header.Set("Retry-After-Ms", "0")
	}
}

// rewriteError changes the error object of a refusal, if its body has one.
func rewriteError(resp *http.Response, change func(e map[string]any)) {
	body, _ := io.ReadAll(resp.Body) // it is in memory
	var whole map[string]any
	if json.Unmarshal(body, &whole) == nil {
		if e, ok := whole["error"].(map[string]any); ok {
			change(e)
			body, _ = json.Marshal(whole) // what was read can be written
		}
	}
	resp.Body, resp.ContentLength = io.NopCloser(bytes.NewReader(body)), int64(len(body))
}
