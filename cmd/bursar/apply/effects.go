package apply

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"

	"go.yaml.in/yaml/v3"

	"github.com/bursar-dev/bursar/admin/change"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// The warnings of single writes can mislead. One write may lift a limit that the next write restores, and two writes
// may lift a limit only together. So the warnings about blocked and newly allowed calls come from one combined preview
// of all the file's changes and removals in an account.

// These constants limit the previews that show the combined effect of a file.
const (
	maxCombined      = 1_000 // The API accepts at most this many writes in one preview.
	maxCombinedBytes = 2 << 20
	maxPricePreviews = 20 // Previewing the removal of a price is costly, because it compares the prices of all models.
)

// accountEffects collects the writes and removals that a file would make in one account, or at the cluster level.
type accountEffects struct {
	writes   []client.Write
	bytes    int
	removals []client.Write
	single   []client.WriteWarning // single holds each write's own warnings, in case the combined preview fails.
}

func (d *dryRun) effectsIn(account string) *accountEffects {
	if d.effects[account] == nil {
		d.effects[account] = new(accountEffects)
	}
	return d.effects[account]
}

// noteWrite records a write that would change something, and the warnings from that write's own preview.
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

// warnOfEffects prints whose calls would be blocked or newly allowed by the file's writes and removals together.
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
	for _, account := range sorting.Keys(d.effects) {
		e := d.effects[account]
		all := slices.Concat(e.writes, e.removals)
		fits := e.bytes <= maxCombinedBytes && len(all) <= maxCombined
		if fits && len(all) > 0 && d.previewTogether(ctx, account, all) {
			continue
		}
		d.previews.Print(e.single)
		unseen := len(e.removals)
		// If there are too many removals, preview the last ones. Budgets are removed last, and matter most.
		if last := e.removals[max(0, unseen-maxCombined):]; unseen > 0 && d.previewTogether(ctx, account, last) {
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

// rehearse makes a silent dry run before the file is applied, and prints whose calls the whole file would block or
// newly allow. If the dry run fails, as when the user lacks read permission, each real write prints its own warnings.
func (c *Command) rehearse(ctx context.Context, s *cli.Conn, doc *yaml.Node, removals []unlisted) {
	// Applying a file modifies the decoded file and the connection's caches. So this dry run decodes the file again,
	// and uses a separate Conn, which shares only the client and the cached lists.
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

// mayHandOver reports whether an account in the file has several policies or default budgets, so that a limit could
// move from one to another. Warnings about each write alone would then mislead.
func (f *configuration) mayHandOver() bool {
	return slices.ContainsFunc(f.Accounts, func(a accountEntry) bool { return len(a.Policies)+len(a.Defaults) > 1 })
}

// isNeedless reports whether a write can be dropped, because its only effect would be an entry in the audit trail. Bulk
// writes, policy bindings and keys are never dropped: repeating them adds no audit entry, and updates the record of who
// set them.
func isNeedless(write *http.Request, body []byte, preview client.Preview) bool {
	k, _, _ := resourceAt(write.URL.EscapedPath())
	if write.Method != http.MethodPut || !k.previewed || isBulk(write, k) || k.key == "bindings" || k.key == "keys" {
		return false
	}
	isUnchanged := len(preview.Resources) == 1 && preview.Resources[0].Action == "none"
	return isUnchanged && !hasUncomparedSecret(k.Declare(), nil, change.Decode(body))
}
