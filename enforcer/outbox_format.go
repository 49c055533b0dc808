package enforcer

import (
	"errors"
	"fmt"
	"slices"

	"github.com/bursar-dev/bursar/fsm/schema"
)

// outboxVersion is the first byte of an outbox record that this program writes.
const outboxVersion = 7

// readableOutboxVersions lists the versions that releases have written. One decoder reads them all. Number 3 is taken.
var readableOutboxVersions = []byte{1, 2, 4, 5, 6, outboxVersion}

// errOutboxFormat is returned for an outbox that this version cannot read.
var errOutboxFormat = errors.New("the outbox cannot be read")

// appendOutboxEvents appends the value of a record.
func appendOutboxEvents(value []byte, entries []*outboxEntry) []byte {
	events := make([]*schema.Event, len(entries))
	for i, e := range entries {
		events[i] = e.ev
	}
	return schema.AppendEvents(append(value, outboxVersion), events)
}

// decodeOutboxEvents returns the events of a record, at least one.
func decodeOutboxEvents(value []byte) (events []schema.Event, err error) {
	if len(value) == 0 {
		return nil, fmt.Errorf("%w: it is empty", errOutboxFormat)
	}
	if !slices.Contains(readableOutboxVersions, value[0]) {
		return nil, fmt.Errorf("%w: %w", errOutboxFormat, schema.UnknownFormat("a record", value[0]))
	}
	if events, err = schema.DecodeEvents(value[1:]); err != nil {
		return nil, fmt.Errorf("%w: %w", errOutboxFormat, err)
	}
	return events, nil
}
