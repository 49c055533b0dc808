package client

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

func TestARefusalIsRetriedExactlyIfAShortWaitCuresIt(t *testing.T) {
	type refusal struct {
		why        CheckResponse
		wasCut     bool
		retried    bool
		retryAfter string
	}
	held, spent := &Denial{Limit: 100, Used: 10, Reserved: 85, Requested: 10}, &Denial{Limit: 100, Used: 95, Requested: 10}
	all := []refusal{
		{why: CheckResponse{Code: CodeBudgetExhausted, DeniedBy: held, RetryAfterMS: 9_000_000}, retried: true, retryAfter: "5"},
		{why: CheckResponse{Code: CodeBudgetExhausted, DeniedBy: spent}},
		{why: CheckResponse{Code: CodeBudgetExhausted, Foreign: true, RetryAfterMS: 1000}},
		{why: CheckResponse{Code: CodeExceedsLimit, DeniedBy: &Denial{Limit: 5, Requested: 10}}},
		{why: CheckResponse{Code: CodeBudgetExhausted, DeniedBy: &Denial{Limit: 100, Reserved: 95, Own: 10, Requested: 10}}, wasCut: true, retried: true, retryAfter: "5"},
		{why: CheckResponse{Code: CodeBudgetExhausted, DeniedBy: &Denial{Limit: 100, Reserved: 95, Own: 95, Requested: 10}}, wasCut: true},
		{why: CheckResponse{Code: CodeModelBlocked}},
		{why: CheckResponse{Code: CodeKeyRevoked}},
	}
	for _, seconds := range []int64{1, 59, 60, 61, 4320} {
		soon, after := seconds <= 60, fmt.Sprint(seconds)
		all = append(all, refusal{why: CheckResponse{Code: CodeRateLimited, RetryAfterMS: 1000 * seconds}, retried: soon, retryAfter: after})
		if !soon {
			after = ""
		}
		all = append(all, refusal{why: CheckResponse{Code: CodeBudgetExhausted, DeniedBy: spent, RetryAfterMS: 1000 * seconds}, retried: soon, retryAfter: after})
	}
	for _, d := range []provider.Dialect{provider.OpenAI, provider.Anthropic, provider.Bedrock, provider.Gemini} {
		for _, c := range all {
			var err error = &DeniedError{Decision: &c.why}
			if c.wasCut {
				err = fmt.Errorf("%w: %w", errResponseLost, err)
			}
			resp := Refused(new(http.Request), d, err)
			text, _ := io.ReadAll(resp.Body)
			body, h := string(text), resp.Header
			looksSpent := strings.Contains(body, "insufficient_quota") || strings.Contains(body, "spend_limit")
			invites := resp.StatusCode == http.StatusTooManyRequests && !looksSpent && h.Get("X-Should-Retry") == ""
			declines := h.Get("X-Should-Retry") == "false"
			keeps429 := c.why.Code != CodeRateLimited || resp.StatusCode == http.StatusTooManyRequests
			if invites != c.retried || declines == c.retried || !keeps429 || h.Get("Retry-After") != c.retryAfter || h.Get(HeaderCode) != string(c.why.Code) {
				t.Errorf("dialect %v, %+v: %d %v %s", d, c, resp.StatusCode, h, body)
			}
			if strings.Contains(body, "lower output limit") != c.wasCut {
				t.Errorf("dialect %v, %+v: %s", d, c, body)
			}
		}
	}
}
