package gateway

import (
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

func TestAClaimedNameReachesOnlyItsClosestProviders(t *testing.T) {
	t.Parallel()
	only := func(id string, aliases map[string]string) Provider {
		return Provider{ID: id, Kind: KindOpenAI, Own: true, AliasesOnly: true, Aliases: aliases}
	}
	claude := only("claude", map[string]string{"writer": "claude-opus-5"})
	claude.Kind = KindAnthropic
	inhouse := only("inhouse", map[string]string{"private": "llama", "retired": ""})
	vendor := only("vendor", map[string]string{"*": "*", "groq/old-*": ""})
	groq := only("groq", map[string]string{"groq/*": "meta/*-instant"})
	shared := Provider{ID: "shared", Kind: KindOpenAI, Aliases: map[string]string{"private": "gpt-4o"}}
	spare := Provider{ID: "spare", Kind: KindOpenAI, Own: true, Priority: 1, Models: []string{"retired", "priv*"}}
	sharedClaim := inhouse
	sharedClaim.Own = false
	for _, c := range []struct {
		providers  []Provider
		name, want string
	}{
		{[]Provider{vendor, inhouse, spare, shared}, "private", "inhouse=llama"},
		{[]Provider{vendor, inhouse}, "llama", "vendor=llama"},
		{[]Provider{inhouse}, "llama", ""},
		{[]Provider{inhouse, shared}, "llama", "shared=llama"},
		{[]Provider{vendor, groq}, "groq/8b", "groq=meta/8b-instant"},
		{[]Provider{vendor, groq}, "groq/old-8b", ""},
		{[]Provider{vendor, inhouse, shared}, "retired", ""},
		{[]Provider{vendor, inhouse, spare}, "retired", "spare=retired"},
		{[]Provider{vendor, claude}, "writer", ""},
		{[]Provider{spare, sharedClaim, {ID: "any", Kind: KindOpenAI}}, "private", "spare=private inhouse=llama"},
		{[]Provider{spare, shared, {ID: "any", Kind: KindOpenAI}}, "private", "spare=private shared=gpt-4o any=private"}, // no claim
	} {
		var got []string
		for _, r := range routes(c.providers, provider.Find("/v1/chat/completions"), c.name) {
			got = append(got, r.ID+"="+r.model)
			if r.AliasesOnly && r.billing().Alias != c.name {
				t.Errorf("policies would see %s as %q", c.name, r.billing().Alias)
			}
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("%s goes to %q, want %q", c.name, got, c.want)
		}
	}
}

func TestBadAliasPatternsAreRefused(t *testing.T) {
	t.Parallel()
	for _, p := range []Provider{
		{}, {Aliases: map[string]string{"a": "b"}, Models: []string{"b"}}, {Aliases: map[string]string{"*-mini": "b"}},
		{Aliases: map[string]string{"a": "*"}}, {Aliases: map[string]string{"a*": "*/*"}},
	} {
		if p.ID, p.Kind, p.AliasesOnly = "p", KindDemo, true; p.Validate() == nil {
			t.Errorf("%v %v is accepted", p.Aliases, p.Models)
		}
	}
}

func TestImportedKeysNameEndUsersAsInLiteLLM(t *testing.T) {
	t.Parallel()
	const imported, issued = "sk-0123456789abcdef", "bk_0123456789abcdef"
	for _, c := range []struct{ key, header, body, want string }{
		{imported, "X-Litellm-Customer-Id", `"user":"u"`, "h"},
		{issued, "X-Litellm-End-User-Id", `"user":"u"`, "h"},
		{imported, "X-Other", `"safety_identifier":"s","user":" u "`, "u"},
		{imported, "X-Other", `"user":17`, "17"},
		{imported, "X-Other", `"metadata":{"user_id":"m"},"litellm_metadata":"{\"user\":\"l\"}"`, "l"},
		{imported, "X-Other", `"metadata":{"user_id":"m"},"safety_identifier":"s"`, "m"},
		{imported, "X-Other", `"metadata":{"user_id":"{\"session_id\":\"1\"}"}`, ""},
		{imported, "X-Other", `"metadata":"[","litellm_metadata":null,"user":true`, ""},
		{issued, "X-Other", `"metadata":{"user_id":"m"}`, ""},
	} {
		request, err := provider.Read(provider.Find("/v1/chat/completions"), []byte(`{"model":"m",`+c.body+`}`))
		if err != nil {
			t.Fatal(err)
		}
		r := httptest.NewRequest("POST", "/", nil)
		r.Header.Set("Authorization", "Bearer "+c.key)
		r.Header.Set(c.header, "h")
		if got := endUserOf(r, request); got != c.want {
			t.Errorf("%+v: the end user is %q", c, got)
		}
	}
}

func TestAnthropicsUserIDNamesTheEndUserForEveryKey(t *testing.T) {
	t.Parallel()
	for metadata, want := range map[string]string{
		`{"user_id":"u-2"}`:                    "u-2",
		`{"user_id":"{\"session_id\":\"1\"}"}`: "",
		`{"user_id":"user_` + strings.Repeat("a", 64) + `_account__session_1"}`: "",
		`{"user_id":null}`: "",
		`[]`:               "",
	} {
		request, err := provider.Read(provider.Find("/v1/messages"), []byte(`{"model":"m","metadata":`+metadata+`}`))
		if err != nil {
			t.Fatal(err)
		}
		for _, key := range []string{"sk-0123456789abcdef", "bk_0123456789abcdef"} {
			r := httptest.NewRequest("POST", "/", nil)
			r.Header.Set("X-Api-Key", key)
			if got := endUserOf(r, request); got != want {
				t.Errorf("%s with %s: the end user is %q, want %q", metadata, key, got, want)
			}
		}
	}
}
