package gateway

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/internal/modelcall/provider"
	"github.com/bursar-dev/bursar/internal/preset"
	"github.com/bursar-dev/bursar/internal/seller"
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
		{[]Provider{spare, shared, {ID: "any", Kind: KindOpenAI}}, "private", "spare=private shared=gpt-4o"}, // no claim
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

func idsOf(all []route) (ids []string) {
	for _, r := range all {
		ids = append(ids, r.ID)
	}
	return ids
}

// soldModels is the price book of randomProviders, by seller.
var soldModels = map[string][]string{"openai": {"gpt-4o", "gpt-5"}, "anthropic": {"claude-opus-5"}, "groq": {"llama-3.3-70b"}, "openrouter": {"meta/llama-4"}}

// randomProviders returns an account's own providers and then shared ones, which list some of the names.
func randomProviders(random *rand.Rand, names []string, directory *seller.Directory) (all []Provider) {
	pick := func(from ...string) string { return from[random.IntN(len(from))] }
	own := random.IntN(4) - 2
	for i := range 1 + random.IntN(5) {
		p := Provider{ID: fmt.Sprint("p", i), Own: i <= own, Priority: random.IntN(3) - 1, Kind: pick(KindOpenAI, KindOpenAI, KindAnthropic, KindDemo)}
		if p.Kind != KindDemo && random.IntN(2) == 0 {
			p.Preset = pick("openai", "anthropic", "groq", "openrouter", "ollama")
			p.Kind = preset.Find(p.Preset).Kind
		}
		switch random.IntN(7) {
		case 0:
			p.Models = []string{pick(names...), pick(names...)}
		case 1:
			p.Models = []string{pick("gpt-*", "llama*", "*")}
		case 2:
			p.Aliases = map[string]string{pick(names...): "target"}
		case 3:
			p.Aliases, p.AliasesOnly = map[string]string{pick(pick(names...), "gpt-*"): "target"}, true
		}
		p.Sellers.Directory = directory
		all = append(all, p)
	}
	return all
}

// Release 0.11.0 sent a call to every provider that matches its name and may sell its model. Now a call loses only the
// providers that nobody has chosen, and the demo. The others keep their order, so no other first route has changed.
func TestACallLosesOnlyTheProvidersThatNobodyHasChosen(t *testing.T) {
	t.Parallel()
	var listing seller.Listing
	for _, id := range slices.Sorted(maps.Keys(soldModels)) {
		for _, name := range soldModels[id] {
			listing.Models = append(listing.Models, seller.Model{Seller: id, Name: name})
		}
	}
	directory, random := seller.NewDirectory(listing), rand.New(rand.NewPCG(1, 2))
	names := []string{"gpt-4o", "gpt-6", "claude-opus-5", "llama-3.3-70b", "meta/llama-4", "acme/private", "smart"}
	isDemo := func(r route) bool { return r.Kind == KindDemo }
	moved, stayed := 0, 0
	for range 5_000 {
		all := randomProviders(random, names, directory)
		name := names[random.IntN(len(names))]
		e := provider.Find([]string{"/v1/chat/completions", "/v1/messages", "/v1/embeddings"}[random.IntN(3)])

		former := slices.DeleteFunc(chooseSellers(matching(all, name), e, name), func(r route) bool { return !r.serves(e, r.model) })
		slices.SortStableFunc(former, compareRoutes)
		isUnchosen := func(r route) bool {
			hasList := len(r.Models) > 0 || r.AliasesOnly || r.Aliases[name] != "" || slices.Contains(soldModels[r.Preset], name)
			return !hasList && !r.Own && slices.ContainsFunc(all, func(other Provider) bool {
				lists := other.Kind != KindDemo && (slices.Contains(other.Models, name) || other.Aliases[name] != "")
				hosts := other.Preset == "ollama" && len(other.Models) > 0 && other.Models[0] != "*" && other.has(name)
				lists = lists || hosts
				return lists && (other.Own || other.Priority <= r.Priority)
			})
		}
		want := slices.DeleteFunc(slices.Clone(former), func(r route) bool { return isDemo(r) || isUnchosen(r) })
		got := routes(all, e, name)
		if len(want) == 0 {
			isAlone := !slices.ContainsFunc(matching(all, name), func(r route) bool { return !isDemo(r) })
			if isAlone {
				want = former
			} else {
				got = slices.DeleteFunc(got, isDemo) // it may serve another API than theirs
			}
		}
		if !slices.Equal(idsOf(got), idsOf(want)) {
			t.Fatalf("%s at %s goes to %v, want %v, among\n%+v", name, e.Path, idsOf(got), idsOf(want), all)
		}
		switch {
		case len(former) > 0 && isUnchosen(former[0]):
			moved++
		case len(want) > 0 && want[0].ID == former[0].ID:
			stayed++
		}
	}
	if moved < 20 || stayed < 1_000 {
		t.Errorf("only %d first routes have moved, and %d have stayed", moved, stayed)
	}
}

func TestASelfHostedPatternKeepsItsModelsFromOtherProviders(t *testing.T) {
	t.Parallel()
	const model = "llama-3.3-70b"
	directory := seller.NewDirectory(seller.Listing{Models: []seller.Model{{Seller: "groq", Name: model}}})
	vendor := Provider{ID: "groq", Kind: KindOpenAI, Preset: "groq"}
	spare := vendor
	spare.Priority = 1
	for _, c := range []struct {
		models string
		other  Provider
		want   string
	}{
		{model, vendor, "local"},
		{"gemma* llama*", vendor, "local"},
		{"* llama*", vendor, "local"},
		{"llama*", Provider{ID: "every", Kind: KindOpenAI}, "local"},
		{"llama*", spare, "local groq"},
		{"*", vendor, "local groq"},
		{"* gemma*", vendor, "local groq"},
		{"gemma*", vendor, "groq"},
	} {
		all := []Provider{{ID: "local", Kind: KindOpenAI, Preset: "ollama", Models: strings.Fields(c.models)}, c.other}
		for i := range all {
			all[i].Sellers.Directory = directory
		}
		if got := idsOf(routes(all, provider.Find("/v1/chat/completions"), model)); strings.Join(got, " ") != c.want {
			t.Errorf("with %q beside %s, %s goes to %q, want %q", c.models, c.other.ID, model, got, c.want)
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
