package spec

import "testing"

// rule is a rule of the protocol that a search can leave out.
type rule string

// The rules of the log.
const (
	grantFromFree   rule = "a grant comes from free room"
	giveBackOnce    rule = "a give-back counts once"
	holdOnAllLevels rule = "a Hold needs room on every level"
	markerVoidsHold rule = "a marker voids a Hold"
	ownLeavesLease  rule = "own comes from the lease"
	ownOnce         rule = "own leaves the lease only when the row is created"
	totalOnlyRises  rule = "the amount of a row only rises"
	expiryOnlyRises rule = "the expiry of a row only rises"
	shortMakesTight rule = "a short Hold makes the budget tight"
	endLeavesMarker rule = "End leaves a marker"
	eventDeletesRow rule = "an event deletes the row"
	rowOrLease      rule = "an event that finds a row draws on no lease"

	bootFencesGiveBacks rule = "a boot voids older give-backs"
	bootFencesHolds     rule = "a boot voids older Holds"
)

// The rules of a running node.
const (
	grantOnAllLevels     rule = "a local grant needs room on every level"
	holdBackExcess       rule = "a node holds back what is overcommitted"
	subtractThenSend     rule = "a give-back is off the books before it leaves"
	growsByHold          rule = "after a Hold nothing grows locally"
	extendsByHold        rule = "after a Hold nothing is extended locally"
	moveFreesWhenApplied rule = "a move frees nothing until the replica has the row"
	endFreesWhenApplied  rule = "End frees nothing until the replica has the marker"
	expirySendsEnd       rule = "release and expiry send End"
	eventStopsExpiry     rule = "a reservation with an event does not expire"
	noGrantAfterEnd      rule = "no grant is passed on after End"
	endUnknownRows       rule = "a node ends its unknown rows"
	awaitedRowsStay      rule = "a row whose Hold is awaited is not unknown"
	tightGivesBack       rule = "a node gives back what is free of a tight budget"
	tightMoves           rule = "a node moves the reservations on a tight budget"
)

// The rules of refusals.
const (
	liveLeasesAreRoom   rule = "the lease of a live node is room"
	deadLeasesAreNoRoom rule = "the lease of a dead node is no room"
	ownRowIsRoom        rule = "the row of a call does not count against it"
	catchUpForRows      rule = "a node catches up before it counts rows"
	catchUpForDead      rule = "a node catches up before it counts dead leases"
	releaseWaitsForEnd  rule = "a release is answered when its End is applied"
)

// The rules of a restart.
const (
	journalFirst              rule = "the journal has a grant before the caller"
	bootBarrier               rule = "a node waits for its boot to be applied"
	adoptForgottenRows        rule = "after a crash of the machine an unknown row is a live reservation"
	restoredEventClaims       rule = "an event in the outbox keeps its reservation from expiring"
	restoredEventCounts       rule = "an event in the outbox counts against the lease"
	restoreRowExpiry          rule = "a restored reservation lasts as long as its row"
	watermarkCoversExtensions rule = "the watermark covers local extensions"
	frozenGrantsNothing       rule = "a frozen node grants nothing of its leases"
	frozenGivesNothing        rule = "a frozen node gives nothing back"
	frozenMovesNothing        rule = "a frozen node moves nothing"
	thawCatchesUp             rule = "a frozen node catches up after its watermark"
	frozenKeepsTerms          rule = "a frozen node changes no local reservation"
)

// The rules of a silence.
const (
	staleGrantsNothing  rule = "a stale node grants nothing"
	freeingWaits        rule = "leases are freed only after their reservations have expired"
	freeingFencesNode   rule = "the leader does not answer a node whose leases it is freeing"
	deposedLeaderIsMute rule = "a deposed leader answers no node"
)

func TestEveryOmissionIsCaught(t *testing.T) {
	var (
		apart    = []plan{simple, simple.elsewhere()}
		one      = config{limit: amounts{2}, calls: []plan{growing}, standIn: true}
		stacked  = config{limit: amounts{2, 1}, calls: []plan{nested}}
		extended = config{limit: amounts{2}, calls: []plan{{levels: 1, extends: true}}}
		refused  = config{limit: amounts{2}, calls: []plan{growing}, refusals: true}
		dying    = config{limit: amounts{2}, calls: []plan{growing}, refusals: true, crashes: 1}
		rivals   = config{limit: amounts{1}, calls: apart, refusals: true}
		pair     = config{limit: amounts{2}, calls: apart, refusals: true}
		crashing = config{limit: amounts{2}, calls: []plan{growing}, crashes: 1}
		lossy    = config{limit: amounts{2}, calls: []plan{lasting}, crashes: 1, machine: true}
		cutOff   = config{limit: amounts{2}, calls: []plan{simple}, silence: true}
	)
	for _, tc := range []struct {
		omit rule
		in   config
		want violation
	}{
		{grantFromFree, one, overspend},
		{giveBackOnce, one, overspend},
		{holdOnAllLevels, stacked, overspend},
		{markerVoidsHold, one, overspend},
		{ownLeavesLease, rivals, stuck},
		{ownOnce, one, overspend},
		{totalOnlyRises, one, overspend},
		{expiryOnlyRises, lossy, overspend},
		{shortMakesTight, refused, stuck},
		{endLeavesMarker, one, leak},
		{eventDeletesRow, pair, falseRefusal},
		{rowOrLease, one, overspend},
		{bootFencesGiveBacks, crashing, overspend},
		{bootFencesHolds, crashing, overspend},

		{grantOnAllLevels, stacked, overspend},
		{holdBackExcess, one, overspend},
		{subtractThenSend, one, overspend},
		{growsByHold, one, overspend},
		{extendsByHold, lossy, overspend},
		{moveFreesWhenApplied, one, overspend},
		{endFreesWhenApplied, one, overspend},
		{expirySendsEnd, one, leak},
		{eventStopsExpiry, one, overspend},
		{noGrantAfterEnd, extended, overspend},
		{endUnknownRows, one, leak},
		{awaitedRowsStay, one, overspend},
		{tightGivesBack, refused, stuck},
		{tightMoves, rivals, stuck},

		{liveLeasesAreRoom, rivals, falseRefusal},
		{deadLeasesAreNoRoom, dying, stuck},
		{ownRowIsRoom, refused, falseRefusal},
		{catchUpForRows, rivals, falseRefusal},
		{catchUpForDead, dying, falseRefusal},
		{releaseWaitsForEnd, rivals, falseRefusal},

		{journalFirst, crashing, overspend},
		{bootBarrier, crashing, overspend},
		{adoptForgottenRows, lossy, overspend},
		{restoredEventClaims, crashing, overspend},
		{restoredEventCounts, lossy, overspend},
		{restoreRowExpiry, lossy, overspend},
		{watermarkCoversExtensions, lossy, overspend},
		{frozenGrantsNothing, lossy, overspend},
		{frozenGivesNothing, lossy, overspend},
		{frozenMovesNothing, lossy, overspend},
		{thawCatchesUp, lossy, overspend},
		{frozenKeepsTerms, lossy, overspend},

		{staleGrantsNothing, cutOff, overspend},
		{freeingWaits, cutOff, overspend},
		{freeingFencesNode, cutOff, overspend},
		{deposedLeaderIsMute, cutOff, overspend},
	} {
		t.Run(string(tc.omit), func(t *testing.T) {
			tc.in.omit, tc.in.maxStates = tc.omit, 500_000
			got := explore(tc.in)
			if got.found != tc.want {
				t.Fatalf("want %s, got %v", tc.want, got)
			}
			t.Log(got)
		})
	}
}
