package copies

import (
	"fmt"
	"slices"
	"testing"
)

// census reads one node from each letter: has a copy (c), lacks it (-), still hashing (h), silent (s), down (d),
// and a copy on a node without a vote (n). The nodes are named 0, 1, 2.
func census(letters string) (c Census) {
	answers := map[rune]Answer{'c': Complete, '-': Complete, 'n': Complete, 'h': Partial, 's': Silent, 'd': Down}
	for i, l := range letters {
		c = append(c, Node{Name: fmt.Sprint(i), Voter: l != 'n', Answer: answers[l], Sound: map[ID]bool{1: l == 'c' || l == 'n'}})
	}
	return c
}

func TestTheDecisionsAboutNodeZero(t *testing.T) {
	for _, c := range []struct {
		nodes   string
		archive Archived
		state   State
		removal Removal
		blocks  bool
		fetches bool // with a full cache
	}{
		{"ccc", NotArchived, Safe, Harmless, false, false},
		{"cc-", NotArchived, Safe, Weakens, false, false},
		{"-cc", NotArchived, Safe, Harmless, true, true},
		{"c--", NotArchived, Short, Loses, false, false},
		{"cn-", NotArchived, Short, Weakens, false, false},
		{"dc-", NotArchived, Short, Harmless, true, true},
		{"d--", NotArchived, Unavailable, Loses, false, false},
		{"dhh", NotArchived, Short, Loses, true, false},
		{"s--", NotArchived, Short, Loses, false, false},
		{"-s-", NotArchived, Short, Harmless, true, false},
		{"---", NotArchived, Unavailable, Harmless, false, false},
		{"d--", Verified, Safe, Harmless, false, false},
		{"-c-", Verified, Safe, Harmless, false, false},
		{"---", Unverified, Short, Harmless, false, false},
		{"-c-", Unverified, Short, Harmless, true, false},
		{"d--", Unverified, Short, Loses, false, false},
	} {
		all, s := census(c.nodes), Segment{ID: 1, Bytes: 10, Archive: c.archive}
		got := fmt.Sprint(all.State(s), all.AfterRemoval("0", s), all.BlocksVote("0", s), all.Fetches("0", s, 9))
		if want := fmt.Sprint(c.state, c.removal, c.blocks, c.fetches); got != want {
			t.Errorf("%s with archive %d: state, removal, blocks and fetches are %s, want %s", c.nodes, c.archive, got, want)
		}
	}
}

func TestNoAllowedStepBreaksTheInvariant(t *testing.T) {
	var try func(letters string)
	try = func(letters string) {
		for _, archive := range []Archived{NotArchived, Unverified, Verified} {
			if len(letters) > 1 {
				checkSteps(t, letters, Segment{ID: 1, Bytes: 10, Archive: archive})
			}
		}
		for _, l := range "c-hsdn" {
			if len(letters) < 5 {
				try(letters + string(l))
			}
		}
	}
	try("")
}

func checkSteps(t *testing.T, letters string, s Segment) {
	all := census(letters)
	staysSafe := func(after Census) bool { return all.State(s) != Safe || after.State(s) == Safe }
	if rest := all[1:]; all.AfterRemoval("0", s) == Harmless {
		if s.Archive != Verified && all[0].MayHave(s.ID) && !rest.OnSomeNode(s) {
			t.Errorf("%s, %+v: the removal may take the last copy", letters, s)
		}
		if !staysSafe(rest) {
			t.Errorf("%s, %+v: the removal leaves a safe segment short", letters, s)
		}
	}
	voting := slices.Clone(all)
	voting[0].Voter, all[0].Voter = true, false
	if !all.BlocksVote("0", s) && !staysSafe(voting) {
		t.Errorf("%s, %+v: the vote leaves a safe segment short", letters, s)
	}
	if s.Evictable() && census("---").State(s) != Safe {
		t.Errorf("%+v is short once every node has evicted it", s)
	}
}
