package routetest

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/bursar-dev/bursar/admin/change"
	"github.com/bursar-dev/bursar/admin/internal/admintest"
	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/gateway"
	"github.com/bursar-dev/bursar/fsm/people"
)

// otherItems has a second item for the lists and maps of the samples, by their path or by their last name. Any other list
// of texts gets its first item with a letter more, and any other map its first value under another key.
var otherItems = map[string]string{
	"alert_thresholds": `95`, "apis": `"responses"`, "websockets": `"responses"`, "events": `"key.*"`, "permissions": `"entity:read"`,
	"parents": `"user"`, "policies": `"other"`, "guardrails": `"toxicity"`, "entities": `"team-b"`, "keys": `"$second"`, "pseudonymize": `"end_user"`,
	"ips.allow": `"172.16.0.0/12"`, "ips.block": `"10.2.0.0/16"`, "quirks": `{"supports_user_after_tool":"false"}`, "approval_limits": `{"requests":5}`, "feature_rates": `{"charts":"4"}`,
	"budgets":     `{"capability":"usd","limit":7000000000,"cadence":{"every":"week","timezone":"UTC"},"enforcement":"hard","alert_thresholds":[]}`,
	"team_limits": `{"entity":"bob","capability":"usd","limit":7000000000,"cadence":{"every":"month","timezone":"Asia/Tokyo"},"models":["gpt-*"]}`, "models_except": `"team-b"`,
	"rate_limits": `{"capability":"tokens","limit":70,"every":"hour","burst":70}`,
	"fallbacks":   `{"from":"c","to":"d"}`, "markups": `{"model":"o*","percent":"20"}`, "exceptions": `{"models":["gpt-*"],"rate":"120"}`,
	"roles": `{"group":"h","role":"owner","entity":"acme"}`, "put-member-roles roles": `{"role":"owner","entity":"acme"}`,
}

// notCollections are lists that say which resource it is, or that are one value.
var notCollections = []string{"put-assignments models", "put-assignments scope", "put-trust jwks.keys"}

// collections returns the paths of the lists and maps in a resource that a write can set.
func (d document) collections(schema, resource object, path string) (all []string) {
	for name, p := range schema["properties"].(object) {
		p, at := d.resolve(p.(object)), api.JoinPath(path, name)
		inner, isObject := resource[name].(object)
		switch {
		case resource[name] == nil || p["readOnly"] == true:
		case isObject && p["properties"] != nil:
			all = append(all, d.collections(p, inner, at)...)
		case name != "cadence" && (isObject || strings.HasPrefix(fmt.Sprint(resource[name]), "[")):
			all = append(all, at)
		}
	}
	return all
}

// with returns a resource that has a value at a path, and otherwise only what says which resource it is.
func (c sampleCase) with(path string, value any) string {
	resource := object{}
	if c.bulk != "" {
		resource = change.Objects(change.Decode([]byte(c.one))[c.bulk])[0]
	}
	at, names := resource, strings.Split(path, ".")
	for _, name := range names[:len(names)-1] {
		at[name] = object{}
		at = at[name].(object)
	}
	if at[names[len(names)-1]] = value; c.bulk != "" {
		resource = object{c.bulk: []any{resource}}
	}
	return string(change.Encode(resource))
}

// items returns the items of a list, or the keys of a map, in a write's response.
func (c sampleCase) items(r admintest.Reply, path string) (all []string) {
	resource := change.Decode(r.Body)
	if c.bulk != "" {
		resource = change.Objects(resource[c.bulk])[0]
	}
	if path == "headers" {
		path = "header_names"
	}
	return itemsOf(change.At(resource, path))
}

func itemsOf(collection any) (all []string) {
	if m, ok := collection.(object); ok {
		return slices.Sorted(maps.Keys(m))
	}
	list, _ := collection.([]any)
	for _, item := range list {
		if o, ok := item.(object); ok {
			delete(o, "assignment")
			item = string(change.Encode(o))
		}
		all = append(all, fmt.Sprint(item))
	}
	return slices.Sorted(slices.Values(all))
}

// other returns a collection with one item that first lacks, and a collection with both.
func (c sampleCase) other(path string, first any) (other, both any) {
	last := path[strings.LastIndexByte(path, '.')+1:]
	text := otherItems[last]
	for _, key := range []string{path, c.id + " " + path} {
		if otherItems[key] != "" {
			text = otherItems[key]
		}
	}
	item := change.Decode([]byte(`{"item":` + c.ids.Replace(text) + `}`))["item"]
	if m, ok := first.(object); ok {
		if key := slices.Max(slices.Collect(maps.Keys(m))); item == nil {
			item = object{key + "x": m[key]}
		}
		both := maps.Clone(m)
		maps.Copy(both, item.(object))
		return item, both
	}
	if item == nil {
		item = fmt.Sprint(first.([]any)[0], "x")
	}
	return []any{item}, append(slices.Clone(first.([]any)), item)
}

func (c sampleCase) editFrom(from, body string) admintest.Reply {
	return c.Must("POST", "/v1/edit", string(change.Encode(client.Write{Method: "PUT", Path: "/v1/" + c.path, From: json.RawMessage(from), Body: json.RawMessage(body)})))
}

// mentions reports whether warnings name an item: a text or a key by itself, and an object by one of its values.
func mentions(warnings, item string) bool {
	for _, value := range change.Decode([]byte(item)) {
		if text := change.Text(value); text != "" && strings.Contains(warnings, text) {
			return true
		}
	}
	return strings.Contains(warnings, item)
}

func TestEachItemOfEachListAndMapStaysOrIsNamed(t *testing.T) {
	t.Parallel()
	eachSample(t, func(t *testing.T, c sampleCase) {
		if c.id == "put-default" { // for a second approval limit
			c.full = strings.Replace(c.full, `"budgets":[`, `"budgets":[{"capability":"requests","limit":9,"cadence":"day"},`, 1)
		}
		resource := change.Decode([]byte(c.full))
		if c.bulk != "" {
			resource = change.Objects(resource[c.bulk])[0]
		}
		for _, path := range c.doc.collections(c.schema, resource, "") {
			if slices.Contains(notCollections, c.id+" "+path) {
				continue
			}
			first := change.At(resource, path)
			other, both := c.other(path, first)
			stored := c.Must("PUT", "/v1/"+c.path, c.full)
			had, added := c.items(stored, path), itemsOf(other)[0]

			preview := c.preview(t, "PUT", c.path, c.with(path, other), path)
			edited := c.Must("POST", "/v1/edit", writeRequest(t, "PUT", c.path, c.with(path, other), path))
			has := c.items(edited, path)
			if !slices.Contains(has, added) {
				t.Errorf("%s: %s is not written: %v", path, added, has)
			}
			for _, item := range had {
				if !slices.Contains(has, item) && !mentions(warnings(preview), item) {
					t.Errorf("%s: %s is gone, and the warnings are %q", path, item, warnings(preview))
				}
			}
			for _, name := range compare(t, preview, values(t, stored, c.sample, c.writable), values(t, edited, c.sample, c.writable)) {
				if !strings.HasPrefix(name, path) && path != "headers" {
					t.Errorf("an edit of %s has changed %s", path, name)
				}
			}

			// Two tabs have read the same. One adds an item, and the other removes those that it has read.
			const keepsItems = "put-key budgets, put-default budgets" // a PUT cannot remove them, or not those with an approval limit
			if path == "headers" || strings.Contains(keepsItems, c.id+" "+path) {
				continue
			}
			c.Must("PUT", "/v1/"+c.path, c.full)
			c.editFrom(c.with(path, first), c.with(path, both))
			if got := c.items(c.editFrom(c.with(path, first), c.with(path, nil)), path); !slices.Equal(got, []string{added}) {
				t.Errorf("%s: after two tabs it has %v, want %s", path, got, added)
			}
		}
	})
}

// between has a write made through the second node, after the next edit has read and before its command is applied.
func (p plane) between(t *testing.T, method, path, body string) {
	var once atomic.Bool
	p.Cluster.SetPropose(func() {
		if once.CompareAndSwap(false, true) {
			admintest.WantStatus(t, "the write in between", p.second.Call(p.Root, method, path, body), http.StatusOK)
		}
	})
}

func TestTwoEditsThroughTwoNodesHaveTheResultOfOneAfterTheOther(t *testing.T) {
	t.Parallel()
	eachSample(t, func(t *testing.T, c sampleCase) {
		held := writeRequest(t, "PUT", c.path, c.one, c.only)
		named := slices.DeleteFunc(slices.Clone(c.writable), func(name string) bool { return slices.Contains(strings.Fields(c.except), name) })
		overtaking := writeRequest(t, "PUT", c.path, c.full, named...)
		c.Must("PUT", "/v1/"+c.path, c.one)
		c.Must("POST", "/v1/edit", overtaking)
		want := values(t, c.Must("POST", "/v1/edit", held), c.sample, c.writable)

		c.Must("PUT", "/v1/"+c.path, c.one)
		c.between(t, "POST", "/v1/edit", overtaking)
		if diff := cmp.Diff(want, values(t, c.Must("POST", "/v1/edit", held), c.sample, c.writable)); diff != "" {
			t.Errorf("(-one after the other +at once):\n%s", diff)
		}
	})
}

func TestAnEditUndoesNoWriteOfAnotherRoute(t *testing.T) {
	t.Parallel()
	const acme, day = "accounts/acme", `"capability":"usd","cadence":"day"`
	for name, c := range map[string]struct{ path, body, only, method, otherPath, otherBody, want string }{
		"a sign-up":  {acme + "/policies/careful/bindings", `{"entities":["bob"]}`, "entities", "PUT", acme + "/entities/carol/policies", `{"policies":["careful"]}`, `"entities":["bob","carol"]`},
		"a new key":  {acme + "/policies/careful/bindings", `{"entities":["bob"]}`, "entities", "POST", acme + "/keys", `{"name":"new","entity":"bob","policies":["careful"]}`, `"keys":["key_`},
		"a binding":  {acme + "/entities/bob/policies", `{"policies":["other"]}`, "policies", "PUT", acme + "/policies/careful/bindings", `{"entities":["bob"]}`, `["careful","other"]`},
		"a creation": {acme + "/assignments", `{"assignments":[{"entity":"bob","limit":7,` + day + `}]}`, "limit", "PUT", acme + "/assignments", `{"assignments":[{"entity":"bob","limit":5,"enforcement":"soft",` + day + `}]}`, `"soft"`},
		"a key's budget": {acme + "/keys/$key", `{"budgets":[{"limit":7,` + day + `}]}`, "budgets", "PUT", acme + "/assignments",
			`{"assignments":[{"entity":"$key","limit":5,"enforcement":"soft",` + day + `}]}`, `"soft"`},
		"a new name": {acme, `{"member_header":"X-Member"}`, "member_header", "PUT", acme, `{"name":"Renamed"}`, `"name":"Renamed"`},
	} {
		p := newPlane(t)
		p.between(t, c.method, "/v1/"+c.otherPath, p.ids.Replace(c.otherBody))
		if got := p.Must("POST", "/v1/edit", writeRequest(t, "PUT", p.ids.Replace(c.path), c.body, c.only)); !strings.Contains(string(got.Body), c.want) {
			t.Errorf("%s: got %s, want %s in it", name, got.Body, c.want)
		}
		if refused := p.Must("GET", "/v1/audit?outcome=refused", ""); !strings.Contains(string(refused.Body), `"items":[]`) {
			t.Errorf("%s: a retry is on the audit trail: %s", name, refused.Body)
		}
	}
}

// A role that a directory has given must end when the directory takes it away.
func TestAnEditOfRolesGrantsNoManagedRoleByHand(t *testing.T) {
	t.Parallel()
	p := newPlane(t)
	member := p.ids.Replace("$member")
	managed := people.SetRoles{By: people.Cluster, Account: "acme", Member: member, Source: "scim", Grants: []people.Grant{{Role: "finance", Entity: "acme"}}}
	p.Apply(people.Body(managed))
	path := "/v1/accounts/acme/members/" + member
	p.Must("POST", "/v1/edit", `{"method":"PUT","path":"`+path+`/roles","from":{"roles":[]},"body":{"roles":[{"role":"auditor","entity":"acme"}]}}`)
	managed.Grants = nil
	p.Apply(people.Body(managed))
	got := admintest.Decoded[client.Member](t, p.Must("GET", path, "").Body).Roles
	slices.SortFunc(got, func(a, b client.HeldRole) int { return strings.Compare(a.Role, b.Role) })
	if diff := cmp.Diff([]client.HeldRole{{Role: "auditor", Entity: "acme"}, {Role: "owner", Entity: "acme"}}, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestEachDefaultOfTheServerIsDeclared(t *testing.T) {
	t.Parallel()
	const noDefaults = "credential_set events backfill" // the sign of a secret; * is all, as none is; it depends on the cadence
	eachSample(t, func(t *testing.T, c sampleCase) {
		preview := c.preview(t, "PUT", c.path, c.one)
		for _, x := range preview.Changes {
			name := x.Field[strings.LastIndexByte(x.Field, '.')+1:]
			filledIn := !strings.Contains(c.one, `"`+name+`"`) && string(x.From) == "null"
			if filledIn && x.Words != nil && !strings.Contains(noDefaults, name) {
				t.Errorf("%s gets %s, and its tag unset does not say so", x.Field, x.To)
			}
		}
	})
}

func TestAnOptionIsForTheBudgetsBesideIt(t *testing.T) {
	t.Parallel()
	const (
		daily   = `{"capability":"usd","limit":20,"cadence":{"every":"day","timezone":"Asia/Tokyo"},"alert_thresholds":[80],"carry_over":{"max":5,"debt":false}}`
		monthly = `{"capability":"usd","limit":300,"cadence":"month","enforcement":"soft"}`
		was     = "usd/day (Asia/Tokyo) 20 hard [80] 5"
	)
	for _, resource := range [][2]string{{"defaults/all", `"subject":"member",`}, {"policies/careful", ""}, {"keys/$key", ""}} {
		for _, c := range []struct{ budgets, only, want string }{
			{monthly, "budgets budgets.enforcement", was + ", usd/month 300 soft [] <nil>"},
			{`{"capability":"usd","limit":30,"cadence":"day"}`, "budgets", "usd/day (Asia/Tokyo) 30 hard [80] 5"},
			{`{"capability":"usd","limit":null,"cadence":"day"}`, "budgets budgets.alert_thresholds budgets.carry_over", "usd/day (Asia/Tokyo) <nil> hard [] <nil>"},
			{`{"capability":"usd","limit":1,"cadence":"day","enforcement":"soft"}`, "budgets.enforcement", "usd/day (Asia/Tokyo) 20 soft [80] 5"},
			{`{"capability":"usd","limit":20,"cadence":"day","carry_over":{"max":0,"debt":true}}`, "budgets budgets.carry_over.debt", was},
			{`{"enforcement":"soft"}`, "budgets.enforcement", "usd/day (Asia/Tokyo) 20 soft [80] 5"},
		} {
			p := newPlane(t)
			path := p.ids.Replace("accounts/acme/" + resource[0])
			p.Must("PUT", "/v1/"+path, `{`+resource[1]+`"budgets":[`+daily+`]}`)
			r := p.Must("POST", "/v1/edit", writeRequest(t, "PUT", path, `{"budgets":[`+c.budgets+`]}`, strings.Fields(c.only)...))
			var got []string
			for _, b := range change.Objects(change.Decode(r.Body)["budgets"]) {
				got = append(got, fmt.Sprint(change.BudgetOf(b).Name(), " ", b["limit"], " ", b["enforcement"], " ", b["alert_thresholds"], " ", change.At(b, "carry_over.max")))
			}
			if strings.Join(got, ", ") != c.want {
				t.Errorf("%s, only %s of %s:\n got %s\nwant %s", resource[0], c.only, c.budgets, strings.Join(got, ", "), c.want)
			}
		}
	}
}

func TestAnEditKeepsSecretHeadersButNotForAnotherServer(t *testing.T) {
	t.Parallel()
	p := newPlane(t)
	const path = "accounts/acme/providers/x"
	p.Must("PUT", "/v1/"+path, `{"kind":"openai","base_url":"https://llm.example/v1","headers":{"X-Project":"1","X-Trace":"1"}}`)
	p.Must("POST", "/v1/edit", writeRequest(t, "PUT", path, `{"headers":{"x-trace":"2"}}`, "headers"))
	var sealed []byte
	p.Machine.View(func(v *fsm.View) { sealed = gateway.Of(v).Provider("acme", "x").SealedHeaders })
	if got, err := p.vault.Open(sealed, "acme", gateway.ProviderHeadersField("x")); got != `{"X-Project":"1","x-trace":"2"}` {
		t.Errorf("the headers are %s (%v)", got, err)
	}
	moved := writeRequest(t, "PUT", path, `{"base_url":"https://other.example/v1","headers":{"X-New":"3"}}`, "base_url", "headers")
	admintest.WantStatus(t, "another server", p.Call(p.Root, "POST", "/v1/edit", moved), http.StatusBadRequest)
}

func TestTwoEditsThatNarrowAnAllowListDoNotEmptyIt(t *testing.T) {
	t.Parallel()
	for field, names := range map[string][2]string{
		"models": {"gpt-4o", "o3"}, "ips": {"10.0.0.0/8", "192.0.2.1"}, "members": {"a@acme.test", "b@acme.test"},
		"tools": {"git/*", "web/*"}, "providers": {"eu-*", "us-*"},
	} {
		p := newPlane(t)
		const path = "/v1/accounts/acme/policies/careful"
		allow := func(names ...string) string { return fmt.Sprintf(`{%q:{"allow":%s}}`, field, change.Encode(names)) }
		narrow := func(to ...string) int {
			return p.Call(p.Root, "POST", "/v1/edit", fmt.Sprintf(`{"method":"PUT","path":%q,"from":%s,"body":%s}`, path, allow(names[:]...), allow(to...))).Status
		}
		p.Must("PUT", path, allow(names[:]...))
		first, second := narrow(names[0]), narrow(names[1])
		stored := change.Texts(change.At(change.Decode(p.Must("GET", path, "").Body), field+".allow"))
		if first != 200 || second != 409 || !slices.Equal(stored, names[:1]) {
			t.Errorf("%s: the edits got %d and %d, and allow %q", field, first, second, stored)
		}
		if status := narrow([]string{}...); status != 200 {
			t.Errorf("%s: an edit that asks for an empty list got %d", field, status)
		}
	}
}

func TestAnEditOfAKeyNamesWhatItTakes(t *testing.T) {
	t.Parallel()
	p := newPlane(t)
	path := p.ids.Replace("accounts/acme/keys/$key")
	p.Must("PUT", "/v1/"+path, `{"policies":["careful"],"budgets":[{"capability":"usd","limit":5000000000,"cadence":"day","enforcement":"soft"}]}`)
	body := `{"policies":["other"],"budgets":[{"capability":"usd","limit":6000000000,"cadence":"day"}]}`
	var said []string
	for _, w := range p.preview(t, "PUT", path, body, "policies", "budgets", "budgets.enforcement").Warnings {
		if !w.Expected { // or a script would not see it
			said = append(said, w.Detail)
		}
	}
	for _, want := range []string{"Policy careful no longer applies", "from soft to hard"} {
		if !strings.Contains(strings.Join(said, "\n"), want) {
			t.Errorf("no warning says %q: %q", want, said)
		}
	}
}
