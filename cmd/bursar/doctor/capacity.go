package doctor

import (
	"context"

	"github.com/bursar-dev/bursar/client"
)

// checkCapacity names the limits that the alerts capacity.low and capacity.full do.
func checkCapacity(ctx context.Context, r *Report, admin *client.Admin) {
	capacity, err := within(ctx, admin.Capacity)
	switch c := r.Check("capacity", ""); {
	case err != nil:
		c.unread(err)
	case len(capacity.Limits) == 0:
		c.OK("No account is near its maximum number of keys, members or other objects.")
	}
	for _, l := range capacity.Limits {
		r.Check("capacity", l.Account).Warn("Bursar is at or near one of its own limits: "+l.Summary+".", "To make room, "+l.Fix+".")
	}
}
