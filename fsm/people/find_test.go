package people

import (
	"fmt"
	"slices"
	"testing"
)

func TestFindMembersPagesAndSeesChanges(t *testing.T) {
	s := New()
	put := func(n int, name string) {
		id := fmt.Sprintf("%04d", n)
		s.keepPerson(&Person{ID: id, Email: id + "@acme.test", Name: name})
		s.keepMember(&Member{Account: "acme", ID: id, Person: id})
	}
	expect := func(text string, want ...string) {
		t.Helper()
		var got []string
		for after, more := "", true; more; more = after != "" {
			var page []Member
			page, after = s.FindMembers("acme", text, after, 2)
			for _, m := range page {
				got = append(got, m.ID)
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("%q finds %v, want %v", text, got, want)
		}
	}
	for n := range 4 * membersPerFilter {
		put(n, "Somebody")
	}
	expect("kim")
	put(127, "Kim")
	put(128, "Joakim")
	put(511, "Kimberly")
	expect("KIM", "0127", "0128", "0511")
	put(600, "Kim")
	put(127, "Lee")
	expect("kim", "0128", "0511", "0600")
	expect("0300@", "0300")
}
