package node

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/url"
	"time"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/price"
	"github.com/bursar-dev/bursar/internal/pause"
)

// Bounds of refreshing prices.
const (
	refreshEvery   = 24 * time.Hour
	refreshRetry   = time.Hour // after a failure
	refreshTimeout = 2 * time.Minute
	maxRedirects   = 5
	droppedShare   = 10  // a file may take the price of at most one n-th of the imported models
	maxCauseRunes  = 200 // of a failure in the audit trail
)

// actionRefresh is a refresh in the audit trail. One that changes prices has a prices.put, too.
const actionRefresh = "prices.refresh"

// ParsePricesURL checks the address of a price map. Whoever can change the file on its way decides
// what calls cost, so plain HTTP is for loopback. The error does not repeat the address, which may
// have a secret.
func ParsePricesURL(text string) (*url.URL, error) {
	u, err := url.Parse(text)
	if err != nil || u.Host == "" || u.Scheme != "https" && u.Scheme != "http" {
		return nil, errors.New("give the address of a price map, such as https://example.com/prices.json")
	}
	if u.Scheme == "http" && u.Hostname() != "localhost" && !net.ParseIP(u.Hostname()).IsLoopback() {
		return nil, errors.New("use https; plain http is for loopback")
	}
	return u, nil
}

// priceRefresh replaces the imported prices with the file at an address: when a node begins to lead,
// and then daily.
type priceRefresh struct {
	url     *url.URL
	machine *fsm.Machine
	log     *slog.Logger
}

// Run implements cluster.Config.Duties.
func (p priceRefresh) Run(ctx context.Context, propose proposer) {
	for {
		wait := refreshEvery
		if !p.once(ctx, propose) {
			wait = refreshRetry
		}
		if !pause.For(ctx, wait) {
			return
		}
	}
}

// once refreshes the prices and writes the outcome to the audit trail.
func (p priceRefresh) once(ctx context.Context, propose proposer) (ok bool) {
	shown := url.URL{Scheme: p.url.Scheme, Host: p.url.Host, Path: p.url.Path} // the rest may be secret
	detail := map[string]string{"url": fmt.Sprintf("%.200s", &shown)}
	note := fsm.Note{Action: actionRefresh, Target: "imported"}
	err := p.refresh(ctx, propose)
	if ctx.Err() != nil {
		return false
	}
	if err != nil {
		p.log.Warn("--prices-url: the prices were not refreshed", "url", shown.String(), "error", err)
		note.Reason, detail["cause"] = "not_refreshed", fmt.Sprintf("%.*s", maxCauseRunes, err)
	}
	note.Detail, _ = json.Marshal(detail) // strings can be encoded
	if err := propose(ctx, note); err != nil && ctx.Err() == nil {
		p.log.Warn("--prices-url: the refresh is not in the audit trail", "error", err)
	}
	return err == nil
}

func (p priceRefresh) refresh(ctx context.Context, propose proposer) error {
	data, err := p.download(ctx)
	if err != nil {
		return err
	}
	m, err := price.ParseMap(data)
	if err != nil {
		return err
	}
	if p.machine.Version() < fsm.Version6 {
		price.DropLaterFacts(m.Entries)
	}
	if p.machine.Version() < fsm.Version5 {
		price.DropFacts(m.Entries)
	}
	if p.machine.Version() < fsm.Version2 {
		m.Reduce()
	}
	if len(price.Dropped(m.Entries, nil)) == 0 {
		return errors.New("the file has no prices")
	}
	var version fsm.PriceVersion
	p.machine.View(func(v *fsm.View) { version, _, _ = v.PricesAt(max(v.Now(), time.Now().UnixMilli())) })
	if version.Version != 0 {
		if digest, err := fsm.PriceDigest(m.Entries); err != nil || digest == version.Digest {
			return err
		}
		old, err := p.machine.PriceMap(version.Version)
		if err != nil {
			return err
		}
		if dropped := price.Dropped(old, m.Entries); len(dropped)*droppedShare > len(old) {
			return fmt.Errorf("the file drops %d of %d models, such as %q; if that is right, run bursar prices import --replace", len(dropped), len(old), dropped[0])
		}
	}
	return propose(ctx, fsm.PutPrices{Entries: m.Entries})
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
			return errors.New("it redirects too often, or to plain http")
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
	return io.ReadAll(io.LimitReader(resp.Body, price.MaxMapBytes+1))
}
