package price

import (
	"time"

	"github.com/bursar-dev/bursar/internal/modelname"
)

const (
	// fieldRetiresOn is the key of Entry.RetiresOn in a price map.
	fieldRetiresOn = "deprecation_date"
	// retiresWord begins Entry.RetiresOn in the compact form.
	retiresWord = "retires="
)

func isDay(text string) bool {
	_, err := time.Parse(time.DateOnly, text)
	return err == nil
}

// Retirement returns the entry that says when a call's model is retired, or nil. names are the call's PriceAs, and then its
// model. Only the first name that the book knows counts, because each seller retires a model on a day of its own.
func Retirement(b *Book, names []string) *Entry {
	for _, name := range names {
		if name == OwnOnly { // the operator hosts the model
			return nil
		}
		if modelname.IsStandIn(name) {
			continue
		}
		for _, l := range b.stack() {
			if m := l.names[name]; m != nil && m.entry.RetiresOn != "" {
				return m.entry
			}
		}
		if b.Has(name) {
			return nil
		}
	}
	return nil
}

// DropRetirements takes the days of retirement out of entries.
func DropRetirements(entries []Entry) {
	for i := range entries {
		entries[i].RetiresOn = ""
	}
}

// DropKnownRetirements takes those days of retirement out of entries that a book already has.
func DropKnownRetirements(entries []Entry, known *Book) {
	for i := range entries {
		if m := known.exactly(entries[i].Name); m != nil && m.entry.RetiresOn == entries[i].RetiresOn {
			entries[i].RetiresOn = ""
		}
	}
}
