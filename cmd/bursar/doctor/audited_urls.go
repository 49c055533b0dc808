package doctor

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"strings"

	"github.com/bursar-dev/bursar/admin/change"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm/notice"
	"github.com/bursar-dev/bursar/internal/preset"
	"github.com/bursar-dev/bursar/internal/secreturl"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// Before cluster version 10, audit entries had whole URLs. Their hashes cover them, so only a new token ends the exposure.

// checkAuditedURLs warns of each URL that is in use and in the audit trail.
func checkAuditedURLs(ctx context.Context, r *Report, admin *client.Admin, accounts []string) {
	for _, account := range append([]string{""}, accounts...) {
		kinds := map[string]urlReader{"mcp_server": urlsOf(admin.MCPServers)}
		if account == "" {
			kinds["price_refresh"] = refreshURL(admin)
		} else {
			kinds["channel"] = urlsOf(admin.Channels)
			kinds["guardrail"] = urlsOf(admin.Guardrails)
			kinds["sink"] = urlsOf(admin.Sinks)
		}
		for _, kind := range sorting.Keys(kinds) {
			exposed, err := within(ctx, func(ctx context.Context) ([]string, error) {
				inUse, err := kinds[kind](ctx, account)
				if err != nil || len(inUse) == 0 {
					return nil, err
				}
				filter := client.AuditFilter{Account: account, Action: kind + ".", Outcome: "ok", OldestFirst: true}
				return exposedURLs(account, inUse, admin.Audit(ctx, filter))
			})
			c := r.Check("secrets", cmp.Or(account, "cluster"))
			if err != nil {
				c.Skip("Old audit entries could not be checked for URLs that contain secrets: "+err.Error(), "Retry with a root token.")
				break
			}
			if len(exposed) > 0 {
				what := strings.TrimSpace(change.Noun(kind) + " " + strings.Join(exposed, ", "))
				c.Warn(fmt.Sprintf("The full URL of %s is visible in old audit log entries, and that URL is still in use.", what),
					"If the URL contains a secret token, get a new token from the service, and save the new URL.")
			}
		}
	}
}

// urlReader returns an account's URLs of one kind, by id. The account "" is the cluster.
type urlReader func(ctx context.Context, account string) (map[string]string, error)

func urlsOf[T any](list func(context.Context, string) iter.Seq2[T, error]) urlReader {
	return func(ctx context.Context, account string) (map[string]string, error) {
		all, err := client.Collect(list(ctx, account))
		urls := map[string]string{}
		for i := range all {
			for _, address := range change.SecretURLs(&all[i]) {
				if *address != "" {
					urls[change.Text(change.ObjectOf(all[i])["id"])] = *address
				}
			}
		}
		return urls, err
	}
}

func refreshURL(admin *client.Admin) urlReader {
	return func(ctx context.Context, _ string) (map[string]string, error) {
		layers, err := admin.PriceLayers(ctx)
		if layers.RefreshURL == "" || layers.RefreshURL == preset.PublicPriceMap {
			return nil, err
		}
		return map[string]string{"": layers.RefreshURL}, err
	}
}

// exposedURLs returns the ids whose URLs a trail, oldest first, shows. Of a masked URL, it goes by whether it has changed since.
func exposedURLs(account string, inUse map[string]string, trail iter.Seq2[client.AuditEntry, error]) (ids []string, _ error) {
	isShown := map[string]bool{}     // by URL
	isUnchanged := map[string]bool{} // by id, since an entry has shown its URL
	for e, err := range trail {
		if err != nil {
			return nil, err
		}
		if *cmp.Or(e.Account, new(string)) != account {
			continue
		}
		after := change.Decode(e.To)
		id, address := change.Text(after["id"]), change.Text(after["url"])
		isNew := len(change.Decode(e.From)) == 0
		switch {
		case mayShowToken(address):
			isShown[address] = true
			isUnchanged[id] = true
		case isNew, after["url_changed"] == true, address != secreturl.Mask(address):
			isUnchanged[id] = false
		}
	}
	for _, id := range sorting.Keys(inUse) {
		isStillShown := secreturl.IsMasked(inUse[id]) && isUnchanged[id]
		if isShown[inUse[id]] || isStillShown {
			ids = append(ids, id)
		}
	}
	return ids, nil
}

// mayShowToken reports whether a URL of the trail has more than is known to be public.
func mayShowToken(address string) bool {
	mask := secreturl.Mask(address)
	lacksSlacksToken := mask == notice.SlackMask && secreturl.IsMasked(address)
	return address != mask && !lacksSlacksToken && address != preset.PublicPriceMap
}
