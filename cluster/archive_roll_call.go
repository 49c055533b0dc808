package cluster

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"regexp"
	"time"

	"github.com/bursar-dev/bursar/internal/pause"
)

// The hazard: to a restore, the archive of a running cluster looks like that of a dead one, and it knows no node's address.
// So it holds a roll call in the archive. It writes a random word into a file for which the leader looks, and the leader
// answers with a file that is named after the word.
//
// A file that the leader rewrote all the time would need no wait. But it would depend on clocks, fill a versioned bucket,
// and be refused under a retention lock.

const (
	rollCallFile = "bursar-roll-call.txt"
	// rollCallPoll is the longest time between two looks of a leader.
	rollCallPoll = 5 * time.Second
	// RollCallWait is how long a restore waits for the answer: an election, and several looks.
	RollCallWait = 30 * time.Second
)

var rollCallWord = regexp.MustCompile(`^[A-Z2-7]{26,64}$`)

func rollCallAnswer(word string) string { return "bursar-running-" + word + ".txt" }

// RunningError says that the cluster to which an archive belongs has answered a roll call.
type RunningError struct{ Location, Cluster string }

func (e *RunningError) Error() string {
	return fmt.Sprintf("%s is the archive of the cluster %s, which is running", e.Location, e.Cluster)
}

// mustBeSilent holds a roll call. It returns a *RunningError if the archive's owner answers, and leaves no file behind.
func mustBeSilent(ctx context.Context, a Archive, owner string) error {
	word := rand.Text()
	if err := writeText(ctx, a, rollCallFile, word); err != nil {
		return fmt.Errorf("asking whether the cluster %s runs: %w", owner, err)
	}
	defer func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), archiveListWait)
		defer cancel()
		_, _ = a.Delete(ctx, rollCallFile), a.Delete(ctx, rollCallAnswer(word)) // files that stay do no harm
	}()
	for end := time.Now().Add(RollCallWait); pause.For(ctx, rollCallPoll/10); {
		over := time.Now().After(end)
		if _, err := readText(ctx, a, rollCallAnswer(word)); err == nil {
			return &RunningError{a.Location(""), owner}
		} else if !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		// Silence proves nothing unless the question was there all the time.
		if asked, err := readText(ctx, a, rollCallFile); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		} else if asked != word {
			return fmt.Errorf("another restore is using %s. Wait until it has ended, and retry", a.Location(""))
		}
		if over {
			return nil
		}
	}
	return ctx.Err()
}

// watchRollCalls answers for the cluster. It is apart from sealing, of which one round may take minutes.
func (l *leadership) watchRollCalls() {
	archive := l.n.cfg.Sealing.Archive
	if archive == nil || l.n.machine.IsDrill() {
		return
	}
	for answered := ""; pause.ForTick(l.ctx, min(rollCallPoll, l.n.cfg.Sealing.poll())); {
		word, err := readText(l.ctx, archive, rollCallFile)
		if err != nil || word == answered || !rollCallWord.MatchString(word) || !l.n.confirmArchive(l.ctx) {
			continue
		}
		if _, err = readText(l.ctx, archive, rollCallAnswer(word)); err != nil { // or an earlier leader has answered
			err = writeText(l.ctx, archive, rollCallAnswer(word), l.n.clusterID()+"\n")
		}
		if err == nil {
			answered = word
		}
		l.n.log.Warn("a restore has asked for this cluster's archive, and is told that the cluster runs", "error", err)
	}
}
