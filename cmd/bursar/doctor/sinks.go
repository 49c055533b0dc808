package doctor

import (
	"context"
	"fmt"
	"net/http"
	"strings"

	"github.com/bursar-dev/bursar/client"
)

// checkSinks names the log exports that fail, or that have lost records in the last hour.
func checkSinks(ctx context.Context, r *Report, admin *client.Admin, accounts []string) {
	for _, account := range append([]string{""}, accounts...) {
		all, err := within(ctx, func(ctx context.Context) ([]client.ServiceHealth, error) {
			return client.Collect(admin.SinkHealth(ctx, account))
		})
		// An account that does not exist is reported with its providers. An account's token may not read the cluster's sinks.
		isOthers := account == "" && statusOf(err) == http.StatusForbidden
		if err != nil && statusOf(err) != http.StatusNotFound && !isOthers {
			r.Check("log exports", account).unread(err)
		}
		for _, h := range all {
			c := r.Check("log exports", strings.TrimPrefix(account+"/"+h.ID, "/"))
			dropped := fmt.Sprintf("Records that this log export dropped in the last hour: %d.", h.Dropped)
			switch {
			case h.Status != "ok":
				c.Warn("The log export is failing ("+h.LastError+"). "+dropped, "Check the receiver, and the log export's URL and headers.")
			case h.Dropped > 0:
				c.Warn(dropped, "Check whether the export's destination was down or slow. If it is too slow, export fewer calls by lowering the log export's --sample. The calls themselves are still recorded in the ledger.")
			}
		}
	}
}
