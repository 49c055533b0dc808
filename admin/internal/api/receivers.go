package api

import (
	"cmp"
	"context"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/gateway"
	"github.com/bursar-dev/bursar/fsm/notice"
)

// ReceiversSetBy returns the ids of the channels and sinks whose receivers a member has chosen, as far as the caller may
// read them. They do not stop with the member, because the receiver is usually the company's.
func ReceiversSetBy(ctx context.Context, v *fsm.View, account, member string) (channels, sinks []string) {
	readsAlerts := Sees(ctx, v, account, "alert:read")
	for _, c := range notice.Of(v).Channels(account) {
		isVisible := readsAlerts == nil || readsAlerts(cmp.Or(c.Entity, account))
		if c.By == member && isVisible && c.ReachesOutside(v) {
			channels = append(channels, c.ID)
		}
	}
	readsSinks := Sees(ctx, v, account, "content:read") == nil
	for _, s := range gateway.Of(v).Sinks(account) {
		if s.By == member && readsSinks {
			sinks = append(sinks, s.ID)
		}
	}
	return channels, sinks
}
