package producttest

import (
	"encoding/json"
	"flag"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/internal/test/suite"
)

// previewWrites are requests in which <a|b> is a choice. A limit of 5 refuses a probe, and one of 500 does not.
var previewWrites = []string{
	`PUT /assignments {"assignments":[{"entity":"<PLACE|KEY>",TERMS}]}`,
	`PUT /assignments {"assignments":[{"entity":"office","subject":"<member:member@paris.test|end_user:u1>",TERMS}]}`,
	`DELETE /assignments/BUDGET`,
	`DELETE /assignments/BUDGET`,
	`PUT /defaults/<d1|d2> {<"subject":"member"|"subject":"end_user"|"type":"key"|"type":"team">,"under":"PLACE","budgets":[{TERMS}]}`,
	`DELETE /defaults/<d1|d2>`,
	`PUT /policies/POLICY {RULE,"default":<true|false|false>,"mode":"<enforce|enforce|enforce|observe>"}`,
	`PUT /policies/POLICY {RULE}`,
	`PUT /policies/POLICY/bindings {"entities":[<|"PLACE"|"PLACE">],"keys":[<|"KEY">]}`,
	`PUT /policies/POLICY/bindings {"entities":["PLACE"]}`,
	`PUT /entities/TEAM/policies {"policies":[<|"POLICY">]}`,
	`DELETE /policies/POLICY`,
	`PUT /keys/KEY {"name":"NAME","policies":[<|"POLICY">]}`,
	`POST /keys/KEY/<disable|enable|enable|enable>`,
	`POST /keys/KEY/move {"entity":"TEAM"}`,
	`POST /entities/TEAM/move {"parent":"<office|europe>"}`,
	`POST /entities/<TEAM|europe>/<archive|unarchive|unarchive|unarchive|unarchive>`,
}

var previewWords = strings.NewReplacer(
	"PLACE", "<office|europe|TEAM|TEAM>",
	"TEAM", "<berlin|paris|hack>",
	"POLICY", "<eu|cheap|third>",
	"TERMS", `"capability":"usd","limit":<0|5|5|500|null>,"cadence":"<month|month|year>"<||,"enforcement":"soft"|,"models":["large"]>`,
	"RULE", `<"models":{"<allow|block>":["<large|small|l*>"]}<|,"models_except":["TEAM"]>|"providers":{"<allow|block>":["<eu|us>"]}|`+
		`"budgets":[{TERMS}]|"members":{"deny":["*@paris.test"]}|"ips":{"allow":["<10.0.0.0/8|192.0.2.0/24>"]}|"guardrails":["pii"]>`,
)

var innermostChoice = regexp.MustCompile(`<[^<>]*>`)

// previewGame changes an office at random, and calls with every key before and after each write.
type previewGame struct {
	*office
	dice *rand.Rand
	keys []client.Key
}

func newPreviewGame(t *testing.T, seed uint64) *previewGame {
	g := &previewGame{office: newOffice(t), dice: rand.New(rand.NewPCG(seed, 0))}
	g.put("/guardrails/pii", object{"type": "http", "url": "https://scan.example/"})
	for i, team := range officeTeams {
		g.keys = append(g.keys, decoded[client.Key](g.do("POST "+officePath+"/keys", object{"name": fmt.Sprint("k", i), "entity": team})))
		g.keys = append(g.keys, g.staff[2*i+1].keys[0])
	}
	return g
}

func (g *previewGame) write() client.Write {
	request := previewWrites[g.dice.IntN(len(previewWrites))]
	for range 3 {
		request = previewWords.Replace(request)
	}
	for innermostChoice.MatchString(request) {
		request = innermostChoice.ReplaceAllStringFunc(request, func(all string) string {
			options := strings.Split(strings.Trim(all, "<>"), "|")
			return options[g.dice.IntN(len(options))]
		})
	}
	budgets := []string{"asg_none"}
	for _, b := range decoded[client.List[client.Assignment]](g.do("GET "+officePath+"/assignments", nil)).Items {
		if b.Default == "" && b.Policy == "" {
			budgets = append(budgets, b.ID)
		}
	}
	key := g.keys[g.dice.IntN(len(g.keys))]
	request = strings.NewReplacer("KEY", key.ID, "NAME", key.Name, "BUDGET", budgets[g.dice.IntN(len(budgets))]).Replace(request)
	parts := append(strings.SplitN(request, " ", 3), "")
	return client.Write{Method: parts[0], Path: officePath + parts[1], Body: json.RawMessage(parts[2])}
}

// probe is a call that reserves nothing. Only a limit of 0 refuses the amount 1.
type probe struct {
	key             int
	provider, model string
	amount          int
}

func (g *previewGame) probe() map[probe]client.CheckResponse {
	time.Sleep(time.Second)
	all := map[probe]client.CheckResponse{}
	for i, k := range g.keys {
		for _, p := range []probe{{i, "eu", "small", 1}, {i, "eu", "large", 1}, {i, "us", "small", 1}, {i, "eu", "small", 50}, {i, "eu", "large", 50}} {
			all[p] = g.check(object{
				"key": k.Secret, "provider": p.provider, "model": p.model, "usage": object{"usd": p.amount},
				"subjects": object{"end_user": "u1"}, "ip": "192.0.2.1", "wait_ms": 5000,
			})
		}
	}
	return all
}

// namesOf matches the ways in which a warning can name the caller with a key.
func (g *previewGame) namesOf(k client.Key) *regexp.Regexp {
	names := []string{"the whole account", "key " + k.Name, "end user u1"}
	for id := k.ID; id != "office"; {
		id = *decoded[client.Entity](g.do("GET "+officePath+"/entities/"+id, nil)).Parent
		names = append(names, id)
	}
	if k.Owner != nil {
		names = append(names, k.Owner.Email)
	}
	return regexp.MustCompile(`(for|to|limits|[Cc]alls of|including|,) (each (member|end user)|` + strings.Join(names, "|") + `)\b`)
}

func TestAPreviewCoversEveryCallerThatAWriteStopsOrFrees(t *testing.T) {
	t.Parallel()
	flips := map[bool]int{}
	for seed := range uint64(max(suite.Size(1, 6), *previewSeeds)) {
		synctest.Test(t, func(t *testing.T) {
			g := newPreviewGame(t, *firstSeed+seed)
			before := g.probe()
			for range 80 {
				w := g.write()
				answer := g.send(httpCall{method: "POST", target: "/v1/preview", body: w})
				call := httpCall{method: w.Method, target: w.Path}
				if len(w.Body) > 0 {
					call.body = w.Body
				}
				if written := g.send(call); written.ok() != answer.ok() {
					t.Fatalf("seed %d, %s %s %s:\npreview %s\nwrite   %s", seed, w.Method, w.Path, w.Body, answer.body, written.body)
				}
				if !answer.ok() {
					continue
				}
				warnings, after := decoded[client.Preview](answer).Warnings, g.probe()
				for p, is := range after {
					// A limit above 0 stops only large calls, which is what its number says.
					isByNumber := p.amount > 1 && !is.Allowed
					isRaised := is.Allowed && strings.Contains(string(w.Body), `"limit":500`) && p.amount > 1
					if is.Allowed == before[p].Allowed || isByNumber || isRaised {
						continue
					}
					flips[is.Allowed]++
					codes, names := []string{"stops_callers", "cleared"}, g.namesOf(g.keys[p.key])
					if is.Allowed {
						codes = []string{"frees_callers", "lifts_limit", "lifts_rule", "cleared", "other_limit_applies"}
					}
					if !slices.ContainsFunc(warnings, func(x client.WriteWarning) bool { return slices.Contains(codes, x.Code) && names.MatchString(x.Detail) }) {
						t.Fatalf("seed %d, %s %s %s: %+v goes from %s (%+v) to %s (%+v), and the warnings are %+v",
							seed, w.Method, w.Path, w.Body, p, before[p].Code, before[p].DeniedBy, is.Code, is.DeniedBy, warnings)
					}
				}
				if again := g.send(httpCall{method: "POST", target: "/v1/preview", body: w}); again.ok() && len(decoded[client.Preview](again).Warnings) > 0 {
					t.Fatalf("seed %d, %s %s %s: repeating it warns: %s", seed, w.Method, w.Path, w.Body, again.body)
				}
				before = after
			}
		})
	}
	if min(flips[true], flips[false]) < 20 {
		t.Errorf("only %d probes were freed, and %d stopped", flips[true], flips[false])
	}
}

var previewSeeds = flag.Int("preview-seeds", 0, "how many offices the test of previews changes")

func TestARemovedRoleNamesTheKeysThatStop(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		o := newOffice(t)
		guest := o.staff[1]
		roles, path := []object{{"role": "member", "entity": "berlin"}, {"role": "member", "entity": "hack"}}, "/members/"+guest.id+"/roles"
		o.put(path, object{"roles": roles})
		o.makeKey(guest, "hack")
		said := string(o.do("POST /v1/preview", object{"method": "PUT", "path": officePath + path, "body": object{"roles": roles[:1]}}).body)
		const want = "Calls of key own are refused at once, because member@berlin.test has no role in hack any more."
		if !strings.Contains(said, want) || strings.Contains(said, "no role in berlin") {
			t.Errorf("got %s", said)
		}
	})
}
