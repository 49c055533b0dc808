package sequence

import (
	"bytes"
	"strconv"
)

// field cannot occur within a JSON string, where its quotes would be escaped.
const field = `"sequence_number":`

// Counter follows the events that a client gets. The zero value is at the start of a stream.
type Counter struct{ next uint64 }

// Observe notes whole events that are passed on.
func (c *Counter) Observe(events []byte) {
	for {
		_, rest, found := bytes.Cut(events, []byte(field))
		if !found {
			return
		}
		value := bytes.TrimLeft(rest, " ")
		events = bytes.TrimLeft(value, "0123456789")
		digits := value[:len(value)-len(events)]
		if n, err := strconv.ParseUint(string(digits), 10, 32); err == nil {
			c.next = n + 1
		}
	}
}

// Number gives the next number to an event of provider.ErrorEvent, which has the number 0 or none.
func (c *Counter) Number(event []byte) []byte {
	return bytes.Replace(event, []byte(field+"0"), strconv.AppendUint([]byte(field), c.next, 10), 1)
}
