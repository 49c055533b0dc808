package apply

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"slices"

	"go.yaml.in/yaml/v3"

	"github.com/bursar-dev/bursar/admin/change"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
)

// The hazard: one write of a file lifts a limit that the next one gives back, or two lift it only together. So who is stopped
// or freed comes from one preview of all that the file changes and removes in an account.

// Bounds of such a preview.
const (
	maxCombined      = 1_000 // writes, by the API
	maxCombinedBytes = 2 << 20
	maxPricePreviews = 20 // of removals, each of which compares the whole price book
)

// accountEffects is what a file does in one account, or in the cluster.
type accountEffects struct {
	writes   []client.Write
	bytes    int
	removals []client.Write
	single   []client.WriteWarning // of each write by itself, for when they cannot be previewed together
}

func (d *dryRun) effectsIn(account string) *accountEffects {
	if d.effects[account] == nil {
		d.effects[account] = new(accountEffects)
	}
	return d.effects[account]
}

// noteWrite takes a write that changes something, with its own warnings.
func (d *dryRun) noteWrite(account string, w client.Write, warnings []client.WriteWarning) {
	d.mu.Lock()
	defer d.mu.Unlock()
	e := d.effectsIn(account)
	e.single = append(e.single, warnings...)
	e.bytes += len(w.Body)
	if e.bytes <= maxCombinedBytes {
		e.writes = append(e.writes, w)
	}
}

// warnOfEffects prints whom the writes and the removals stop or free.
func (d *dryRun) warnOfEffects(ctx context.Context) {
	prices := 0
	for _, u := range inRemovalOrder(d.removals) {
		switch {
		case u.kind.previewed:
			e := d.effectsIn(u.Account)
			e.removals = append(e.removals, u.removal())
		case u.kind.key == "prices" && prices < maxPricePreviews:
			prices++
			d.sender.WarnOf(ctx, client.Write{
				Method: http.MethodDelete, Path: "/v1/prices/overrides/" + url.PathEscape(u.ID),
			})
		}
	}
	for _, account := range slices.Sorted(maps.Keys(d.effects)) {
		e := d.effects[account]
		all := slices.Concat(e.writes, e.removals)
		fits := e.bytes <= maxCombinedBytes && len(all) <= maxCombined
		if fits && len(all) > 0 && d.previewTogether(ctx, account, all) {
			continue
		}
		d.previews.Print(e.single)
		unseen := len(e.removals)
		if last := e.removals[max(0, unseen-maxCombined):]; unseen > 0 && d.previewTogether(ctx, account, last) { // limits come last
			unseen -= len(last)
		}
		if unseen > 0 {
			const format = "Bursar could not preview %d of the removals. Check the removals yourself before you apply the file, because they may lift a limit or block calls. " +
				"To get a full preview, use a token with write access, and remove at most %d items at a time."
			d.previews.Print([]client.WriteWarning{{Detail: fmt.Sprintf(format, unseen, maxCombined)}})
		}
	}
}

func (d *dryRun) previewTogether(ctx context.Context, account string, writes []client.Write) (isAnswered bool) {
	last := len(writes) - 1
	ask := client.PreviewRequest{Write: writes[last], With: writes[:last]}
	if account != "" {
		ask.After = d.assumed.ofCluster
	}
	p, err := d.sender.Preview(ctx, ask)
	if errors.Is(err, client.ErrForbidden) && !d.isReadOnly {
		d.isReadOnly = true
		fmt.Fprintln(d.sender.Warnings, "note: your token does not have permission to make these changes, so the dry run cannot show whose calls would be blocked or allowed")
	}
	isOfLastWrite := func(w client.WriteWarning) bool { return !cli.IsOfCallers(w) }
	d.previews.Print(cli.WithSampleNote(slices.DeleteFunc(p.Warnings, isOfLastWrite), p.Sample))
	return err == nil
}

// rehearse prints what a file means for callers before it is applied. If the caller may not read enough, each write warns by itself.
func (c *Command) rehearse(ctx context.Context, s *cli.Conn, doc *yaml.Node, removals []unlisted) {
	// A run changes its file and what its connection remembers, so this one has copies.
	silent := &cli.ChangeTransport{Stderr: io.Discard}
	quiet := &cli.Conn{Admin: s.Admin, Warnings: io.Discard, Reconnect: s.Reconnect, Changes: silent, Lists: s.Lists}
	file, err := DecodeConfiguration(ctx, quiet, doc)
	if err != nil {
		return
	}
	d, err := compareWrites(ctx, quiet, func(s *cli.Conn, done *applied) error { return file.apply(ctx, s, done) })
	if err != nil {
		return
	}
	d.sender = s
	d.previews = s.Changes
	d.removals = removals
	d.warnOfEffects(ctx)
	s.Changes.IsRehearsed = true
}

// mayHandOver reports whether one entry of the file may take over the rules that another gives up.
func (f *configuration) mayHandOver() bool {
	return slices.ContainsFunc(f.Accounts, func(a accountEntry) bool { return len(a.Policies)+len(a.Defaults) > 1 })
}

// isNeedless reports whether a file's write would only add to the audit trail. Lists, bindings and keys never do that,
// and their writes also say who has set them.
func isNeedless(write *http.Request, body []byte, preview client.Preview) bool {
	k, _, _ := resourceAt(write.URL.EscapedPath())
	if write.Method != http.MethodPut || !k.previewed || isBulk(write, k) || k.key == "bindings" || k.key == "keys" {
		return false
	}
	isUnchanged := len(preview.Resources) == 1 && preview.Resources[0].Action == "none"
	return isUnchanged && !hasUncomparedSecret(k.Declare(), nil, change.Decode(body))
}
