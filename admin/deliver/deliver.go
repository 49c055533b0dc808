package deliver

import (
	"cmp"
	"context"
	"log/slog"
	"maps"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/oklog/ulid/v2"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cluster/duty"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/notice"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/mail"
	"github.com/bursar-dev/bursar/internal/outbound"
	"github.com/bursar-dev/bursar/internal/pause"
)

// Config configures a Deliverer.
type Config struct {
	Machine   *fsm.Machine
	Open      func(sealed []byte, account, field string) (string, error) // decrypts a channel's secrets
	Wire      func(*schema.Alert) client.Alert                           // an alert as the API has it
	Mail      *mail.Sender                                               // nil: mails fail, and say why
	Allow     outbound.Addresses                                         // networks that may be called although they are not public
	PublicURL string                                                     // for links in mails; empty: none
	Schedule  []time.Duration                                            // when a delivery is tried; nil: Schedule
	Log       *slog.Logger
}

// Deliverer makes the deliveries of the cluster while its node leads.
type Deliverer struct {
	Config
	calls   *http.Client // over TLS
	plain   *http.Client // over plain HTTP, to networks that are allowed by name
	ended   *prometheus.CounterVec
	dropped prometheus.Counter
}

const (
	// lookEvery is how often a leader looks for deliveries that are due.
	lookEvery = 100 * time.Millisecond
	// callsPerChannel is how many calls of one channel may be under way.
	callsPerChannel = 8
	// maxOutcomes is how many outcomes are proposed at once.
	maxOutcomes = 500
	// proposeRetry is the pause after a proposal that has failed.
	proposeRetry = 100 * time.Millisecond
)

// New returns a Deliverer. Its Run is a duty.
func New(c Config) *Deliverer {
	if c.Schedule == nil {
		c.Schedule = Schedule
	}
	return &Deliverer{
		Config: c, calls: outbound.Client(c.Allow), plain: outbound.PlainClient(c.Allow),
		ended: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "bursar_delivery_attempts_total", Help: "Alert delivery attempts that this node made as the leader, by channel type and outcome: delivered, pending (to be retried) or dead.",
		}, []string{"type", "state"}),
		dropped: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "bursar_deliveries_dropped_total", Help: "Pending alert deliveries that channels dropped while this node was the leader, because their backlogs were full.",
		}),
	}
}

// place names a channel.
type place struct{ account, id string }

// run is the work of one term.
type run struct {
	*Deliverer
	ctx      context.Context
	propose  func(context.Context, fsm.Body) error
	outcomes chan result
	freed    chan struct{} // capacity 1: a call has ended, so there may be a place for another
	work     sync.WaitGroup

	mailSeenAt  time.Time // these three belong to Run
	dropsSeenAt time.Time
	dropsSeen   map[place]int64

	mu      sync.Mutex
	busy    map[place]int  // calls under way
	failing map[place]bool // the last call has failed
	paused  map[place]channelPause
	out     map[ulid.ULID]bool // deliveries under way, until their outcome is applied
	writing map[string]bool    // people to whom a mail is under way, the same
}

// result is what an attempt leaves to record.
type result struct {
	outcomes []notice.Outcome
	kind     string // type of the channel
	mailed   string // who got a mail; empty: nobody
	wrote    string // to whom a mail was tried
}

// Run implements cluster.Config.Duties.
func (d *Deliverer) Run(ctx context.Context, propose func(context.Context, fsm.Body) error) {
	r := &run{
		Deliverer: d, ctx: ctx, propose: propose, outcomes: make(chan result, maxOutcomes), freed: make(chan struct{}, 1),
		busy: map[place]int{}, failing: map[place]bool{}, out: map[ulid.ULID]bool{}, writing: map[string]bool{},
		paused: map[place]channelPause{},
	}
	r.work.Go(r.record)
	defer r.work.Wait()
	for {
		index, _ := d.Machine.Applied()
		r.reportDrops()
		r.addClusterChannel()
		if r.look(); !r.dueSoon() {
			duty.AwaitEntry(ctx, d.Machine, index)
		}
		select {
		case <-pause.Tick(lookEvery):
		case <-r.freed:
		case <-ctx.Done():
			return
		}
	}
}

// addClusterChannel sees to it that the operators are mailed. It is the leader's job, because only a node knows of a mail server.
func (r *run) addClusterChannel() {
	if !r.Mail.Delivers() {
		return
	}
	var put fsm.Body
	if r.Machine.View(func(v *fsm.View) { put = notice.MissingChannel(v) }); put != nil {
		_ = r.propose(r.ctx, put) // the next round finds it still missing
	}
}

// dueSoon reports whether a delivery is due, or will be within duty.Horizon.
func (r *run) dueSoon() (soon bool) {
	r.Machine.View(func(v *fsm.View) {
		now := max(time.Now().UnixMilli(), v.Now())
		notice.Of(v).Due(now+duty.Horizon.Milliseconds(), func(*notice.Channel, []*notice.Delivery) { soon = true })
	})
	return soon
}

// look starts an attempt of each delivery that is due and has a place.
func (r *run) look() {
	type job struct {
		channel  *notice.Channel
		delivery *notice.Delivery
	}
	var jobs []job
	letters := map[string]*letter{}
	withMail := time.Since(r.mailSeenAt) >= lookEvery/2 // all its deliveries are looked at, so not after each call of a webhook
	if withMail {
		r.mailSeenAt = time.Now()
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	maps.DeleteFunc(r.paused, func(_ place, p channelPause) bool { return time.Now().After(p.until) })
	r.Machine.View(func(v *fsm.View) {
		state := notice.Of(v)
		now := max(time.Now().UnixMilli(), v.Now()) // the clock of the last leader may have been ahead
		mayWrite := func(to string) bool {
			return !r.writing[to] && state.Mailed(to) <= now-notice.MailEvery.Milliseconds()
		}
		state.Due(now, func(c *notice.Channel, due []*notice.Delivery) {
			if c.Type == notice.Email && !withMail {
				return
			}
			at := place{c.Account, c.ID}
			if r.paused[at].channel == c {
				return
			}
			for _, d := range due {
				switch {
				case r.out[d.ID]:
				case c.Type == notice.Email:
					if sortLetter(letters, d, mayWrite) {
						r.out[d.ID] = true
					}
				case r.busy[at] >= r.places(at):
					return
				default:
					r.busy[at]++
					r.out[d.ID] = true
					jobs = append(jobs, job{c, d})
				}
			}
		})
	})
	for _, j := range jobs {
		r.work.Go(func() { r.attempt(j.channel, j.delivery) })
	}
	for _, l := range letters {
		r.writing[l.to] = true
		r.work.Go(func() { r.write(l) })
	}
}

// places returns how many calls of a channel may be under way. r.mu is held.
func (r *run) places(at place) int {
	if r.failing[at] {
		return 1
	}
	return callsPerChannel
}

func (r *run) attempt(c *notice.Channel, d *notice.Delivery) {
	o, ok := r.call(c, d)
	at := place{c.Account, c.ID}
	r.mu.Lock()
	r.busy[at]--
	if r.busy[at] == 0 {
		delete(r.busy, at)
	}
	if delete(r.failing, at); ok && o.State != notice.Delivered {
		r.failing[at] = true
	}
	r.mu.Unlock()
	select {
	case r.freed <- struct{}{}:
	default:
	}
	if ok {
		r.send(result{outcomes: []notice.Outcome{o}, kind: c.Type})
	}
}

func (r *run) write(l *letter) {
	outcomes, ok := r.mail(l)
	if !ok {
		return
	}
	x := result{outcomes: outcomes, kind: notice.Email, wrote: l.to}
	if len(outcomes[0].Done) > 0 {
		x.mailed = l.to
	}
	r.send(x)
}

func (r *run) send(x result) {
	select {
	case r.outcomes <- x:
	case <-r.ctx.Done():
	}
}

// record proposes outcomes, as many at a time as there are.
func (r *run) record() {
	for {
		var all []result
		select {
		case x := <-r.outcomes:
			all = append(all, x)
		case <-r.ctx.Done():
			return
		}
		for n := len(all[0].outcomes); n < maxOutcomes; {
			select {
			case x := <-r.outcomes:
				all = append(all, x)
				n += len(x.outcomes)
				continue
			default:
			}
			break
		}
		if !r.commit(all) {
			return
		}
	}
}

// commit proposes outcomes until they are applied. It returns false when the term ends before that.
func (r *run) commit(all []result) bool {
	record := notice.Record{Mailed: map[string]int64{}}
	for _, x := range all {
		record.Outcomes = append(record.Outcomes, x.outcomes...)
		if x.mailed != "" {
			record.Mailed[x.mailed] = x.outcomes[0].Attempt.At
		}
	}
	for outcomes := range slices.Chunk(record.Outcomes, 2*maxOutcomes) { // one mail may be about any number of alerts
		if !r.proposeUntilApplied(&notice.Record{Outcomes: outcomes, Mailed: record.Mailed}) {
			return false
		}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, x := range all {
		delete(r.writing, x.wrote)
		for _, o := range x.outcomes {
			delete(r.out, o.Delivery)
			state := cmp.Or(o.State, notice.Pending)
			if len(o.Done) > 0 {
				state = notice.Delivered
			}
			r.ended.WithLabelValues(x.kind, state).Inc()
		}
	}
	return true
}

func (r *run) proposeUntilApplied(record *notice.Record) bool {
	for {
		err := r.propose(r.ctx, notice.Body(notice.Command{Record: record}))
		if err == nil {
			return true
		}
		if r.ctx.Err() == nil {
			r.Log.Warn("delivery outcomes cannot be recorded yet", "error", err)
		}
		select {
		case <-time.After(proposeRetry):
		case <-r.ctx.Done():
			return false
		}
	}
}

var (
	descPending = prometheus.NewDesc("bursar_deliveries_pending", "Pending alert deliveries in the whole cluster.", nil, nil)
	descOldest  = prometheus.NewDesc("bursar_deliveries_oldest_pending_seconds", "Age of the oldest pending alert delivery.", nil, nil)
)

// Describe implements prometheus.Collector.
func (d *Deliverer) Describe(ch chan<- *prometheus.Desc) {
	ch <- descPending
	ch <- descOldest
	d.ended.Describe(ch)
	d.dropped.Describe(ch)
}

// Collect implements prometheus.Collector.
func (d *Deliverer) Collect(ch chan<- prometheus.Metric) {
	pending, since, age := 0, int64(0), 0.0
	d.Machine.View(func(v *fsm.View) { pending, since = notice.Of(v).Backlog() })
	if since != 0 {
		age = max(0, time.Since(time.UnixMilli(since)).Seconds())
	}
	ch <- prometheus.MustNewConstMetric(descPending, prometheus.GaugeValue, float64(pending))
	ch <- prometheus.MustNewConstMetric(descOldest, prometheus.GaugeValue, age)
	d.ended.Collect(ch)
	d.dropped.Collect(ch)
}
