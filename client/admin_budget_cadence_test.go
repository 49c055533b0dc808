package client

import "testing"

func FuzzAPeriodIsWrittenAsItIsRead(f *testing.F) {
	want := map[string]Cadence{
		"month": {Every: "month"}, "1h": {Every: "hour"}, "5h": {Every: "hour", Count: 5}, "15m": {Every: "minute", Count: 15}, "6mo": {Every: "month", Count: 6},
		"0d": {Every: "0d"}, "h": {Every: "h"}, "5": {Every: "5"}, "-5h": {Every: "-5h"}, "1.5h": {Every: "1.5h"}, "99999999999999999999d": {Every: "99999999999999999999d"}, "": {},
	}
	for text := range want {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		c := ParseCadence(text)
		if known, ok := want[text]; ok && c != known || ParseCadence(c.Period()) != c {
			t.Errorf("%q is %+v, written %q", text, c, c.Period())
		}
	})
}
