package doctor

import (
	"fmt"
	"strings"
	"testing"
)

func TestATrustWithAKeyAndNoClaimIsNamed(t *testing.T) {
	admin := adminWith(t, map[string]string{
		"/acme/trusts": `{"items":[{"id":"open","key":"key_1"},{"id":"all","key":"key_1","claims":{"sub":"*"}},{"id":"chat","member_claim":"email"}]}`,
	})
	r := &Report{}
	checkTrusts(t.Context(), r, admin, []string{"acme", "new"})
	if got := fmt.Sprint(r.Findings); r.Warnings != 1 || !strings.Contains(got, "The trust open has no claim") {
		t.Error(got)
	}
}
