package ctl

import (
	"testing"

	"github.com/bursar-dev/bursar/client"
)

func FuzzGroupRole(f *testing.F) {
	for _, group := range []string{"eng", "eng@acme.test", "CN=Eng,OU=Groups", "a=b@c"} {
		f.Add(group)
	}
	f.Fuzz(func(t *testing.T, group string) {
		if _, end, _ := cutLast(group, "="); group == "" || isBuiltInRole(end) {
			return
		}
		for _, entity := range []string{"web", "owner", "member@acme.test"} {
			for _, sign := range []string{"=", "@"} {
				got, err := parseGroupRole(group+"=team_lead"+sign+entity, "acme")
				if want := (client.GroupRole{Group: group, Role: "team_lead", Entity: entity}); got != want || err != nil {
					t.Errorf("with %s: %+v, %v; want %+v", sign, got, err, want)
				}
			}
		}
	})
}
