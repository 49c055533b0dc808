package doctor

import (
	"context"
	"fmt"
	"net/http"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/internal/input"
)

const (
	lostWebhookAge    = 30 * day // a channel's count never falls, so an older loss is taken as dealt with
	maxDeliveriesRead = 10_000   // of one channel, newest first
)

// checkWebhooks warns of alerts that never reached their receiver. A lost credit.period_closed is an invoice that nobody writes.
func checkWebhooks(ctx context.Context, r *Report, admin *client.Admin, accounts []string) {
	for _, account := range accounts {
		channels, err := within(ctx, func(ctx context.Context) ([]client.Channel, error) {
			return client.Collect(admin.Channels(ctx, account))
		})
		if err != nil && statusOf(err) != http.StatusNotFound { // the account has just been deleted
			r.Check("webhooks", account).unread(err)
		}
		for _, channel := range channels {
			if channel.Type == "webhook" {
				checkWebhook(ctx, r.Check("webhooks", account+"/"+channel.ID), admin, account, &channel)
			}
		}
	}
}

func checkWebhook(ctx context.Context, c Check, admin *client.Admin, account string, channel *client.Channel) {
	fix := fmt.Sprintf("Fix the endpoint that receives these webhooks. If you use them to invoice overage, find the billing periods that you missed with `%s`.", input.Command("entity periods %s --since TIME", account))
	if at := channel.DroppedAt; at != nil && time.Since(*at) < lostWebhookAge {
		c.Warn(fmt.Sprintf("This channel failed to deliver %s, most recently at %s.", cli.Count(int(channel.Dropped), "webhook"), at.Format(time.RFC3339)), fix)
	}
	ctx, cancel := context.WithTimeout(ctx, budgetsTimeout)
	defer cancel()
	read, dead := 0, 0
	for d, err := range admin.Deliveries(ctx, account, channel.ID) {
		if err != nil {
			c.unread(err)
			return
		}
		if isRecentlyDead(&d) {
			dead++
		}
		read++
		if read == maxDeliveriesRead {
			break
		}
	}
	if dead > 0 {
		c.Warn(fmt.Sprintf("%s could not be delivered after all retries.", cli.Count(dead, "webhook")), fix)
	}
}

func isRecentlyDead(d *client.Delivery) bool {
	isTest := d.Alert == 0
	if d.State != "dead" || isTest || len(d.Attempts) == 0 {
		return false
	}
	return time.Since(d.Attempts[len(d.Attempts)-1].At) < lostWebhookAge
}
