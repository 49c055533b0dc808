package trusted

import (
	"testing"

	"github.com/bursar-dev/bursar/fsm/trust"
	"github.com/bursar-dev/bursar/internal/jwt"
)

func TestAnUnverifiedEmailFixesNoOwnerAtAPublicIssuer(t *testing.T) {
	for _, c := range []struct {
		issuer           string
		verified, passes bool
	}{{"https://accounts.google.com", true, true}, {"https://accounts.google.com", false, false}, {"https://sso.acme.test", false, true}} {
		x := &trust.Trust{Issuer: c.issuer, Claims: trust.Pairs(map[string]string{"email": "*@acme.test"})}
		if unmet := mismatch(x, jwt.Claims{"email": "eve@acme.test", "email_verified": c.verified}); (unmet == nil) != c.passes {
			t.Errorf("%+v: the unmet condition is %v", c, unmet)
		}
	}
}
