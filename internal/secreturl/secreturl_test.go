package secreturl

import (
	"net/url"
	"strings"
	"testing"
)

var masks = map[string]string{
	"":                               "",
	"https://a.example":              "https://a.example",
	"https://a.example:8443/":        "https://a.example:8443/",
	"https://a.example/TOKEN/slack":  "https://a.example/…",
	"https://a.example?code=TOKEN":   "https://a.example/…",
	"https://a.example#TOKEN":        "https://a.example/…",
	"https://u:TOKEN@a.example":      "https://a.example/…",
	"http://[::1]:80/a@TOKEN":        "http://[::1]:80/…",
	"https://a.example/services/T/…": "https://a.example/…",
	"a.example/TOKEN?to=https://b":   "/…",
}

func TestAMaskHasOnlyTheOrigin(t *testing.T) {
	for address, want := range masks {
		if got := Mask(address); got != want {
			t.Errorf("Mask(%q) = %q, want %q", address, got, want)
		}
	}
}

func TestScrubHidesAQuotedURLAndLeavesOtherWords(t *testing.T) {
	const address = "https://a.example/v1/x9f2?sig=long%2Bsecret&v=1"
	for text, want := range map[string]string{
		"Cannot POST /v1/x9f2":      "Cannot POST …",
		"no route to " + address:    "no route to https://a.example…?…",
		"bad signature long+secret": "bad signature …",
		"v1 needs sig":              "v1 needs sig",
	} {
		if got := Scrub(text, address); got != want {
			t.Errorf("Scrub(%q) = %q, want %q", text, got, want)
		}
	}
}

func FuzzMaskAgreesWithTheURLParser(f *testing.F) {
	for address := range masks {
		f.Add(address)
	}
	f.Fuzz(func(t *testing.T, address string) {
		mask := Mask(address)
		if Mask(mask) != mask || !MayBeSame(mask, address) || len(Scrub(address, address)) > len(address) {
			t.Fatalf("%q has the mask %q, and is scrubbed to %q", address, mask, Scrub(address, address))
		}
		whole, err := url.Parse(address)
		if err != nil || whole.Scheme == "" || whole.Host == "" {
			return
		}
		shown, err := url.Parse(mask)
		if err != nil {
			t.Fatal(err)
		}
		rest := strings.Trim(shown.Path, "/"+Ellipsis) + shown.RawQuery + shown.Fragment + shown.User.String()
		if shown.Host != whole.Host || rest != "" {
			t.Errorf("%q has the mask %q", address, mask)
		}
	})
}
