package scim

import (
	"errors"
	"strings"
	"testing"
)

var users = &ResourceType{Name: "User", Attributes: []Attribute{
	{Name: "userName", Required: true}, {Name: "title"}, {Name: "active", Type: Boolean},
	{Name: "name", Type: Complex, Sub: []Attribute{{Name: "givenName"}, {Name: "familyName"}}},
	{Name: "emails", Type: Complex, Multi: true, Sub: []Attribute{{Name: "value"}, {Name: "type"}}},
}}

func ada() Resource {
	return Resource{
		"id": "u1", "externalId": "Ab", "userName": `Ada "L"`, "title": "", "active": true, "name": Resource{"givenName": "Ada", "familyName": "Lovelace"},
		"emails": []any{Resource{"value": "ada@work.test", "type": "work"}, Resource{"value": "ada@home.test", "type": "home"}},
		"meta":   Resource{"lastModified": "2026-03-01T12:00:00.5Z"},
	}
}

var filters = map[string]bool{
	`userName eq "ada \"l\""`: true, `USERNAME EQ "\u0041da \"L\""`: true, `userName ne "bob"`: true, `userName eq "ada"`: false,
	`externalId eq "Ab"`: true, `externalId eq "ab"`: false,
	`name.familyName sw "love"`: true, `name.familyName ew "love"`: false, `name.familyName co "vel"`: true,
	`userName gt "a"`: true, `userName le "a"`: false, `userName eq 1`: false,
	`active eq true`: true, `active eq False`: false, `active eq "True"`: true, `active ne false`: true,
	`name pr`: true, `title pr`: false, `title eq null`: true, `userName ne null`: true, `title ne "x"`: true,
	`nickName eq "ada"`: false, `name.middleName pr`: false, core + `User:name.givenName eq "ada"`: true, `urn:other:2.0:User:userName pr`: false,
	`emails co "home"`: true, `emails.type eq "home"`: true, `emails[type eq "work" and value co "work"]`: true,
	`emails[type eq "work" and value co "home"]`: false, `emails[type eq "work"].value eq "ada@work.test"`: true, `emails[type eq "work"].value co "home"`: false,
	`meta.lastModified gt "2026-03-01T13:00:00+01:00"`: true, `meta.lastModified lt "2026-03-01T12:00:00Z"`: false,
	`id pr or title pr and title pr`: true, `(id pr or title pr) and title pr`: false, `not (title pr)`: true, `not(id pr) or title pr`: false,
}

func TestFiltersMatchAsTheStandardSays(t *testing.T) {
	for text, want := range filters {
		f, err := ParseFilter(text)
		if err != nil || (Query{Filter: f, of: users}).Matches(ada()) != want {
			t.Errorf("%s: want %t (error: %v)", text, want, err)
		}
	}
}

func TestAWrongFilterSaysWhere(t *testing.T) {
	for text, want := range map[string]string{
		``: "byte 1: expected the name", `a`: "expected pr or", `a is "b"`: "byte 3", `a eq b`: "byte 6: expected a string", `a eq "b`: "expected a string",
		`a eq {}`: "expected a string", `a pr and`: "expected the name", `(a pr`: `expected ")"`, `a pr)`: "expected the end", `not a pr`: `expected "("`,
		`a[b[c pr]]`: "expected pr or", `a.b.c pr`: "expected the name", `a gt true`: "eq or ne",
		strings.Repeat("(", 17) + "a pr" + strings.Repeat(")", 17): "more than 16 deep",
		strings.Repeat("a pr or ", 64) + "a pr":                    "more than 64 comparisons",
		strings.Repeat(" ", maxFilterBytes) + "a pr":               "the limit is 4096",
	} {
		_, err := ParseFilter(text)
		if e, ok := errors.AsType[*Error](err); !ok || e.Type != InvalidFilter || !strings.Contains(e.Detail, want) {
			t.Errorf("%.40s: %v, want %q", text, err, want)
		}
	}
}

// Whatever parses can be evaluated, and its negation says the opposite.
func FuzzFilter(f *testing.F) {
	for text := range filters {
		f.Add(text)
	}
	f.Add(`emails[type eq "work"].value`)
	f.Fuzz(func(t *testing.T, text string) {
		if p, err := ParsePath(text); err == nil && (!isName(p.Name) || p.Sub != "" && !isName(p.Sub)) {
			t.Errorf("%q is the path %+v", text, p)
		}
		filter, err := ParseFilter(text)
		if err != nil {
			if e, ok := errors.AsType[*Error](err); !ok || e.Status != 400 {
				t.Errorf("%q: %v", text, err)
			}
			return
		}
		negated, err := ParseFilter("not (" + text + ")")
		if err != nil {
			if !strings.Contains(err.Error(), "deep") && !strings.Contains(err.Error(), "the limit") {
				t.Errorf("%q cannot be negated: %v", text, err)
			}
			return
		}
		if filter.matches(ada(), users.attribute) == negated.matches(ada(), users.attribute) {
			t.Errorf("%q and its negation agree", text)
		}
	})
}

func TestAFilterRequiresATextOnlyIfEveryMatchHasIt(t *testing.T) {
	for filter, want := range map[string]string{
		`emails eq "a"`:                            "a",
		`Emails.Value eq "a"`:                      "a",
		`emails[type eq "work"].value eq "a"`:      "a",
		`emails[type eq "work" and value eq "a"]`:  "a",
		`active eq true and (emails.value eq "a")`: "a",
		`emails[type eq "work" or value eq "a"]`:   "",
		`emails eq "a" or active eq true`:          "",
		`not (emails eq "a")`:                      "",
		`emails.type eq "a"`:                       "",
		`emails ne "a"`:                            "",
		`emails pr`:                                "",
		`userName eq "a"`:                          "",
	} {
		f, err := ParseFilter(filter)
		if err != nil {
			t.Fatal(err)
		}
		if got, ok := (Query{Filter: f, of: users}).Requires("emails"); ok != (want != "") || ok && got != want {
			t.Errorf("%s requires %q, %v; want %q", filter, got, ok, want)
		}
	}
}
