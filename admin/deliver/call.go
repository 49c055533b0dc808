package deliver

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	standardwebhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/notice"
	"github.com/bursar-dev/bursar/internal/modelcall/attempt"
	"github.com/bursar-dev/bursar/internal/secreturl"
)

// callTimeout is how long a receiver may take.
const callTimeout = 15 * time.Second

var errDrill = errors.New("this cluster is a drill (a test of a restore), so it sends no alerts")

// call makes one attempt of a delivery to a webhook or to Slack. ok is false if the leader's term ended
// before there was an answer. Then the next leader makes the attempt.
func (r *run) call(c *notice.Channel, d *notice.Delivery) (o notice.Outcome, ok bool) {
	began := time.Now()
	status, answer, retryAfter, err := r.post(c, d)
	if err != nil && r.ctx.Err() != nil {
		return o, false
	}
	o = notice.Outcome{Account: d.Account, Channel: d.Channel, Delivery: d.ID, Attempt: notice.Attempt{
		At: began.UnixMilli(), Status: status, TookMS: time.Since(began).Milliseconds(), Answer: strings.ToValidUTF8(answer, "\uFFFD"),
	}}
	if err != nil {
		o.Attempt.Answer = why(err)
	}
	switch {
	case err == nil && status/100 == 2:
		o.State = notice.Delivered
	case status == http.StatusGone:
		o.State, o.Disable = notice.Dead, "its URL responded with 410 Gone"
	case status == notice.StatusRateLimited:
		o.State = notice.Dead
		if at, again := r.pauseChannel(c, d, retryAfter); again {
			o.State = notice.Pending
			o.NextAt = at
		}
	default:
		o.State = notice.Dead
		if at, again := next(r.Schedule, d, time.Now().UnixMilli(), retryAfter); again {
			o.State, o.NextAt = notice.Pending, at
		}
	}
	return o, true
}

func (r *run) post(c *notice.Channel, d *notice.Delivery) (status int, answer string, retryAfter time.Duration, err error) {
	if r.Machine.IsDrill() {
		return 0, "", 0, errDrill
	}
	ctx, cancel := context.WithTimeout(r.ctx, callTimeout)
	defer cancel()
	req, err := r.request(ctx, c, d)
	if err != nil {
		return 0, "", 0, err
	}
	calls := r.calls
	if req.URL.Scheme == "http" {
		calls = r.plain
	}
	resp, err := calls.Do(req)
	if err != nil {
		return 0, "", 0, err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(io.LimitReader(resp.Body, notice.MaxAnswer))
	answer = secreturl.Scrub(string(text), req.URL.String()) // a page for 404 often quotes the path
	retryAfter, _ = attempt.RetryAfter(resp.Header)
	return resp.StatusCode, answer, retryAfter, err
}

// request builds a delivery's call. Every attempt has the same body and id, and a time and signatures
// of its own.
func (r *run) request(ctx context.Context, c *notice.Channel, d *notice.Delivery) (*http.Request, error) {
	to := c.URL
	if len(c.Sealed) > 0 {
		var err error
		if to, err = r.Open(c.Sealed, c.Account, notice.URLField(c.ID)); err != nil {
			return nil, err
		}
	}
	alert := r.wire(&d.Alert)
	var message any = webhookMessage{d.Alert.Event, alert.At, alert}
	if c.Type == notice.Slack {
		message = slackMessage(sentence(&alert, r.names(&d.Alert, "")), alert.URL, paragraphs(&alert)...)
	}
	body, err := json.Marshal(message)
	if err != nil {
		return nil, err
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, to, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	req.Header.Set("Content-Type", "application/json")
	req.Header.Set("User-Agent", "Bursar")
	if c.Type == notice.Webhook {
		err = r.sign(req.Header, c, d, body)
	}
	return req, err
}

// sign adds the headers of Standard Webhooks, with a signature by each secret that is good now.
func (r *run) sign(h http.Header, c *notice.Channel, d *notice.Delivery, body []byte) error {
	now := time.Now()
	var signatures []string
	for _, s := range c.Secrets {
		if s.Until != 0 && s.Until <= now.UnixMilli() {
			continue
		}
		if fsm.IsDiscarded(s.Sealed) && len(signatures) > 0 { // a rotation has replaced it
			continue
		}
		secret, err := r.Open(s.Sealed, c.Account, notice.SecretField(c.ID))
		if err != nil {
			return err
		}
		signer, err := standardwebhooks.NewWebhook(secret)
		if err != nil {
			return err
		}
		signature, err := signer.Sign(d.Name(), now, body)
		if err != nil {
			return err
		}
		signatures = append(signatures, signature)
	}
	h.Set(standardwebhooks.HeaderWebhookID, d.Name())
	h.Set(standardwebhooks.HeaderWebhookTimestamp, strconv.FormatInt(now.Unix(), 10))
	h.Set(standardwebhooks.HeaderWebhookSignature, strings.Join(signatures, " "))
	return nil
}

// why says what went wrong. It leaves out the URL, which may be a secret.
func why(err error) string {
	if errors.Is(err, context.DeadlineExceeded) {
		return "there was no response within " + callTimeout.String()
	}
	if of, ok := errors.AsType[*url.Error](err); ok {
		err = of.Err
	}
	text := err.Error()
	return cmp.Or(text[:min(len(text), notice.MaxAnswer)], "unknown")
}
