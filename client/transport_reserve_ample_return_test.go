package client

import (
	"errors"
	"testing"
	"testing/synctest"

	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

func TestAnExcessThatIsNotBackInTimeLeavesACallUndecided(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		transport := &Transport{}
		busy := &Governed{t: transport, turn: make(chan struct{}, 1)}
		busy.lock()
		stream := &aheadStream{g: busy, account: "acme", returning: make(chan struct{}, 1)}
		transport.ahead.byAccount = map[string]map[*aheadStream]struct{}{"acme": {stream: {}}}
		for _, c := range []struct {
			account string
			used    int64
			want    provider.Kind
		}{{"acme", 10, provider.NoDecision}, {"acme", 100, provider.NoBudget}, {"globex", 10, provider.NoBudget}} {
			err := transport.afterGathered(t.Context(), c.account, func() error {
				return &DeniedError{Decision: &CheckResponse{Code: CodeBudgetExhausted, DeniedBy: &Denial{Limit: 100, Used: c.used, Requested: 1}}}
			})
			if denied, ok := errors.AsType[*DeniedError](err); !ok || kindOf(denied.Decision.Code) != c.want {
				t.Errorf("%+v: %v", c, err)
			}
		}
	})
}
