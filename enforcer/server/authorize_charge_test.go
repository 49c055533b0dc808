package server

import (
	"testing"

	"github.com/bursar-dev/bursar/enforcer"
)

func TestAChargeKeepsItsSubjectsWhenTheParserIsUsedAgain(t *testing.T) {
	p := acquireParser()
	e := chargedEvent(&enforcer.Call{Subjects: p.subjectsHeader([]byte("end_user=ada"))}, new(enforcer.Decision), "e1", 1)
	p.subjects = p.subjects[:0] // as for the next request
	p.subjectsHeader([]byte("end_user=bob"))
	if got := string(e.Subjects); got != "end_user:ada\n" {
		t.Errorf("the event names %q", got)
	}
}
