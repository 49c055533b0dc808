package gateway

import (
	"errors"
	"strings"
	"testing"
)

func TestADeclaredLengthTakesRoomOnceAndAtMostHalfOfIt(t *testing.T) {
	const most = 100_000
	for _, c := range []struct{ declared, sent, taken int }{
		{-1, 10_000, 10_000},
		{10_000, 10_000, 10_000},
		{10_000, 30_000, 30_000},
		{most / 2, 10, most / 2},
		{most/2 + 1, 10, 10},
		{most, most, most},
	} {
		r := &room{most: most}
		sent := strings.Repeat("0123456789", c.sent/10)
		from := &counted{from: strings.NewReader(sent), room: r}
		body, err := from.readAll(int64(c.declared))
		if string(body) != sent || err != nil || from.taken != c.taken || r.used.Load() != int64(c.taken) {
			t.Errorf("%+v: %d bytes, %v, %d taken, %d used", c, len(body), err, from.taken, r.used.Load())
		}
	}
	from := &counted{from: strings.NewReader(strings.Repeat(" ", most+1)), room: &room{most: most}}
	if _, err := from.readAll(10_000); !errors.Is(err, errNoRoom) || from.room.used.Load() != int64(from.taken) {
		t.Errorf("more than there is room for: %v, %d taken, %d used", err, from.taken, from.room.used.Load())
	}
}
