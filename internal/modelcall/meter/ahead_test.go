package meter

import (
	"testing"

	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

func TestOnlyAStreamReservesAheadAndACrashIsNotChargedThat(t *testing.T) {
	for fields, want := range map[string]int64{
		`"stream":true`: firstWhole + aheadTokens, `"stream":true,"n":2`: 2 * (firstWhole + aheadTokens), `"stream":true,"max_tokens":300`: 300,
		`"stream":true,"max_tokens":200`: 0, `"stream":false`: 0,
	} {
		r, err := provider.Read(provider.Match("/v1/chat/completions"), []byte(`{"model":"m","messages":[],`+fields+`}`))
		if err != nil {
			t.Fatal(err)
		}
		c := Call{Request: r, History: new(History)}
		c.Recall()
		if c.Reserved, c.Ahead = c.OfferAhead(); c.Ahead != (want > 0) || c.Ahead && c.Reserved.output != want {
			t.Errorf("%s: %d tokens ahead (%v), want %d", fields, c.Reserved.output, c.Ahead, want)
		}
		if got := c.WithoutAhead().output; c.Ahead && got != firstOutput*r.Choices {
			t.Errorf("%s: a crash is charged %d tokens", fields, got)
		}
	}
}
