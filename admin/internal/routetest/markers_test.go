package routetest

import (
	"cmp"
	"fmt"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/admin/change"
	"github.com/bursar-dev/bursar/admin/internal/admintest"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/test/suite"
)

// These tests plant markers in every setting that has a sample, and look for them in every response.

// setting is the sample of a PUT, with the schemas of its fields.
type setting struct {
	sample
	fields object
}

// settings returns all samples, in the order of their operations.
func (p plane) settings(t *testing.T) (all []setting) {
	d, operations := document(admintest.FetchDocument(t)), map[any]object{}
	for _, methods := range d["paths"].(object) {
		if op, isPut := methods.(object)["put"].(object); isPut {
			operations[op["operationId"]] = op
		}
	}
	for _, id := range slices.Sorted(maps.Keys(samples)) {
		s := setting{samples[id], d.schemaOf(operations[id], samples[id])["properties"].(object)}
		s.path = "/v1/" + p.ids.Replace(s.path)
		s.full = strings.Replace(p.ids.Replace(s.full), `"quirks":`, `"translate":true,"quirks":`, 1)
		all = append(all, s)
	}
	return all
}

func (p plane) put(s setting, resource object) admintest.Reply {
	if s.bulk != "" {
		resource = object{s.bulk: []any{resource}}
	}
	return p.Call(p.Root, "PUT", s.path, string(change.Encode(resource)))
}

// everyRole returns a token for each built-in role, and for the cluster's auditor and root. team-a is in the part of each.
func (p plane) everyRole() map[string]string {
	p.Must("PUT", "/v1/entity-types", `{"entity_types":[{"id":"org"},{"id":"project"}]}`)
	p.Must("PUT", planAccount+"/entities", `{"entities":[{"id":"eng","type":"org"},{"id":"search","type":"project","parent":"eng"}]}`)
	p.Must("POST", planAccount+"/entities/team-a/move", `{"parent":"search"}`)
	places := map[string]string{"account": "acme", "org": "eng", "project": "search", "team": "team-a"}
	tokens := map[string]string{"root": p.Root, "auditor token": p.Token(schema.RoleAuditor, "")}
	for _, role := range people.Builtin {
		tokens[role.ID] = p.Holding(role.ID, places[role.Tier])
	}
	return tokens
}

// reading is a response to a GET.
type reading struct{ role, path, body string }

// readEverything asks every GET route as every role.
func (p plane) readEverything(t *testing.T, tokens map[string]string) (all []reading) {
	ids := map[string]string{
		"accounts": "acme", "entities": "dora", "buyers": "team-a", "keys": "$key", "members": "$member", "assignments": "$budget",
	}
	for route, methods := range admintest.FetchDocument(t)["paths"].(object) {
		if methods.(object)["get"] == nil || !strings.HasPrefix(route, "/v1/") || strings.Contains(route, "/oidc/") {
			continue
		}
		segments := strings.Split(route, "/")
		for i, segment := range segments {
			if strings.HasPrefix(segment, "{") {
				segments[i] = p.ids.Replace(cmp.Or(ids[segments[i-1]], "x"))
			}
		}
		path := strings.Join(segments, "/")
		if strings.HasSuffix(path, "/audit") {
			path += "?limit=1000"
		}
		for role, token := range tokens {
			all = append(all, reading{role, path, string(p.Call(token, "GET", path, "").Body)})
		}
	}
	return append(all, reading{"operator", "the log", p.Logs.String()})
}

const (
	secretMarker = "Zq7Secret"
	urlMarker    = "Zq7Token"
	markedURL    = "https://hooks.example/" + urlMarker + "/slack?code=" + urlMarker
)

// plantSecrets puts a marker into each secret and each marked URL, and returns the resources that have such a URL.
func (p plane) plantSecrets(t *testing.T) map[string]object {
	withURL := map[string]object{}
	for _, s := range p.settings(t) {
		resource, isPlanted := change.Decode([]byte(s.full)), false
		if resource["type"] == "email" {
			resource = object{"type": "webhook", "entity": "team-a"}
		}
		for name, schema := range s.fields {
			isSecret, kind := schema.(object)["writeOnly"] == true, schema.(object)["type"]
			switch {
			case schema.(object)["readOnly"] == true:
				continue
			case name == "url":
				resource[name] = markedURL
				withURL[s.path] = resource
			case isSecret && kind == "object":
				resource[name] = object{"X-Key": secretMarker}
			case isSecret && kind == "string":
				resource[name] = secretMarker
			default:
				continue
			}
			isPlanted = true
		}
		if isPlanted {
			admintest.WantStatus(t, s.path, p.put(s, resource), http.StatusOK)
		}
	}
	p.Must("PUT", planAccount+"/channels/chat", `{"type":"slack","url":"https://chat.example/a/b/`+secretMarker+`/slack"}`)
	p.Must("PUT", "/v1/prices/refresh", `{"url":"https://prices.example/`+urlMarker+`"}`)
	return withURL
}

// wantSecretsKept fails for a secret anywhere, and for a URL outside its own resource or for a role that cannot write that.
func wantSecretsKept(t *testing.T, readings []reading) {
	t.Helper()
	ofResource := regexp.MustCompile(`/(channels|sinks|guardrails|mcp-servers|prices/layers)(/x)?$`)
	for _, r := range readings {
		writes := r.role == "root"
		switch r.role {
		case people.Owner:
			writes = strings.HasPrefix(r.path, planAccount)
		case people.ProjectAdmin: // the channel is inside their project
			writes = strings.Contains(r.path, "/channels") && strings.Contains(r.body, "hooks.example")
		}
		want := writes && ofResource.MatchString(r.path)
		if got := strings.Contains(r.body, urlMarker); got != want || strings.Contains(r.body, secretMarker) {
			t.Errorf("%s reads %s, and has the URL: %t, want %t: %.300s", r.role, r.path, got, want, r.body)
		}
	}
}

// eachText visits the texts of a document in a fixed order. set replaces the text.
func eachText(value any, path string, set func(any), visit func(path, text string, set func(any))) {
	switch x := value.(type) {
	case string:
		visit(path, x, set)
	case []any:
		for i := range x {
			eachText(x[i], path, func(next any) { x[i] = next }, visit)
		}
	case object:
		for _, name := range slices.Sorted(maps.Keys(x)) {
			eachText(x[name], path+"."+name, func(next any) { x[name] = next }, visit)
		}
	}
}

// plantAddresses adds an address of its own to each text of the account that takes one. It returns their places.
func (p plane) plantAddresses(t *testing.T, withURL map[string]object) map[string]string {
	places := map[string]string{}
	next := func(place string) string {
		address := fmt.Sprintf("kim%d@marker.test", len(places))
		places[address] = place
		return address
	}
	isNoFreeText := regexp.MustCompile(`models|providers|timezone|jwks|fallbacks|tools|\.members|\.url$|credential|headers|secret|admin_key`)
	for _, s := range p.settings(t) {
		resource := change.Decode([]byte(s.full))
		if withURL[s.path] != nil {
			resource = withURL[s.path]
		}
		eachText(resource, "", nil, func(field, text string, set func(any)) {
			if isNoFreeText.MatchString(field) || !strings.HasPrefix(s.path, planAccount) {
				return
			}
			address := next(s.path + field)
			set(text + " " + address)
			if p.put(s, resource).Status != http.StatusOK {
				set(text)
				delete(places, address)
			}
		})
	}
	p.Priced("call", "m", 1, 5, 0)
	prepaid := "/assignments/" + p.CreditBudget("bob")
	for _, request := range []string{
		`POST /manual-entries {"id":"seat","entity":"team-a","provider":"cursor","usd":5,"reason":"Seat of %s"}`,
		`POST /adjustments {"event_id":"call","kind":"adjust","usage":{"usd":3},"reason":"for %s"}`,
		`POST /assignments/$budget/raises {"amount":1,"reason":"for %s"}`,
		`POST /requests {"assignment":"$budget","amount":1,"reason":"for %s"}`,
		`POST /members {"email":"lee@acme.test","name":"deputy of %s"}`,
		`PUT ` + prepaid + `/credit-grants/x {"amount":9,"reason":"for %s"}`,
		`PUT ` + prepaid + `/credit-debits/x {"amount":1,"reason":"for %s"}`,
		`PUT  {"help_url":"https://wiki.example/ask?to=%s"}`,
	} {
		parts := strings.SplitN(p.ids.Replace(request), " ", 3)
		p.Must(parts[0], planAccount+parts[1], fmt.Sprintf(parts[2], next(request)))
	}
	return places
}

func TestNoRoleReadsAPlantedSecretOrAnErasedAddress(t *testing.T) {
	t.Parallel()
	p := newPlane(t)
	p.Must("PUT", planAccount, peoplePseudonyms)
	tokens := p.everyRole()
	if !suite.Full() { // the roles that read most, and one that reads least
		few := []string{"root", "auditor token", people.Owner, people.Ordinary}
		maps.DeleteFunc(tokens, func(role, _ string) bool { return !slices.Contains(few, role) })
	}
	places := p.plantAddresses(t, p.plantSecrets(t))
	before := p.readEverything(t, tokens)
	wantSecretsKept(t, before)

	remaining := func(address string) int {
		return len(p.Must("POST", erasures, `{"subject":"member:`+address+`"}`).JSON["remaining"].([]any))
	}
	always, isReported := remaining("nobody@marker.test"), map[string]bool{}
	for address := range places {
		isReported[address] = remaining(address) > always
	}
	after := p.readEverything(t, tokens)
	wantSecretsKept(t, after)
	for address, place := range places {
		has := func(r reading) bool { return strings.Contains(r.body, address) }
		if !slices.ContainsFunc(before, has) {
			t.Errorf("no route has shown the address in %s", place)
		}
		if i := slices.IndexFunc(after, has); i >= 0 && !isReported[address] {
			t.Errorf("%s still reads the address of %s in %s, and the report is silent", after[i].role, place, after[i].path)
		}
	}
	if len(places) < 25 {
		t.Errorf("only %d texts took an address: %v", len(places), places)
	}
}

func TestAMaskKeepsTheStoredURLAndStandsForNoOther(t *testing.T) {
	t.Parallel()
	p := newPlane(t)
	for path, resource := range p.plantSecrets(t) {
		put := func(path, address string) admintest.Reply {
			resource["url"] = address
			return p.Call(p.Root, "PUT", path, string(change.Encode(resource)))
		}
		isAuditedAsNew := func() bool {
			return strings.Contains(string(p.Must("GET", "/v1/audit?limit=1", "").Body), "to another at the same host")
		}
		if r := put(path, "https://hooks.example/…"); r.JSON["url"] != markedURL || isAuditedAsNew() {
			t.Errorf("%s after its mask: %s, audited as new: %t", path, r.Body, isAuditedAsNew())
		}
		if r := put(path, markedURL+"2"); !isAuditedAsNew() {
			t.Errorf("%s: the trail does not show a new token: %s", path, r.Body)
		}
		for _, r := range []admintest.Reply{put(path, "https://other.example/…"), put(path+"-new", "https://hooks.example/…")} {
			if r.Field() != "url" {
				t.Errorf("%s takes a mask that stands for nothing: %s", path, r.Body)
			}
		}
	}
}

func TestAReasonReadsAsTypedUntilItsPersonIsErased(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	const typed = "Seat of Kim@acme.test, ~1 month, {~2}"
	book := func(id string) {
		p.Must("POST", planAccount+"/manual-entries", fmt.Sprintf(`{"id":%q,"entity":"acme","provider":"x","usd":5,"reason":%q}`, id, typed))
	}
	wantReason := func(want string) {
		t.Helper()
		got := p.Must("GET", planAccount+"/manual-entries", "").Items("reason")[0]
		statement := p.Must("GET", planAccount+"/statements/preview", "").Body
		if got != want || !strings.Contains(string(statement), want) {
			t.Errorf("the reason is %q, want %q; the statement is %s", got, want, statement)
		}
	}
	book("clear")
	p.Must("PUT", planAccount, peoplePseudonyms)
	book("concealed")
	book("concealed")
	wantReason("Seat of kim@acme.test, ~1 month, {~2}")
	p.Must("POST", planAccount+"/manual-entries/concealed/reverse", "")
	book("later")
	report := p.Must("POST", erasures, `{"subject":"member:kim@acme.test"}`).Body
	if !strings.Contains(string(report), "in their ID or reason: 1") {
		t.Errorf("the report does not count the one line from before pseudonyms: %s", report)
	}
	wantReason("Seat of [erased], ~1 month, {~2}")
}

func TestAViewReadsBookedCostsOnlyIfItNamesThem(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	p.Company()
	p.Must("POST", planAccount+"/manual-entries", `{"id":"fee","entity":"team-a","provider":"x","usd":123456789,"reason":"Capacity"}`)
	for named, want := range map[string]bool{``: false, `"tokens"`: false, `"booked_usd"`: true} {
		view := p.Must("POST", planAccount+"/embeds", `{"entity":"team-a","permissions":["usage:read"],"capabilities":[`+named+`]}`)
		r := p.Call(view.JSON["token"].(string), "GET", planAccount+"/usage", "")
		if got := strings.Contains(string(r.Body), "123456789"); got != want {
			t.Errorf("a view of [%s] reads the cost: %t: %s", named, got, r.Body)
		}
	}
}

func TestUsageReadOpensNoPseudonymizedSubject(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	p.Must("PUT", planAccount, `{"pseudonymize":["employee"]}`)
	p.Must("PUT", planAccount+"/roles/totals", `{"tier":"account","permissions":["usage:read"]}`)
	reader := p.Holding("totals", "acme")
	for _, route := range []string{"/usage", "/usage/top", "/usage/export"} {
		for subject, want := range map[string]int{"employee": 403, "feature": 200} {
			for _, query := range []string{"?group_by=subject:" + subject, "?group_by=model&subject=" + subject + ":x"} {
				admintest.WantStatus(t, route+query, p.Call(reader, "GET", planAccount+route+query, ""), want)
			}
		}
	}
}
