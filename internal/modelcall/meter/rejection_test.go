package meter

import (
	"testing"

	"github.com/bursar-dev/bursar/internal/modelcall/provider"
	"github.com/bursar-dev/bursar/internal/modelcall/vendorerror"
)

// Whatever a provider says, a rejected limit only falls, never below the least, and a later call asks for no more than its own.
func FuzzRejection(f *testing.F) {
	f.Add(413, "on tokens per minute (TPM): Limit 8000, Requested 32979", uint16(32_000))
	f.Add(429, "(TPM): Limit 99999999999999999999999, Used 99999999999999999999999, Requested ~1", uint16(100))
	f.Add(402, "but can only afford 0", uint16(17))
	f.Add(400, "max_tokens: This model's maximum context length is 1 tokens", uint16(4096))
	f.Add(400, "`max_tokens` must be less than or equal to `3`", uint16(4096))
	f.Fuzz(func(t *testing.T, status int, body string, limit uint16) {
		r, err := provider.Read(provider.Match("/v1/chat/completions"), []byte(`{"model":"m","messages":[]}`))
		if err != nil {
			t.Fatal(err)
		}
		asked, fit := int64(limit)+r.LeastLimit(), LimitFit{}
		c := &Call{Request: r, Mode: Strict, Budgeted: true}
		c.AskLimit(asked, true)
		rejection := vendorerror.Read(vendorerror.Response{
			Status: status, Body: func() []byte { return []byte(body) }, Added: c.DescribeLimit("max_tokens"),
		})
		lowered := c.LowerLimit(rejection, 0, &fit)
		if sent := c.ChangedLimit(); lowered != (sent < asked) || sent > asked || sent < r.LeastLimit() {
			t.Errorf("%d has become %d", asked, sent)
		}
		c.AskLimit(asked, true)
		if c.FitLimit(fit); c.AskedLimit() > asked || c.AskedLimit() < r.LeastLimit() {
			t.Errorf("with %+v, %d has become %d", fit, asked, c.AskedLimit())
		}
	})
}
