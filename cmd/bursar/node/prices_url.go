package node

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/notice"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/price"
	"github.com/bursar-dev/bursar/fsm/price/catalog"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/input"
	"github.com/bursar-dev/bursar/internal/pause"
	"github.com/bursar-dev/bursar/internal/secreturl"
)

// Bounds of refreshing prices.
const (
	refreshEvery   = 24 * time.Hour
	refreshRetry   = time.Hour // after a failure
	refreshEarly   = time.Hour // while lines have stand-in prices
	refreshTimeout = 2 * time.Minute
	refreshPoll    = 2 * time.Second // for a change of the setting
	maxNamedModels = 4               // in a summary, for each kind of change
	maxRedirects   = 5
	droppedShare   = 10  // a file may take the price of at most one n-th of the imported models
	maxCauseRunes  = 200 // of a failure in the audit trail
)

// actionRefresh is a refresh in the audit trail. One that changes prices has a prices.put, too.
const actionRefresh = "prices.refresh"

// priceRefresh brings the imported prices up to date: when a node begins to lead, when somebody asks, daily, and
// sooner while ledger lines wait for a new model's price.
type priceRefresh struct {
	url     *url.URL // of --prices-url, which replaces all imports and wins over the cluster's setting; may be nil
	merges  bool     // url is the cluster's setting
	request uint64   // see fsm.View.PriceRefreshRequest
	early   bool     // only waiting lines have made this run due
	catalog string   // the built-in prices in the compact form; empty: the node does without them
	machine *fsm.Machine
	log     *slog.Logger
}

// Run implements cluster.Config.Duties.
func (p priceRefresh) Run(ctx context.Context, propose proposer) {
	var schedule refreshSchedule
	for {
		if now := p.withSetting(); now.url != nil {
			_, linesWait, _ := p.machine.NextStandInGroup(ledger.StandInGroup{}) // duty.StandIns logs a failure
			schedule.runIfDue(time.Now(), now.request, linesWait, func(early bool) bool {
				now.early = early
				return now.once(ctx, propose)
			})
		}
		if !pause.For(ctx, refreshPoll) {
			return
		}
	}
}

// refreshSchedule has the times of a leader's next refreshes. The zero value is due.
type refreshSchedule struct {
	served  uint64    // the last request
	regular time.Time // of the next daily run, or its retry
	early   time.Time // before which waiting lines cause no run
}

func (s *refreshSchedule) runIfDue(now time.Time, request uint64, linesWait bool, run func(early bool) (ok bool)) {
	switch {
	case request != s.served, !now.Before(s.regular):
		s.served, s.regular = request, now.Add(refreshEvery)
		if !run(false) {
			s.regular = now.Add(refreshRetry)
		}
	case linesWait && !now.Before(s.early):
		run(true)
	default:
		return
	}
	if linesWait {
		s.early = now.Add(refreshEarly)
		if s.regular.Before(s.early) {
			s.regular = s.early
		}
	}
}

// withSetting returns p with the address that the cluster has now, unless p has its own.
func (p priceRefresh) withSetting() priceRefresh {
	var text string
	p.machine.View(func(v *fsm.View) { text, p.request = v.PriceRefreshURL(), v.PriceRefreshRequest() })
	if p.url == nil {
		p.url, _ = input.PricesURL(text) // nil without one
		p.merges = true
	}
	return p
}

// once refreshes the prices and writes the outcome to the audit trail.
func (p priceRefresh) once(ctx context.Context, propose proposer) (ok bool) {
	shown := secreturl.Mask(p.url.String())
	detail := map[string]string{"url": fmt.Sprintf("%.200s", shown)}
	note := fsm.Note{Action: actionRefresh, Target: "imported"}
	summary, err := p.refresh(ctx, propose)
	if ctx.Err() != nil {
		return false
	}
	if err != nil {
		p.log.Warn("the prices were not refreshed", "url", shown, "error", err)
		note.Reason, detail["cause"] = "not_refreshed", fmt.Sprintf("%.*s", maxCauseRunes, err)
	} else if summary != "" {
		p.log.Warn("the refresh of prices needs a look", "changes", summary)
		detail["changes"] = summary
		p.alert(ctx, propose, summary)
	}
	note.Detail, _ = json.Marshal(detail) // strings can be encoded
	if err := propose(ctx, note); err != nil && ctx.Err() == nil {
		p.log.Warn("the refresh of prices is not in the audit trail", "error", err)
	}
	return err == nil
}

// alert raises price.changed in the operators' account.
func (p priceRefresh) alert(ctx context.Context, propose proposer, summary string) {
	a := schema.Alert{Event: schema.EventPriceChanged, Target: "imported"}
	a.Details, _ = json.Marshal(map[string]string{"summary": summary}) // strings can be encoded
	p.machine.View(func(v *fsm.View) { a.Account = people.Of(v).Operators() })
	if a.Account != "" {
		_ = propose(ctx, notice.Body(notice.Command{Report: &notice.Report{Alert: a}})) // the log and the audit trail have it, too
	}
}

// refresh returns a summary of the changes that need a look, or "".
func (p priceRefresh) refresh(ctx context.Context, propose proposer) (summary string, err error) {
	data, err := p.download(ctx)
	if err != nil {
		return "", err
	}
	m, err := price.ParseMap(data)
	if err != nil {
		return "", err
	}
	if len(price.Dropped(m.Entries, nil)) == 0 {
		return "", errors.New("the file has no prices")
	}
	edition, before, err := p.present()
	if err != nil {
		return "", err
	}
	m.Entries = p.machine.StorablePrices(m.Entries...)
	put := fsm.PutPrices{Entries: m.Entries, Merge: p.merges}
	var heldBack []string
	if p.merges {
		known, err := catalog.Retirements()
		if err != nil {
			return "", err
		}
		price.DropKnownRetirements(m.Entries, known) // or each would copy its model's built-in price into the imports
		put.Entries, heldBack = price.Refresh(before, m.Entries)
	} else if err := p.prepareReplacement(edition.Version, put.Entries); err != nil {
		return "", err
	}
	if len(put.Entries) > 0 && !p.isInForce(put.Entries) {
		if err := propose(ctx, put); err != nil {
			return "", err
		}
	}
	if p.early { // every run holds back the same prices, and one alert a day is enough
		heldBack = nil
	}
	_, after, err := p.present()
	return summarize(before, after, heldBack), err
}

func (p priceRefresh) present() (e schema.PriceEdition, book *price.Book, err error) {
	var now int64
	p.machine.View(func(v *fsm.View) {
		now = max(v.Now(), time.Now().UnixMilli())
		e = v.PriceEditionAt(now)
	})
	book, err = p.machine.Book(e)
	return e, book.At(now), err
}

func (p priceRefresh) isInForce(entries []price.Entry) bool {
	var version schema.PriceVersion
	p.machine.View(func(v *fsm.View) { version, _, _ = v.PricesAt(max(v.Now(), time.Now().UnixMilli())) })
	digest, err := fsm.PriceDigest(entries)
	return err == nil && digest == version.Digest
}

// prepareReplacement gives a file that is to replace a version the announced changes that it lags behind. It refuses a file
// that lacks many of the version's models.
func (p priceRefresh) prepareReplacement(version uint64, entries []price.Entry) error {
	var old []price.Entry
	if version != 0 {
		var err error
		if old, err = p.machine.PriceMap(version); err != nil {
			return err
		}
	}
	builtin, err := price.ParseCompact(p.catalog)
	price.KeepChanges(old, entries, time.Now().UnixMilli())
	price.KeepChanges(builtin, entries, time.Now().UnixMilli())
	if dropped := price.Dropped(old, entries); len(dropped)*droppedShare > len(old) {
		return fmt.Errorf("the new price file drops %d of %d models, such as %q, so it was not applied. To apply it anyway, import it with `bursar prices import --replace`", len(dropped), len(old), dropped[0])
	}
	return err
}

// summarize names the models that lose a price, or of which one at least doubles or halves, and those held back.
func summarize(before, after *price.Book, heldBack []string) string {
	var losing, moving []string
	for m := range before.Models {
		from, to := before.Exactly(m.Name), after.Exactly(m.Name)
		if from != m.Entry() || from == to {
			continue
		}
		if lost := price.Lost(from, to); len(lost) > 0 {
			losing = append(losing, fmt.Sprintf("%.60s (%s)", m.Name, lost[0]))
		}
		if to != nil && price.ChangesMuch(from, to) {
			moving = append(moving, fmt.Sprintf("%.60s", m.Name))
		}
	}
	var parts []string
	list := func(what string, models []string) {
		if len(models) > maxNamedModels {
			models = append(models[:maxNamedModels], fmt.Sprintf("and %d more", len(models)-maxNamedModels))
		}
		if len(models) > 0 {
			parts = append(parts, what+strings.Join(models, ", "))
		}
	}
	list("prices at least doubled or halved for ", moving)
	list("some prices were removed for ", losing)
	for i, name := range heldBack {
		heldBack[i] = fmt.Sprintf("%.60s", name)
	}
	list("a new price of zero was not applied for ", heldBack)
	return strings.Join(parts, "; ")
}

// download returns the file, or a little more of it than a price map may have.
func (p priceRefresh) download(ctx context.Context) ([]byte, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, p.url.String(), nil)
	if err != nil {
		return nil, err
	}
	req.Close = true
	client := http.Client{Timeout: refreshTimeout, CheckRedirect: func(next *http.Request, via []*http.Request) error {
		if len(via) > maxRedirects || next.URL.Scheme != "https" && (p.url.Scheme == "https" || next.URL.Host != p.url.Host) {
			return errors.New("the URL redirects too many times, or redirects to an insecure http address. Use a URL that points directly to the price file")
		}
		return nil
	}}
	resp, err := client.Do(req)
	if e, ok := errors.AsType[*url.Error](err); ok {
		err = e.Err // without the address
	}
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("the server responds with status %d", resp.StatusCode)
	}
	return input.ReadAll(resp.Body, price.MaxMapBytes)
}
