package ops

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"encoding/base64"
	"net/http"
	"net/mail"
	"net/netip"
	"net/url"
	"slices"
	"time"

	"github.com/oklog/ulid/v2"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/admin/internal/attention"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/notice"
	"github.com/bursar-dev/bursar/fsm/people"
	mailer "github.com/bursar-dev/bursar/internal/mail"
	"github.com/bursar-dev/bursar/internal/secreturl"
)

func (h *Handlers) channelRoutes() {
	const path, one = "/v1/accounts/{account}/channels", "/v1/accounts/{account}/channels/{id}"
	api.Handle(h.API, api.Route{Method: http.MethodGet, Path: path, ID: "list-channels", Tag: "alerts",
		Summary: "List an account's alert channels", Reach: api.OfAccount, Needs: "alert:read", At: api.Anywhere}, h.listChannels)
	api.Handle(h.API, api.Route{Method: http.MethodGet, Path: one, ID: "get-channel", Tag: "alerts",
		Summary: "Get a channel, without its secret", Reach: api.OfAccount, Needs: "alert:read", At: api.InHandler}, h.getChannel)
	api.Handle(h.API, api.Route{Method: http.MethodPut, Path: one, ID: "put-channel", Tag: "alerts",
		Summary: "Create or change an alert channel: a webhook, Slack or email. A new webhook's secret is returned only once", Reach: api.OfAccount, Needs: "alert:write", At: api.InHandler}, h.putChannel)
	api.Handle(h.API, api.Route{Method: http.MethodDelete, Path: one, ID: "delete-channel", Tag: "alerts",
		Summary: "Delete a channel with its deliveries", Reach: api.OfAccount, Needs: "alert:write", At: api.InHandler}, h.deleteChannel)
	api.Handle(h.API, api.Route{Method: http.MethodPost, Path: one + "/rotate", ID: "rotate-channel", Tag: "alerts",
		Summary: "Rotate a webhook's secret; previous secrets also sign until the overlap ends", Reach: api.OfAccount, Needs: "alert:write", At: api.InHandler}, h.rotateChannel)
	api.Handle(h.API, api.Route{Method: http.MethodPost, Path: one + "/test", ID: "test-channel", Tag: "alerts",
		Summary: "Send a test alert and return the result", Reach: api.OfAccount, Needs: "alert:write", At: api.InHandler}, h.testChannel)
	api.Handle(h.API, api.Route{Method: http.MethodGet, Path: one + "/deliveries", ID: "list-deliveries", Tag: "alerts",
		Summary: "A channel's latest deliveries with their attempts, newest first", Reach: api.OfAccount, Needs: "alert:read", At: api.InHandler}, h.listDeliveries)
	api.Handle(h.API, api.Route{Method: http.MethodPost, Path: one + "/deliveries/{delivery}/replay", ID: "replay-delivery", Tag: "alerts",
		Summary: "Retry a finished delivery under the same id", Reach: api.OfAccount, Needs: "alert:write", At: api.InHandler}, h.replayDelivery)
}

type listChannelsInput struct {
	Account  string `path:"account"`
	Unsolved bool   `query:"unsolved" doc:"only failing channels, and no webhook that was edited after its last attempt"`
}

func (h *Handlers) listChannels(ctx context.Context, in *listChannelsInput) (*api.Response[client.List[client.Channel]], error) {
	out := &api.Response[client.List[client.Channel]]{Body: client.List[client.Channel]{Items: []client.Channel{}}}
	index, err := h.View(func(v *fsm.View) error {
		may := api.Sees(ctx, v, in.Account, "alert:read")
		for _, c := range notice.Of(v).Channels(in.Account) {
			if may == nil || may(placeOf(c)) {
				out.Body.Items = append(out.Body.Items, wireChannel(c))
			}
		}
		return api.MustHaveAccount(v, in.Account)
	})
	for i := range out.Body.Items {
		err = cmp.Or(err, h.noteFailing(in.Account, &out.Body.Items[i]))
	}
	if in.Unsolved {
		isSolved := func(c client.Channel) bool {
			return h.attention.IsSolved(ctx, in.Account, attention.Channel{Channel: &c})
		}
		out.Body.Items = slices.DeleteFunc(out.Body.Items, isSolved)
	}
	out.Index = index
	return out, err
}

func (h *Handlers) getChannel(ctx context.Context, in *api.ObjectInput) (*api.Response[client.Channel], error) {
	c, index, err := h.channel(ctx, in.Account, in.ID, "alert:read")
	if err != nil {
		return nil, err
	}
	out := &api.Response[client.Channel]{Index: index, Body: wireChannel(c)}
	return out, h.noteFailing(in.Account, &out.Body)
}

// noteFailing says why an active channel does not deliver, if that is known, and what that has led to.
func (h *Handlers) noteFailing(account string, c *client.Channel) (err error) {
	var health notice.Health
	var stored *notice.Channel
	var listed []string
	h.Machine().View(func(v *fsm.View) {
		health, c.Pending = notice.Of(v).Health(account, c.ID)
		stored = cmp.Or(notice.Of(v).Channel(account, c.ID), new(notice.Channel))
		listed = stored.Listed(v)
	})
	c.Dropped, c.DroppedAt = health.Dropped, api.MomentOrNull(health.DroppedAt)
	switch {
	case c.Status != "active":
	case c.Type == notice.Email && h.Outside().Mail == nil:
		c.Failing = mailer.ErrNoServer.Error()
	case c.Type == notice.Email && !stored.Concerned && len(listed) == 0:
		c.Failing = notice.NobodyListed
	default:
		c.Failing, err = notice.Failure(h.Machine(), account, c.ID)
		c.Failing = secreturl.Scrub(c.Failing, h.wholeURL(stored))
		if c.Failing == "" && health.FailingSince != 0 && c.Pending > 0 { // the latest of a backlog have not been tried
			c.Failing = "every attempt has failed since " + api.Moment(health.FailingSince).Format(time.RFC3339)
		}
	}
	return err
}

// placeOf returns the entity that a channel is for. There a caller needs his permission.
func placeOf(c *notice.Channel) string { return cmp.Or(c.Entity, c.Account) }

// channel reads a channel that must be there, for a caller who must have a permission where it belongs.
func (h *Handlers) channel(ctx context.Context, account, id string, needs people.Permission) (c *notice.Channel, index uint64, err error) {
	index, err = h.View(func(v *fsm.View) error {
		if err := api.MustHaveAccount(v, account); err != nil {
			return err
		}
		if c = notice.Of(v).Channel(account, id); c == nil {
			return api.NotFound("There is no alert channel %q.", id)
		}
		return nil
	})
	if err == nil {
		err = h.Allow(ctx, account, needs, placeOf(c))
	}
	return c, index, err
}

type putChannelInput struct {
	Account string `path:"account"`
	ID      string `path:"id"`
	Body    client.Channel
}

func (h *Handlers) putChannel(ctx context.Context, in *putChannelInput) (*api.Response[client.Channel], error) {
	x := &in.Body
	c := &notice.Channel{Account: in.Account, ID: in.ID, Type: x.Type, URL: x.URL, To: x.To, Events: x.Events, Entity: api.OrEmpty(x.Entity), Concerned: x.ToConcerned}
	if len(c.Events) == 0 {
		c.Events = []string{"*"}
	}
	if x.Status == "disabled" {
		c.Disabled = "an administrator disabled it"
	}
	var old *notice.Channel
	h.Machine().View(func(v *fsm.View) { old = notice.Of(v).Channel(in.Account, in.ID) })
	places := []string{placeOf(c)}
	if old != nil {
		places = append(places, placeOf(old))
	}
	if err := h.Allow(ctx, in.Account, "alert:write", places...); err != nil {
		return nil, err
	}
	if err := api.KeepURL(&c.URL, cmp.Or(old, new(notice.Channel)).URL); err != nil {
		return nil, err
	}
	if err := h.checkReceiver(c); err != nil {
		return nil, err
	}
	if err := h.sealSlackURL(ctx, c, old); err != nil {
		return nil, err
	}
	secret := ""
	if c.Type == notice.Webhook && (old == nil || len(old.Secrets) == 0) {
		var err error
		if secret, c.Secrets, err = h.newChannelSecret(ctx, c.Account, c.ID); err != nil {
			return nil, err
		}
	}
	if err := h.Propose(ctx, notice.Body(notice.Command{Put: c, Part: h.managedPart(ctx, c)})); err != nil {
		return nil, err
	}
	return h.withSecret(ctx, c.Account, c.ID, secret, c.Secrets)
}

// managedPart returns the entity at which the caller may manage a channel, or "" if they manage those of the whole account.
func (h *Handlers) managedPart(ctx context.Context, c *notice.Channel) (part string) {
	h.Machine().View(func(v *fsm.View) {
		rights := api.Caller(ctx).In(c.Account)
		whole := people.Of(v).Judge(v, rights, "alert:write", c.Account)
		if !whole.Allowed() {
			part = cmp.Or(rights.Within, people.Of(v).Judge(v, rights, "alert:write", placeOf(c)).At)
		}
	})
	return part
}

// withSecret answers with a channel, and with the secret that was made for it if the channel has it. A
// write of somebody else may have been first.
func (h *Handlers) withSecret(ctx context.Context, account, id, secret string, made []notice.Secret) (*api.Response[client.Channel], error) {
	c, index, err := h.channel(ctx, account, id, "alert:write")
	if err != nil {
		return nil, err
	}
	out := &api.Response[client.Channel]{Index: index, Body: wireChannel(c)}
	if secret != "" && len(c.Secrets) > 0 && bytes.Equal(c.Secrets[0].Sealed, made[0].Sealed) {
		out.Body.Secret = secret
	}
	_ = h.noteFailing(account, &out.Body) // the secret is shown only now, so nothing may keep it back
	return out, nil
}

// secretPrefixWebhook begins the secret of a webhook, as Standard Webhooks has it.
const secretPrefixWebhook = "whsec_"

func (h *Handlers) newChannelSecret(ctx context.Context, account, id string) (secret string, sealed []notice.Secret, err error) {
	var b [32]byte
	rand.Read(b[:]) // never fails: crypto/rand aborts the process instead
	secret = secretPrefixWebhook + base64.StdEncoding.EncodeToString(b[:])
	s, err := h.Seal(ctx, secret, account, notice.SecretField(id))
	return secret, []notice.Secret{{Sealed: s}}, err
}

// checkReceiver checks where a channel's messages go, as far as that can be known before a call.
func (h *Handlers) checkReceiver(c *notice.Channel) error {
	if c.Type == notice.Email {
		for _, to := range c.To {
			if parsed, err := mail.ParseAddress(to); err != nil || parsed.Address != to {
				return api.InvalidField("to", "The recipient %q is not a valid email address. Write it as ada@example.com.", to)
			}
		}
		return nil
	}
	u, err := url.Parse(c.URL)
	if err != nil || u.Scheme != "https" && u.Scheme != "http" || u.Hostname() == "" {
		return api.InvalidField("url", "The URL is not valid. Write it as https://example.com/alerts.")
	}
	if u.User != nil {
		return api.InvalidField("url", "The URL must not contain a user name or password. Remove them. Your server can authenticate alerts by verifying the webhook's signature instead.")
	}
	if u.Scheme == "http" {
		ip, err := netip.ParseAddr(u.Hostname())
		if len(h.Outside().Allow) == 0 || err == nil && !h.Outside().Allow.Includes(ip) {
			return api.InvalidField("url", "The URL must begin with https://. To use plain http, ask an operator to allow the address (--outbound-allow).")
		}
	}
	return nil
}

// sealSlackURL encrypts the URL of a Slack channel, which is its only credential, and leaves the mask. old may be nil.
func (h *Handlers) sealSlackURL(ctx context.Context, c, old *notice.Channel) (err error) {
	mask := secreturl.Mask(c.URL)
	if c.Type != notice.Slack || c.URL == mask || secreturl.IsMasked(c.URL) {
		return nil
	}
	if old != nil && old.Type == notice.Slack && h.wholeURL(old) == c.URL { // sealed anew, it would be audited as changed
		c.URL = old.URL
		c.Sealed = old.Sealed
		return nil
	}
	if !h.Vault().HasMasterKey() && mask != notice.SlackMask { // a compatible server has never needed the key
		return nil
	}
	c.Sealed, err = h.Seal(ctx, c.URL, c.Account, notice.URLField(c.ID))
	c.URL = mask
	return err
}

// wholeURL returns the URL that a channel calls, or its mask if this node cannot decrypt it.
func (h *Handlers) wholeURL(c *notice.Channel) string {
	if !h.Vault().HasMasterKey() {
		return c.URL
	}
	opened, _ := h.Vault().Open(c.Sealed, c.Account, notice.URLField(c.ID))
	return cmp.Or(opened, c.URL)
}

func (h *Handlers) deleteChannel(ctx context.Context, in *api.ObjectInput) (*api.Done, error) {
	if _, _, err := h.channel(ctx, in.Account, in.ID, "alert:write"); err != nil {
		return nil, err
	}
	if err := h.Propose(ctx, notice.Body(notice.Command{Delete: &notice.Name{Account: in.Account, ID: in.ID}})); err != nil {
		return nil, err
	}
	return &api.Done{Index: h.Applied()}, nil
}

type rotateChannelInput struct {
	Account string `path:"account"`
	ID      string `path:"id"`
	Body    client.Rotation
}

func (h *Handlers) rotateChannel(ctx context.Context, in *rotateChannelInput) (*api.Response[client.Channel], error) {
	c, _, err := h.channel(ctx, in.Account, in.ID, "alert:write")
	if err != nil {
		return nil, err
	}
	secret, made := "", []notice.Secret{{}}
	if c.Type == notice.Webhook { // others are refused, because they have none
		if secret, made, err = h.newChannelSecret(ctx, in.Account, in.ID); err != nil {
			return nil, err
		}
	}
	rotate := notice.Rotate{Account: in.Account, ID: in.ID, Sealed: made[0].Sealed, OverlapMS: in.Body.OverlapMS}
	if err := h.Propose(ctx, notice.Body(notice.Command{Rotate: &rotate})); err != nil {
		return nil, err
	}
	return h.withSecret(ctx, in.Account, in.ID, secret, made)
}

// testPatience is how long a test waits for its first attempt.
const testPatience = 5 * time.Second

func (h *Handlers) testChannel(ctx context.Context, in *api.ObjectInput) (*api.Response[client.Delivery], error) {
	if _, _, err := h.channel(ctx, in.Account, in.ID, "alert:write"); err != nil {
		return nil, err
	}
	id := ulid.Make()
	if err := h.Propose(ctx, notice.Body(notice.Command{Test: &notice.Test{Account: in.Account, ID: in.ID, Delivery: id}})); err != nil {
		return nil, err
	}
	for end := time.Now().Add(testPatience); ; {
		out, err := h.delivery(in.Account, in.ID, id)
		if err != nil || len(out.Body.Attempts) > 0 || time.Now().After(end) {
			return out, err
		}
		select {
		case <-time.After(testPatience / 100):
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

// delivery reads a delivery that must be there.
func (h *Handlers) delivery(account, channel string, id ulid.ULID) (*api.Response[client.Delivery], error) {
	index := h.Applied()
	d, err := notice.Read(h.Machine(), account, channel, id)
	if err == nil && d == nil {
		err = api.NotFound("The alert channel %q has no delivery %q.", channel, notice.IDPrefix+id.String())
	}
	if err != nil {
		return nil, err
	}
	return &api.Response[client.Delivery]{Index: index, Body: wireDelivery(d)}, nil
}

type listDeliveriesInput struct {
	Account string `path:"account"`
	ID      string `path:"id"`
	Limit   int    `query:"limit" minimum:"1" maximum:"1000" default:"100"`
	After   string `query:"after" doc:"the next cursor of the previous page"`
}

func (h *Handlers) listDeliveries(ctx context.Context, in *listDeliveriesInput) (*api.Response[client.List[client.Delivery]], error) {
	c, index, err := h.channel(ctx, in.Account, in.ID, "alert:read")
	if err != nil {
		return nil, err
	}
	if _, ok := notice.ParseID(in.After); !ok && in.After != "" {
		return nil, api.InvalidField("after", "The cursor is not from this list. Start again from the first page.")
	}
	deliveries, next, err := notice.List(h.Machine(), in.Account, in.ID, in.After, in.Limit)
	if err != nil {
		return nil, err
	}
	address := h.wholeURL(c)
	for _, d := range deliveries {
		for i := range d.Attempts { // releases up to 0.8.0 stored a response that quotes the URL as it came
			d.Attempts[i].Answer = secreturl.Scrub(d.Attempts[i].Answer, address)
		}
	}
	return &api.Response[client.List[client.Delivery]]{Index: index, Body: api.ListOf(deliveries, next, wireDelivery)}, nil
}

type deliveryInput struct {
	Account  string `path:"account"`
	ID       string `path:"id"`
	Delivery string `path:"delivery"`
}

func (h *Handlers) replayDelivery(ctx context.Context, in *deliveryInput) (*api.Response[client.Delivery], error) {
	if _, _, err := h.channel(ctx, in.Account, in.ID, "alert:write"); err != nil {
		return nil, err
	}
	id, _ := notice.ParseID(in.Delivery)
	d, err := notice.Read(h.Machine(), in.Account, in.ID, id)
	if err == nil && d == nil {
		err = api.NotFound("The alert channel %q has no delivery %q.", in.ID, in.Delivery)
	}
	if err == nil {
		err = h.Propose(ctx, notice.Body(notice.Command{Replay: d}))
	}
	if err != nil {
		return nil, err
	}
	return h.delivery(in.Account, in.ID, id)
}

func wireChannel(c *notice.Channel) client.Channel {
	x := client.Channel{
		ID: c.ID, Type: c.Type, URL: c.URL, To: c.To, Events: api.OrNone(c.Events), Entity: api.OrNull(c.Entity), Status: "active", Reason: c.Disabled,
		ToConcerned: c.Concerned,
		CreatedAt:   api.MomentOrNull(c.CreatedAt), UpdatedAt: api.MomentOrNull(c.UpdatedAt),
	}
	if c.Disabled != "" {
		x.Status = "disabled"
	}
	return x
}

func wireDelivery(d *notice.Delivery) client.Delivery {
	x := client.Delivery{ID: d.Name(), Event: d.Alert.Event, Alert: d.Alert.Seq, State: d.State, Attempts: []client.Attempt{}, NextAt: api.MomentOrNull(d.NextAt)}
	for _, t := range d.Attempts {
		x.Attempts = append(x.Attempts, client.Attempt{At: api.Moment(t.At), Status: t.Status, TookMS: t.TookMS, Answer: t.Answer})
	}
	return x
}
