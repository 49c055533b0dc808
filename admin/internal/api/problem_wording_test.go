package api

import (
	"testing"

	"github.com/bursar-dev/bursar/fsm"
)

func TestRefusalsOfTheStateMachineAreShownInTheUsualWords(t *testing.T) {
	for stored, want := range map[string]string{
		`account "acme" has no assignment "asg_1"`:                 `account "acme" has no budget "asg_1"`,
		`assignment "asg_1" has no raise "r"; it may have ended`:   `budget "asg_1" has no raise "r"; it may have ended`,
		`entity "hangs under \" try again" hangs under "for ever"`: `entity "hangs under \" try again" is under "for ever"`,
		`assignments[0].backfill: does not go with scope`:          `assignments[0].backfill: cannot be combined with scope`,
		`is empty; name at least one, such as assignment:read`:     `is empty; name at least one, such as assignment:read`,
	} {
		p := ProblemOf(&fsm.Error{Code: fsm.CodeConflict, Message: stored})
		if p.Detail != want {
			t.Errorf("%s is shown as %s, want %s", stored, p.Detail, want)
		}
	}
}

func TestNoPhraseJoinsTheRewording(t *testing.T) {
	const released = 47
	if got := len(oldAndUsualPhrases) / 2; got > released {
		t.Errorf("%d phrases are reworded, want at most %d: write a new refusal in the usual words at its source", got, released)
	}
}
