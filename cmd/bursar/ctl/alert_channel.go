package ctl

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/alecthomas/kong"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/fsm/notice"
	"github.com/bursar-dev/bursar/internal/input"
	"github.com/bursar-dev/bursar/internal/message"
)

type channelCmd struct {
	Set        channelSetCmd        `cmd:"" help:"Send alerts to a webhook, Slack or email. A new webhook's secret is printed only once."`
	List       channelListCmd       `cmd:"" help:"List alert channels."`
	Delete     channelDeleteCmd     `cmd:"" help:"Delete a channel and its delivery history."`
	Test       channelTestCmd       `cmd:"" help:"Send a test alert and show the result."`
	Rotate     channelRotateCmd     `cmd:"" help:"Rotate a webhook's secret. The new one is printed only once."`
	Deliveries channelDeliveriesCmd `cmd:"" help:"List the alerts sent to a channel and whether each was delivered, newest first."`
	Replay     channelReplayCmd     `cmd:"" help:"Resend an earlier alert to the channel."`
}

var channelColumns = []cli.Column[client.Channel]{
	{Title: "CHANNEL", Cell: func(c client.Channel) string { return c.ID }},
	{Title: "TYPE", Cell: func(c client.Channel) string { return c.Type }},
	{Title: "TO", Cell: func(c client.Channel) string {
		if c.ToConcerned {
			return strings.Join(append(c.To, "those concerned"), ",")
		}
		return cmp.Or(c.URL, strings.Join(c.To, ","))
	}},
	{Title: "EVENTS", Cell: func(c client.Channel) string { return strings.Join(c.Events, ",") }},
	{Title: "ENTITY", Cell: func(c client.Channel) string { return cli.TextOf(c.Entity) }},
	{Title: "STATUS", Cell: func(c client.Channel) string {
		status := c.Status
		if c.Failing != "" {
			status = "failing: " + c.Failing
		} else if c.Reason != "" {
			status += ": " + c.Reason
		}
		if c.Pending > notice.MaxDeliveries { // disabling it would drop some
			status += "; " + cli.Count(c.Pending, "alert") + " pending"
		}
		if c.Dropped > 0 {
			status += "; " + cli.Count(c.Dropped, "alert") + " dropped"
		}
		return status
	}},
}

// withSecret adds the secret's column if there is one to show.
func withSecret(s *cli.Conn, c client.Channel, err error) error {
	columns := channelColumns
	if c.Secret != "" {
		columns = append([]cli.Column[client.Channel]{{Title: "SECRET (shown once)", Cell: func(c client.Channel) string { return c.Secret }}}, columns...)
	}
	return cli.Table(s, columns).One(c, err)
}

// channelRef names a channel in a command.
type channelRef struct {
	Account string `arg:"" help:"ID of the account."`
	ID      string `arg:"" name:"channel" help:"ID of the channel, of your choice."`
}

type channelSetCmd struct {
	channelRef
	Webhook string   `names:"type to to_concerned url" xor:"type" help:"Webhook URL. Requests to it are signed." placeholder:"URL"`
	Slack   string   `names:"type to to_concerned url" xor:"type" help:"Slack incoming webhook URL." placeholder:"URL"`
	Email   []string `names:"type url to" xor:"type" help:"Email recipients. Each recipient gets at most one email a minute." placeholder:"ADDRESS"`
	Events  []string `list:"selects" help:"Send only these alert types, or groups such as budget.*. Default: all except summary.weekly." placeholder:"EVENT"`
	Entity  string   `help:"Only alerts for this entity and its descendants."`
	Disable bool     `names:"status" xor:"status" help:"Disable the channel."`
	Enable  bool     `names:"status" xor:"status" env:"-" help:"Enable the channel again."`

	EmailConcerned bool `names:"to_concerned" help:"Email each alert to the people it affects. Members and team leads get the alerts about their budgets and spending spikes. Approvers get requests for more budget, and requesters get the decision."`

	cli.AdminFlags
	cli.ChangeFlags[client.Channel]
}

func (c *channelSetCmd) Run(ctx context.Context, k *kong.Context) error {
	x := client.Channel{ID: c.ID, URL: cmp.Or(c.Webhook, c.Slack), To: c.Email, Events: c.Events, ToConcerned: c.EmailConcerned}
	switch {
	case c.Webhook != "":
		x.Type = "webhook"
	case c.Slack != "":
		x.Type = "slack"
	case len(c.Email) > 0 || c.EmailConcerned:
		x.Type = "email"
	}
	if c.Entity != "" {
		x.Entity = &c.Entity
	}
	if c.Disable {
		x.Status = "disabled"
	}
	return c.With(k, func(s *cli.Conn) error {
		if x.Type == "" {
			s.Changes.Edit.Incomplete = message.New("A channel needs a destination. Give --webhook URL, --slack URL or --email ADDRESS.")
		}
		made, err := s.PutChannel(ctx, c.Account, x)
		if err == nil && made.Status == "disabled" && !c.Disable {
			fmt.Fprintln(s.Warnings, "warning: The channel is still disabled. To enable it, run:", input.Command("channel set %s %s --enable", c.Account, c.ID))
		}
		return withSecret(s, made, err)
	})
}

type channelListCmd struct {
	Account string `arg:"" help:"ID of the account."`
	cli.AdminFlags
}

func (c *channelListCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *cli.Conn) error { return cli.Table(s, channelColumns).All(s.Channels(ctx, c.Account)) })
}

type channelDeleteCmd struct {
	channelRef
	cli.AdminFlags
}

func (c *channelDeleteCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *cli.Conn) error { return s.DeleteChannel(ctx, c.Account, c.ID) })
}

type channelRotateCmd struct {
	channelRef
	Overlap time.Duration `help:"How long to keep signing webhook requests with both the old and the new secret, such as 24h. Default: the old secret stops being used immediately." placeholder:"DURATION"`
	cli.AdminFlags
}

func (c *channelRotateCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *cli.Conn) error {
		made, err := s.RotateChannel(ctx, c.Account, c.ID, c.Overlap)
		return withSecret(s, made, err)
	})
}

var deliveryColumns = []cli.Column[client.Delivery]{
	{Title: "DELIVERY", Cell: func(d client.Delivery) string { return d.ID }},
	{Title: "EVENT", Cell: func(d client.Delivery) string { return d.Event }},
	{Title: "STATE", Cell: func(d client.Delivery) string { return d.State }},
	{Title: "ATTEMPTS", Number: true, Cell: func(d client.Delivery) string { return fmt.Sprint(len(d.Attempts)) }},
	{Title: "NEXT", Cell: func(d client.Delivery) string { return cli.FormatTime(d.NextAt) }},
	{Title: "LAST RESPONSE", Cell: func(d client.Delivery) string {
		if len(d.Attempts) == 0 {
			return ""
		}
		last := d.Attempts[len(d.Attempts)-1]
		answer := last.Answer
		if short := []rune(answer); len(short) > shownAnswer {
			answer = string(short[:shownAnswer]) + "…"
		}
		if last.Status != 0 {
			return strings.TrimSpace(fmt.Sprint(last.Status, " ", answer))
		}
		return answer
	}},
}

// shownAnswer is how much of a receiver's answer a table shows. JSON has all that is kept.
const shownAnswer = 60

type channelTestCmd struct {
	channelRef
	cli.AdminFlags
}

func (c *channelTestCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *cli.Conn) error { return cli.Table(s, deliveryColumns).One(s.TestChannel(ctx, c.Account, c.ID)) })
}

type channelDeliveriesCmd struct {
	channelRef
	Limit int `help:"Maximum rows; 0 for all." default:"100" placeholder:"N"`
	cli.AdminFlags
}

func (c *channelDeliveriesCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *cli.Conn) error {
		return cli.Table(s, deliveryColumns).UpTo(s.Deliveries(ctx, c.Account, c.ID), c.Limit)
	})
}

type channelReplayCmd struct {
	channelRef
	Delivery string `arg:"" help:"ID of the delivery (dlv_…)."`
	cli.AdminFlags
}

func (c *channelReplayCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *cli.Conn) error {
		return cli.Table(s, deliveryColumns).One(s.ReplayDelivery(ctx, c.Account, c.ID, c.Delivery))
	})
}
