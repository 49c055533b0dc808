package signin

import (
	"testing"

	"github.com/bursar-dev/bursar/admin/internal/api"
)

func TestPasskeysSayThatAnIPAddressWillNotDo(t *testing.T) {
	for _, public := range []string{"http://127.0.0.1:7080", "https://[::1]"} {
		_, err := newHandlers(api.Config{Outside: api.Outside{PublicURL: public}}).passkeys()
		if err == nil || api.ProblemOf(err).Status != 409 || api.ProblemOf(err).Detail[:25] != "Passkeys need a host name" {
			t.Errorf("%s: %v", public, err)
		}
	}
}
