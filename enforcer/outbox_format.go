package enforcer

import (
	"errors"
	"fmt"
	"slices"

	"github.com/bursar-dev/bursar/fsm"
)

// The first byte of an outbox record is its version. A record gets the lowest version that can hold its events,
// and every version that a release has written is still read. Number 3 is taken.
const (
	// outboxVersion marks a record whose events every release can read.
	outboxVersion = 1
	// legacyOutboxVersion is what the first release called the same form.
	legacyOutboxVersion = 2
	// billingOutboxVersion marks a record with an event that needs cluster version 2.
	billingOutboxVersion = 4
	// subjectsOutboxVersion marks a record with an event that needs cluster version 3.
	subjectsOutboxVersion = 5
	// timeFlagOutboxVersion marks a record with an event that needs cluster version 5.
	timeFlagOutboxVersion = 6
	// admittedOutboxVersion marks a record with an event that needs cluster version 7.
	admittedOutboxVersion = 7
)

// outboxVersions has the version of a record by the cluster version that its events need.
var outboxVersions = [fsm.LatestVersion + 1]byte{
	fsm.Version1:  outboxVersion,
	fsm.Version2:  billingOutboxVersion,
	fsm.Version3:  subjectsOutboxVersion,
	fsm.Version4:  subjectsOutboxVersion,
	fsm.Version5:  timeFlagOutboxVersion,
	fsm.Version6:  timeFlagOutboxVersion,
	fsm.Version7:  admittedOutboxVersion,
	fsm.Version8:  admittedOutboxVersion,
	fsm.Version9:  admittedOutboxVersion,
	fsm.Version10: admittedOutboxVersion,
	fsm.Version11: admittedOutboxVersion,
	fsm.Version12: admittedOutboxVersion,
}

// errOutboxFormat is returned for an outbox that this version cannot read.
var errOutboxFormat = errors.New("the outbox cannot be read")

// appendOutboxEvents appends the value of a record.
func appendOutboxEvents(value []byte, entries []*outboxEntry) []byte {
	events := make([]*fsm.Event, len(entries))
	version := byte(outboxVersion)
	for i, e := range entries {
		events[i] = e.ev
		version = max(version, outboxVersions[e.ev.Needs()])
	}
	return fsm.AppendEvents(append(value, version), events)
}

// decodeOutboxEvents returns the events of a record, at least one.
func decodeOutboxEvents(value []byte) (events []fsm.Event, err error) {
	if len(value) == 0 {
		return nil, fmt.Errorf("%w: it is empty", errOutboxFormat)
	}
	if value[0] != legacyOutboxVersion && !slices.Contains(outboxVersions[fsm.Version1:], value[0]) {
		return nil, fmt.Errorf("%w: %w", errOutboxFormat, fsm.UnknownFormat("a record", value[0]))
	}
	if events, err = fsm.DecodeEvents(value[1:]); err != nil {
		return nil, fmt.Errorf("%w: %w", errOutboxFormat, err)
	}
	return events, nil
}
