package schema

import "slices"

func (l *LineReader) mustEqual(t fataler, want *Line) {
	t.Helper()
	same := l.Settled == want.Settled && l.At == want.Event.At &&
		slices.Equal(l.Chain, want.Event.Chain) &&
		slices.Equal(l.Usage, want.Event.Usage)
	if !same {
		t.Fatalf("read %d %d %q %v of %+v", l.Settled, l.At, l.Chain, l.Usage, want)
	}
}
