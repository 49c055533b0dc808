package cluster

import (
	"cmp"
	"errors"
	"time"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/fsm/segment"
	"github.com/bursar-dev/bursar/internal/pause"
)

// The leader purges deleted accounts (see fsm/account_purge.go), and then deletes their files from the archive.

const (
	purgePoll = time.Second
	// purgeRest times as long as an entry of a purge has taken, and minPurgeRest at least, the log is left to calls.
	purgeRest    = 2
	minPurgeRest = 10 * time.Millisecond
	// archiveClearRetry is the pause after an archive has refused a deletion, as a bucket under a retention lock does.
	archiveClearRetry = time.Minute
)

// watchPurges proposes the entries of the purges that are due, for one account after the other.
func (l *leadership) watchPurges() {
	for failing := false; pause.ForTick(l.ctx, purgePoll); {
		now := l.n.cfg.Wall(time.Now())
		var err error
		for _, d := range l.n.deletions(func(d *schema.Deletion) bool {
			return d.Stage == schema.DeletionPurging || d.Stage == schema.DeletionScheduled && d.PurgeAt <= now
		}) {
			err = cmp.Or(err, l.purge(d.Account))
		}
		if err != nil && !failing && l.ctx.Err() == nil {
			l.n.log.Warn("a deleted account is not purged yet", "error", err)
		}
		failing = err != nil
	}
}

func (n *Node) deletions(match func(*schema.Deletion) bool) (all []*schema.Deletion) {
	n.machine.View(func(v *fsm.View) { all = v.Deletions(match) })
	return all
}

func (l *leadership) purge(account string) error {
	for {
		began := time.Now()
		switch err := l.proposeDuty(l.ctx, fsm.PurgeAccount{ID: account}); {
		case errors.Is(err, schema.ErrConflict): // it was restored meanwhile
			return nil
		case err != nil:
			return err
		}
		var d *schema.Deletion
		if l.n.machine.View(func(v *fsm.View) { d = v.Deletion(account) }); d.Stage == schema.DeletionPurged {
			l.n.log.Info("a deleted account was purged", "account", account)
			return nil
		}
		if !pause.For(l.ctx, max(minPurgeRest, purgeRest*time.Since(began))) {
			return l.ctx.Err()
		}
	}
}

// clearPurged deletes the files of purged accounts from the archive. It runs between uploads, so none is under way.
func (a *archiver) clearPurged() {
	if a.archive == nil || time.Now().Before(a.clearAfter) {
		return
	}
	for _, d := range a.n.deletions(func(d *schema.Deletion) bool { return d.Stage == schema.DeletionPurged && !d.ArchiveCleared }) {
		err := a.clear(d.Account)
		if err == nil {
			err = a.proposeDuty(a.ctx, fsm.MarkArchiveCleared{ID: d.Account})
		}
		if err != nil && a.ctx.Err() == nil {
			a.n.log.Warn("files of a purged account stay in the archive", "account", d.Account, "error", err)
			a.clearAfter = time.Now().Add(archiveClearRetry)
		}
	}
}

// clear deletes an account's files, and the files of rows that have left the list, which had its sums.
func (a *archiver) clear(account string) error {
	if a.drill { // they are another cluster's
		return nil
	}
	if err := a.deleteIn(account, func(_, _ string) bool { return true }); err != nil {
		return err
	}
	isUnlisted, err := a.n.unlistedRows()
	if err != nil {
		return err
	}
	return a.deleteIn(segment.Rows, isUnlisted)
}

// returnedFiles finds purged accounts whose files are in the archive again, as after a move of the archive, or after
// `restore --segments-only` with an earlier backup.
type returnedFiles struct {
	purged     map[string]string // accounts, by folder
	isUnlisted func(name, base string) bool
	accounts   map[string]bool // to clear again
	rows       bool            // a file of rows is back
}

func (a *archiver) newReturnedFiles() (r *returnedFiles, err error) {
	r = &returnedFiles{purged: map[string]string{}, accounts: map[string]bool{}}
	for _, d := range a.n.deletions(isPurged) {
		r.purged[segment.Folder(d.Account)] = d.Account
	}
	r.isUnlisted, err = a.n.unlistedRows()
	return r, err
}

func isPurged(d *schema.Deletion) bool { return d.Stage == schema.DeletionPurged }

// note looks at a file of the archive.
func (r *returnedFiles) note(name string) {
	if len(r.purged) == 0 {
		return
	}
	folder, base, _ := ledgerFile(name)
	if account, purged := r.purged[folder]; purged {
		r.accounts[account] = true
	}
	r.rows = r.rows || folder == segment.Folder(segment.Rows) && r.isUnlisted(name, base)
}

// clearReturned deletes what r has found. What the archive refuses is tried again at the next comparison.
func (a *archiver) clearReturned(r *returnedFiles) {
	if a.drill {
		return
	}
	var err error
	for account := range r.accounts {
		a.n.log.Warn("files of a purged account are in the archive again, and are deleted", "account", account)
		err = cmp.Or(err, a.clear(account))
	}
	if r.rows {
		err = cmp.Or(err, a.deleteIn(segment.Rows, r.isUnlisted))
	}
	if err != nil && a.ctx.Err() == nil {
		a.n.log.Warn("files of a purged account stay in the archive", "error", err)
	}
}

// unlistedRows returns a function that tells whether a file of rows is not in the list and can never be.
func (n *Node) unlistedRows() (func(name, base string) bool, error) {
	var decided uint64 // read before the list, so that the list has every file up to there
	for _, x := range n.ledgers() {
		if x.Account == segment.Rows {
			decided = x.Sealed
		}
	}
	listed := map[string]bool{}
	for after := uint64(0); ; {
		page, next, err := n.machine.ListSegments(segment.Rows, after, ledger.MaxPage)
		if err != nil {
			return nil, err
		}
		for i := range page {
			listed[page[i].File.Name()] = true
		}
		if after = next; next == 0 {
			return func(name, base string) bool {
				from, _, ok := segment.Range(base)
				return ok && from <= decided && !listed[name]
			}, nil
		}
	}
}
