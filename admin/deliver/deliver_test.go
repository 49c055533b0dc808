package deliver

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/oklog/ulid/v2"
	standardwebhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/notice"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/mail"
	"github.com/bursar-dev/bursar/internal/outbound"
)

// rig is a state machine whose log is this process, and a leader's duty over it.
type rig struct {
	t  *testing.T
	m  *fsm.Machine
	mu sync.Mutex
	at uint64
}

func newRig(t *testing.T) *rig {
	m, err := fsm.Open("state", fsm.Options{FS: vfs.NewMem(), Logger: slog.New(slog.DiscardHandler), Modules: map[uint8]fsm.Module{notice.ID: notice.New(), people.ID: people.New(), access.ID: access.New()}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { m.Close() })
	r := &rig{t: t, m: m}
	r.must(fsm.Init{ClusterID: "test", Shares: 5, MaxStalenessMS: 10_000, Version: schema.LatestVersion})
	r.must(fsm.PutEntityTypes{Items: []schema.EntityType{{ID: "team", Name: "Team"}}})
	r.must(fsm.PutAccount{ID: "acme", Name: "Acme"})
	return r
}

func (r *rig) propose(_ context.Context, body fsm.Body) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	data, err := fsm.Encode(&fsm.Command{ID: ulid.Make().String(), At: time.Now().UnixMilli(), Body: body})
	if err != nil {
		return err
	}
	r.at++
	o, err := r.m.Apply([]fsm.Entry{{Index: r.at, Term: 1, Data: data}})
	if err == nil && o[0].Err != nil {
		err = o[0].Err
	}
	return err
}

func (r *rig) must(body fsm.Body) {
	r.t.Helper()
	if err := r.propose(context.Background(), body); err != nil {
		r.t.Fatal(err)
	}
}

func (r *rig) channel(c notice.Channel) {
	r.t.Helper()
	c.Account, c.Events = "acme", []string{"key.*"}
	if c.Type == notice.Webhook && c.Secrets == nil {
		c.Secrets = []notice.Secret{{Sealed: []byte("whsec_" + secretOne)}}
	}
	r.must(notice.Body(notice.Command{Put: &c}))
}

const (
	secretOne = "MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw"
	secretTwo = "YWxsIHdlIG5lZWQgaXMgYSBzZWNyZXQ="
)

// alert makes an alert, which every channel wants.
func (r *rig) alert(target string) {
	r.must(notice.Body(notice.Command{Report: &notice.Report{Alert: schema.Alert{Event: schema.EventKeyCreated, Account: "acme", Target: target}}}))
}

// lead runs the duty until the test ends or stop is called.
func (r *rig) lead(mailer *mail.Sender, schedule ...time.Duration) (stop func()) {
	d := New(Config{
		Machine: r.m, Mail: mailer, Schedule: schedule, Allow: outbound.Addresses{netip.MustParsePrefix("127.0.0.0/8")}, Log: slog.New(slog.DiscardHandler),
		Open: func(sealed []byte, _, _ string) (string, error) { return string(sealed), nil },
		Wire: func(a *schema.Alert) client.Alert {
			return client.Alert{Seq: a.Seq, Event: a.Event, At: time.UnixMilli(a.At).UTC(), Entity: a.Entity, Target: a.Target}
		},
	})
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan struct{})
	go func() { defer close(ended); d.Run(ctx, r.propose) }()
	stop = func() { cancel(); <-ended }
	r.t.Cleanup(stop)
	return stop
}

// deliveries returns a channel's deliveries, oldest first.
func (r *rig) deliveries(channel string) []notice.Delivery {
	r.t.Helper()
	all, _, err := notice.List(r.m, "acme", channel, "", 1000)
	if err != nil {
		r.t.Fatal(err)
	}
	slices.Reverse(all)
	return all
}

// eventually waits for something that has to become true.
func (r *rig) eventually(what string, f func() bool) {
	r.t.Helper()
	for end := time.Now().Add(30 * time.Second); !f(); {
		if time.Now().After(end) {
			r.t.Fatalf("never: %s", what)
		}
		time.Sleep(5 * time.Millisecond)
	}
}

// receiver is a webhook's other end.
type receiver struct {
	*httptest.Server
	mu     sync.Mutex
	got    []*http.Request
	bodies []string
}

func receive(t *testing.T, answer func(n int, w http.ResponseWriter, r *http.Request)) *receiver {
	x := &receiver{}
	x.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		x.mu.Lock()
		x.got, x.bodies = append(x.got, r), append(x.bodies, string(body))
		n := len(x.got)
		x.mu.Unlock()
		answer(n, w, r)
	}))
	t.Cleanup(x.Close)
	return x
}

func (x *receiver) count() int {
	x.mu.Lock()
	defer x.mu.Unlock()
	return len(x.got)
}

func fine(int, http.ResponseWriter, *http.Request) {}

func TestAReceiverThatHangsOrFailsHoldsUpNobodyElse(t *testing.T) {
	r := newRig(t)
	end := make(chan struct{})
	hangs := receive(t, func(_ int, _ http.ResponseWriter, r *http.Request) {
		select {
		case <-end:
		case <-r.Context().Done():
		}
	})
	defer close(end)
	fails := receive(t, func(n int, w http.ResponseWriter, _ *http.Request) {
		if n <= 40 {
			http.Error(w, "we are down", http.StatusServiceUnavailable)
		}
	})
	answers := receive(t, fine)
	for id, x := range map[string]*receiver{"a-hangs": hangs, "b-fails": fails, "c-answers": answers} {
		r.channel(notice.Channel{ID: id, Type: notice.Webhook, URL: x.URL})
	}
	r.lead(nil, 0, 50*time.Millisecond, 100*time.Millisecond, 200*time.Millisecond, 400*time.Millisecond, 800*time.Millisecond, 1600*time.Millisecond, 3200*time.Millisecond, time.Minute)
	const alerts = 20
	for i := range alerts {
		r.alert(fmt.Sprint("key_", i))
	}
	done := func(channel string) func() bool {
		return func() bool {
			return !slices.ContainsFunc(r.deliveries(channel), func(d notice.Delivery) bool { return d.State != notice.Delivered })
		}
	}
	r.eventually("the one that answers has all", done("c-answers"))
	for _, d := range r.deliveries("c-answers") {
		if len(d.Attempts) != 1 {
			t.Errorf("%d attempts where one was enough", len(d.Attempts))
		}
		if late := d.Attempts[0].At - d.Since; late > 5_000 {
			t.Errorf("delivered %d ms after its alert", late)
		}
	}
	r.eventually("the one that failed has all", done("b-fails"))
	ids, bodies := map[string]string{}, 0
	for i, req := range fails.got {
		id := req.Header.Get("webhook-id")
		if before, again := ids[id]; again && before != fails.bodies[i] {
			t.Errorf("%s came with another body:\n%s\n%s", id, before, fails.bodies[i])
		}
		ids[id] = fails.bodies[i]
		bodies++
	}
	if len(ids) != alerts || bodies <= alerts {
		t.Errorf("%d ids in %d calls, want %d ids in more calls", len(ids), bodies, alerts)
	}
	if n := hangs.count(); n == 0 || n > callsPerChannel {
		t.Errorf("%d calls are under way to the one that hangs, want 1 to %d", n, callsPerChannel)
	}
}

func TestDeliveriesFollowTheScheduleAndThenAreKeptForReplay(t *testing.T) {
	r := newRig(t)
	broken := true
	x := receive(t, func(_ int, w http.ResponseWriter, r *http.Request) {
		if broken {
			http.Redirect(w, r, "/elsewhere", http.StatusFound)
		}
	})
	r.channel(notice.Channel{ID: "hook", Type: notice.Webhook, URL: x.URL})
	r.lead(nil, 0, 100*time.Millisecond, 300*time.Millisecond)
	r.alert("key_1")
	r.eventually("it is dead", func() bool { d := r.deliveries("hook"); return len(d) == 1 && d[0].State == notice.Dead })
	d := r.deliveries("hook")[0]
	if len(d.Attempts) != 3 || d.Attempts[0].Status != http.StatusFound {
		t.Fatalf("attempts %+v", d.Attempts)
	}
	for i, after := range []int64{0, 100, 300} {
		if got := d.Attempts[i].At - d.Since; got < after {
			t.Errorf("attempt %d came %d ms after the alert, want %d", i+1, got, after)
		}
	}
	broken = false
	r.must(notice.Body(notice.Command{Replay: &d}))
	r.eventually("the replay arrives", func() bool { return r.deliveries("hook")[0].State == notice.Delivered })
	if first, last := x.got[0].Header.Get("webhook-id"), x.got[3].Header.Get("webhook-id"); first != last || first != d.Name() {
		t.Errorf("the replay has id %s, the delivery %s", last, first)
	}
}

func TestARateLimitPausesTheChannelAndUsesNoAttempt(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	limited := receive(t, func(_ int, w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Retry-After", "3600")
		w.WriteHeader(http.StatusTooManyRequests)
	})
	other := receive(t, fine)
	r.channel(notice.Channel{ID: "hook", Type: notice.Webhook, URL: limited.URL})
	r.channel(notice.Channel{ID: "other", Type: notice.Webhook, URL: other.URL})
	r.lead(nil, 0, time.Hour)
	r.alert("first")
	r.eventually("an attempt", func() bool { return len(r.deliveries("hook")[0].Attempts) > 0 })
	const alerts = 20
	for i := range alerts {
		r.alert(fmt.Sprint("key_", i))
	}
	r.eventually("the other channel has all", func() bool { return other.count() == 1+alerts })
	if d := r.deliveries("hook")[0]; limited.count() != 1 || d.Failed != 0 || d.State != notice.Pending || d.NextAt-d.Since < time.Hour.Milliseconds() {
		t.Errorf("%d calls, and the delivery is %+v", limited.count(), d)
	}
	repaired := receive(t, fine)
	r.channel(notice.Channel{ID: "hook", Type: notice.Webhook, URL: repaired.URL})
	r.eventually("a new URL ends the pause", func() bool { return repaired.count() >= alerts })
}

func TestARateLimitLosesADeliveryOnlyIfNothingPassesForTheWholeSchedule(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	limits := func(passes func(n int) bool) string {
		return receive(t, func(n int, w http.ResponseWriter, _ *http.Request) {
			if !passes(n) {
				w.WriteHeader(http.StatusTooManyRequests)
			}
		}).URL
	}
	r.channel(notice.Channel{ID: "slow", Type: notice.Webhook, URL: limits(func(n int) bool { return n > 1 })})
	r.channel(notice.Channel{ID: "shut", Type: notice.Webhook, URL: limits(func(int) bool { return false })})
	r.alert("key_1")
	r.lead(nil, time.Millisecond) // one attempt
	r.eventually("it arrives", func() bool { return r.deliveries("slow")[0].State == notice.Delivered })
	r.eventually("it is dead", func() bool { return r.deliveries("shut")[0].State == notice.Dead })
}

func TestGoneDisablesAChannel(t *testing.T) {
	r := newRig(t)
	x := receive(t, func(_ int, w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusGone) })
	r.channel(notice.Channel{ID: "hook", Type: notice.Webhook, URL: x.URL})
	r.lead(nil, 0, time.Minute)
	r.alert("key_1")
	r.eventually("the channel is disabled", func() (off bool) {
		r.m.View(func(v *fsm.View) { off = notice.Of(v).Channel("acme", "hook").Disabled != "" })
		return off
	})
	r.alert("key_2")
	if d := r.deliveries("hook"); len(d) != 1 || d[0].State != notice.Dead {
		t.Errorf("deliveries %+v", d)
	}
}

func TestBothSecretsSignDuringTheOverlap(t *testing.T) {
	r := newRig(t)
	x := receive(t, fine)
	r.channel(notice.Channel{ID: "hook", Type: notice.Webhook, URL: x.URL})
	r.must(notice.Body(notice.Command{Rotate: &notice.Rotate{Account: "acme", ID: "hook", Sealed: []byte("whsec_" + secretTwo), OverlapMS: 60_000}}))
	r.lead(nil)
	r.alert("key_1")
	r.eventually("it arrives", func() bool { return x.count() == 1 })
	for _, secret := range []string{secretOne, secretTwo} {
		w, err := standardwebhooks.NewWebhook(secret)
		if err != nil {
			t.Fatal(err)
		}
		if err := w.Verify([]byte(x.bodies[0]), x.got[0].Header); err != nil {
			t.Errorf("secret %s: %v", secret, err)
		}
	}
	var body struct {
		Type, Timestamp string
		Data            client.Alert
	}
	if err := json.Unmarshal([]byte(x.bodies[0]), &body); err != nil || body.Type != schema.EventKeyCreated || body.Data.Target != "key_1" {
		t.Errorf("body %s, %v", x.bodies[0], err)
	}
}

func TestTheNextLeaderGoesOnUnderTheSameID(t *testing.T) {
	r := newRig(t)
	reached, end := make(chan struct{}, 1), make(chan struct{})
	x := receive(t, func(n int, _ http.ResponseWriter, r *http.Request) {
		if n == 1 {
			reached <- struct{}{}
			select {
			case <-end:
			case <-r.Context().Done():
			}
		}
	})
	defer close(end)
	r.channel(notice.Channel{ID: "hook", Type: notice.Webhook, URL: x.URL})
	stop := r.lead(nil)
	r.alert("key_1")
	<-reached
	stop() // while the call is under way
	r.lead(nil)
	r.eventually("it is delivered", func() bool { return r.deliveries("hook")[0].State == notice.Delivered })
	if a, b := x.got[0].Header.Get("webhook-id"), x.got[1].Header.Get("webhook-id"); a != b {
		t.Errorf("ids %s and %s", a, b)
	}
}

func TestSlackSeesNoMentions(t *testing.T) {
	r := newRig(t)
	x := receive(t, fine)
	r.must(fsm.PutEntities{Account: "acme", Items: []schema.Entity{{ID: "evil", Type: "team", Name: "<!channel> & co"}}})
	r.channel(notice.Channel{ID: "slack", Type: notice.Slack, URL: "https://hooks.slack.example/…", Sealed: []byte(x.URL)})
	r.lead(nil)
	r.must(notice.Body(notice.Command{Report: &notice.Report{Alert: schema.Alert{
		Event: schema.EventKeyCreated, Account: "acme", Entity: "evil", Target: "key_1",
	}}}))
	r.eventually("it arrives", func() bool { return x.count() == 1 })
	var body struct{ Text string }
	if err := json.Unmarshal([]byte(x.bodies[0]), &body); err != nil || !strings.HasPrefix(body.Text, "&lt;!channel&gt; &amp; co has a new API key") {
		t.Errorf("text %q, %v", body.Text, err)
	}
	if raw := string(x.bodies[0]); !strings.Contains(raw, `"mrkdwn":false`) || !strings.Contains(raw, `"type":"plain_text"`) {
		t.Errorf("Slack would read names as markup: %s", raw)
	}
}

func TestAPersonGetsOneMailAMinute(t *testing.T) {
	r := newRig(t)
	var mu sync.Mutex
	var sent strings.Builder
	mails := func() string { mu.Lock(); defer mu.Unlock(); return sent.String() }
	r.channel(notice.Channel{ID: "people", Type: notice.Email, To: []string{"ada@acme.test", "bob@acme.test"}})
	r.channel(notice.Channel{ID: "more", Type: notice.Email, To: []string{"ada@acme.test"}})
	for i := range 3 {
		r.alert(fmt.Sprint("key_", i))
	}
	stop := r.lead(mail.Printer(writer(func(b []byte) { mu.Lock(); defer mu.Unlock(); sent.Write(b) })))
	r.eventually("both have a mail", func() bool { return strings.Contains(mails(), "ada@") && strings.Contains(mails(), "bob@") })
	r.eventually("the log knows it", func() bool {
		return !slices.ContainsFunc(r.deliveries("people"), func(d notice.Delivery) bool { return d.State != notice.Delivered })
	})
	r.alert("key_3")
	stop()
	r.lead(mail.Printer(writer(func(b []byte) { mu.Lock(); defer mu.Unlock(); sent.Write(b) }))) // the next leader keeps the minute, too
	time.Sleep(3 * lookEvery)
	if n := strings.Count(mails(), "Mail to"); n != 2 {
		t.Errorf("%d mails, want one to each:\n%s", n, mails())
	}
	if n := strings.Count(mails(), "key_1"); n != 2 {
		t.Errorf("an alert is in the two mails %d times:\n%s", n, mails())
	}
	if strings.Contains(mails(), "key_3") {
		t.Errorf("a later alert did not wait:\n%s", mails())
	}
}

type writer func([]byte)

func (w writer) Write(b []byte) (int, error) { w(b); return len(b), nil }

func TestOneAccountsAlertsDoNotPushAnothersOutOfAMail(t *testing.T) {
	r := &run{Deliverer: New(Config{Machine: newRig(t).m, Wire: func(a *schema.Alert) client.Alert { return client.Alert{Event: a.Event, Target: a.Target} }})}
	l := &letter{to: "ada@acme.test"}
	add := func(account, target string) {
		l.about = append(l.about, &notice.Delivery{
			Account: account, Alert: schema.Alert{Seq: uint64(len(l.about) + 1), Event: schema.EventKeyCreated, Target: target},
		})
	}
	for range 2 * maxMailAlerts {
		add("abacus", strings.Repeat("noise", 500))
	}
	add("acme", "key_that_matters")
	text := r.compose(l).Text
	for _, want := range []string{"acme: ", "key_that_matters", "and 51 more", "for abacus and acme"} {
		if !strings.Contains(text, want) {
			t.Errorf("the mail lacks %q", want)
		}
	}
	if len(text) > 64<<10 {
		t.Errorf("a mail of %d bytes is not sent", len(text))
	}
}

func TestAResponseThatQuotesTheURLIsStoredWithoutIt(t *testing.T) {
	r := newRig(t)
	quotes := receive(t, func(_ int, w http.ResponseWriter, asked *http.Request) {
		http.Error(w, "Cannot POST "+asked.RequestURI, http.StatusNotFound)
	})
	r.channel(notice.Channel{ID: "hook", Type: notice.Webhook, URL: quotes.URL + "/hooks/x9f2?sig=abc"})
	r.alert("key_1")
	r.lead(nil, time.Hour)
	r.eventually("an attempt", func() bool { return len(r.deliveries("hook")[0].Attempts) > 0 })
	if got := r.deliveries("hook")[0].Attempts[0].Answer; got != "Cannot POST …?…\n" {
		t.Errorf("the stored response is %q", got)
	}
}
