package doctor

import (
	"context"
	"fmt"
	"net/http"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm/trust"
	"github.com/bursar-dev/bursar/internal/input"
)

// checkTrusts names the stored trusts that have a key and no claim.
func checkTrusts(ctx context.Context, r *Report, admin *client.Admin, accounts []string) {
	for _, account := range accounts {
		c := r.Check("trusts", account)
		trusts, err := within(ctx, func(ctx context.Context) ([]client.Trust, error) {
			return client.Collect(admin.Trusts(ctx, account))
		})
		if err != nil && statusOf(err) != http.StatusNotFound { // the account has just been deleted
			c.unread(err)
		}
		for _, t := range trusts {
			stored := trust.Trust{Key: t.Key, Claims: trust.Pairs(t.Claims)}
			fix := fmt.Sprintf("Say whose tokens to accept with `%s --claim NAME=PATTERN`.", input.Command("trust set %s %s", account, t.ID))
			switch {
			case t.Unsafe != "":
				c.Warn(fmt.Sprintf("The trust %s accepts no tokens. %s", t.ID, t.Unsafe), fix)
			case stored.LacksClaim():
				const format = "The trust %s has no claim, so everybody who can get a token for its audience from %s can spend with its key."
				c.Warn(fmt.Sprintf(format, t.ID, t.Issuer), fix+" If all of them may, use --claim 'sub=*'.")
			}
		}
	}
}
