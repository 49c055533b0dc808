package fsm

import "slices"

func (l *lineReader) mustEqual(t fataler, want *Line) {
	t.Helper()
	same := l.settled == want.Settled && l.at == want.Event.At &&
		slices.Equal(l.chain, want.Event.Chain) &&
		slices.Equal(l.usage, want.Event.Usage)
	if !same {
		t.Fatalf("read %d %d %q %v of %+v", l.settled, l.at, l.chain, l.usage, want)
	}
}
