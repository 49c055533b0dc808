package gateway

import (
	"errors"
	"fmt"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/gateway/internal/journal"
)

// CheckDir returns why a gateway could not start on the journal in dir (Options.Dir), as when a newer
// version wrote it. It changes nothing.
func CheckDir(dir string) error {
	_, _, err := batchDirIn(dir).records()
	return errors.Join(journal.Check(dir), err)
}

// ScrubJournal rewrites the journal of calls, so that it has no bytes of calls that the ledger has. Otherwise those
// stay until the file has grown. Calls go on meanwhile. It fails while an account for which isGone
// returns true has a call under way.
func (g *Gateway) ScrubJournal(isGone func(account string) bool) error {
	accounts := map[string]bool{}
	g.journal.Has(func(e *client.Event) bool { accounts[e.Account] = true; return false })
	for account := range accounts {
		if isGone(account) {
			return fmt.Errorf("a call of account %s has not ended", account)
		}
	}
	return g.journal.Scrub()
}
