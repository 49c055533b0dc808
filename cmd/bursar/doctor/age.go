package doctor

import (
	"context"
	"fmt"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/fsm/notice"
)

// Providers change prices every few months, and some country its clocks nearly every year.
const (
	maxPriceAge = 180 * day
	maxZoneAge  = 365 * day
)

// age reports how old some data is, and warns beyond a limit.
func (c Check) age(what string, published time.Time, limit time.Duration, fix string) {
	age := max(0, time.Since(published))
	message := fmt.Sprintf("%s are from %s, and are %s old.", what, published.UTC().Format(time.DateOnly), cli.Count(int(age/day), "day"))
	if age > limit {
		c.Warn(message, fix)
		return
	}
	c.OK(message)
}

// checkPriceAge judges the list prices. An import without the refresh may have only a contract's few models.
func checkPriceAge(c Check, layers client.PriceLayers) {
	const fix = "Turn on `bursar prices refresh`, or upgrade Bursar."
	builtin, imported := layers.Builtin, layers.Imported
	switch {
	case imported != nil && layers.RefreshURL != "":
		c.age("The refreshed prices", imported.CreatedAt, maxPriceAge, "Run `bursar prices refresh --now`. If the prices are still old afterward, look for the cause in the leader node's log.")
	case builtin != nil && builtin.PublishedAt != nil:
		c.age("The built-in prices", *builtin.PublishedAt, maxPriceAge, fix)
	case builtin == nil && imported != nil:
		c.age("The imported prices", imported.CreatedAt, maxPriceAge, "Import newer prices, or turn on `bursar prices refresh`.")
	}
}

func checkZoneAge(c Check, zones *client.TimeZones) {
	if zones == nil {
		c.Skip("The node does not report the version of its time zone rules.", "")
		return
	}
	c.age("The time zone rules (version "+zones.Release+")", zones.PublishedAt, maxZoneAge, "Upgrade Bursar to get newer time zone rules. With outdated rules, budgets can reset at the wrong hour.")
}

// checkTokenExpiries names the access tokens that the alert token.expiring does. It says nothing if there are none.
func checkTokenExpiries(ctx context.Context, r *Report, admin *client.Admin) {
	tokens, err := within(ctx, func(ctx context.Context) ([]client.Token, error) { return client.Collect(admin.Tokens(ctx)) })
	if err != nil {
		r.Check("tokens", "").unread(err)
	}
	for _, k := range tokens {
		if k.ExpiresAt != nil && notice.IsTokenExpiring(*k.CreatedAt, *k.ExpiresAt, time.Now()) {
			r.Check("tokens", k.ID).Warn(fmt.Sprintf("The access token %q expires on %s.", k.Name, k.ExpiresAt.Format(time.DateOnly)),
				"Create a new token with `bursar token create`. Update your programs to use the new token, then revoke the old one.")
		}
	}
}
