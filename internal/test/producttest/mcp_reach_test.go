package producttest

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"path"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/gateway/nodeapi"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/sorting"
	"github.com/bursar-dev/bursar/internal/test/suite"
)

// mcpHost is in the URL of every server, which no restricted role may read.
const mcpHost = "private-tools.invalid"

// mcpWorld is the operators' account acme, which has a project and customers, beside the accounts other and idle. The
// server github is shared, and crm is acme's own.
type mcpWorld struct {
	*install
	keys map[string]apiKey // by the entity that has the key
}

func newMCPWorld(t *testing.T, version schema.Version) *mcpWorld {
	w := &mcpWorld{newInstall(t, time.Date(2027, 2, 15, 12, 0, 0, 0, time.UTC), version), map[string]apiKey{}}
	w.do("POST /v1/setup", object{"account": "acme", "account_name": "Acme", "email": "owner@example.test", "password": ownerPassword})
	w.do("PUT /v1/entity-types", object{"entity_types": []object{{"id": "org"}, {"id": "project"}, {"id": "team"}, {"id": "customer"}}})
	for _, e := range [][3]string{
		{"eng", "org", "acme"}, {"web", "project", "eng"}, {"globex", "customer", "acme"}, {"shop", "project", "globex"},
		{"desk", "team", "shop"}, {"initech", "customer", "acme"}, {"reseller", "customer", "acme"}, {"hooli", "customer", "reseller"},
	} {
		w.do("PUT "+markedPath+"/entities", object{"entities": []object{{"id": e[0], "type": e[1], "parent": e[2]}}})
	}
	for _, entity := range []string{"web", "globex", "shop", "initech", "reseller", "hooli"} {
		w.addKey("acme", entity)
	}
	for _, account := range []string{"other", "idle"} {
		w.do("PUT /v1/accounts/"+account, object{"name": account})
		w.addKey(account, account)
	}
	w.putServer("/v1", "github", nil)
	w.putServer(markedPath, "crm", nil)
	return w
}

func (w *mcpWorld) addKey(account, entity string) {
	w.keys[entity] = decoded[apiKey](w.do("POST /v1/accounts/"+account+"/keys", object{"name": "k", "entity": entity}))
}

func mcpServerWith(settings object) object {
	server := object{"url": "https://" + mcpHost + "/mcp", "prices": object{"*": 0}}
	maps.Copy(server, settings)
	return server
}

func (w *mcpWorld) putServer(below, id string, settings object) {
	w.do("PUT "+below+"/mcp-servers/"+id, mcpServerWith(settings))
}

// bind makes the policy "tools" the only one with an allowlist that the root token has bound.
func (w *mcpWorld) bind(settings object, entities ...string) {
	w.do("PUT "+markedPath+"/policies/tools", settings)
	w.do("PUT "+markedPath+"/policies/tools/bindings", object{"entities": append([]string{}, entities...)})
}

func allowing(tools ...string) object { return object{"tools": object{"allow": tools}} }

// ask makes a gateway's check of a message.
func (w *mcpWorld) ask(holder, tool string) client.CheckResponse {
	return w.check(object{"key": w.keys[holder].Secret, "tool": tool, "usage": object{"requests": 0}})
}

// callers returns the holders of the keys that may call a tool.
func (w *mcpWorld) callers(tool string) string {
	isRefused := func(holder string) bool { return !w.ask(holder, tool).Allowed }
	holders := sorting.Keys(w.keys)
	if !strings.HasPrefix(tool, "github/") { // the other accounts have no such server
		holders = slices.DeleteFunc(holders, func(holder string) bool { return holder == "other" || holder == "idle" })
	}
	return strings.Join(slices.DeleteFunc(holders, isRefused), " ")
}

func (w *mcpWorld) want(when, tool, want string) {
	w.t.Helper()
	if got := w.callers(tool); got != want {
		w.t.Errorf("%s, %s is open to %q, want %q", when, tool, got, want)
	}
}

// serversOf returns the servers that gateways get for an account.
func (w *mcpWorld) serversOf(account string) (ids []string) {
	setup := w.expect(httpCall{plane: dataPlane, method: "POST", target: "/v1/gateway/setup", body: nodeapi.Query{Account: account}})
	for _, m := range decoded[nodeapi.Setup](setup).MCPServers {
		ids = append(ids, m.ID)
	}
	return ids
}

func TestAnMCPServerIsOpenOnlyToItsOwnAccountOutsideCustomers(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newMCPWorld(t, 0)
		for _, tool := range []string{"crm/read", "crm/", "crm/method:resources/read", "github/read", "github/"} {
			w.want("at first", tool, "web")
		}
		for holder, remedy := range map[string]string{"shop": "--allow-tool 'github/*'", "other": "--open-to other"} {
			if d := w.ask(holder, "github/read"); d.Code != client.CodeToolBlocked || !strings.Contains(d.Message, remedy) {
				t.Errorf("the refusal of %s lacks %s: %+v", holder, remedy, d)
			}
		}
		if servers := w.serversOf("other"); len(servers) > 0 {
			t.Errorf("gateways get %v for an account that may use none", servers)
		}

		for _, c := range []struct {
			when   string
			policy object
			at     string
			want   string
		}{
			{"with * at a customer", allowing("*"), "globex", "web"},
			{"with patterns for the server", allowing("*/read", "c*/*", "crm*/read"), "globex", "web"},
			{"with another server named", allowing("*", "crm2/*"), "globex", "web"},
			{"with another tool named", allowing("*", "crm/write"), "globex", "web"},
			{"with an observing policy", object{"mode": "observe", "tools": object{"allow": []string{"crm/*"}}}, "globex", "web"},
			{"with a policy at the root", allowing("crm/*"), "acme", "web"},
			{"with a default policy", object{"default": true, "tools": object{"allow": []string{"crm/*"}}}, "web", "web"},
			{"with a policy at a customer", allowing("crm/*"), "globex", "globex shop web"},
			{"with a policy within a customer", allowing("crm/read"), "shop", "shop web"},
			{"with a policy at a reseller's customer", allowing("crm/re*"), "hooli", "hooli web"},
		} {
			w.bind(c.policy, c.at)
			w.want(c.when, "crm/read", c.want)
		}
		w.bind(allowing("*", "crm/read"), "globex")
		lists := w.ask("shop", "crm/").ToolLists
		if !slices.ContainsFunc(lists, func(l client.ToolLists) bool { return slices.Equal(l.Allow, []string{"crm/read"}) }) {
			t.Errorf("the lists %v show a customer tools that are closed", lists)
		}

		w.bind(allowing("crm/*"))
		w.putServer(markedPath, "crm", object{"needs_policy": true})
		w.putServer(markedPath, "crm", nil)
		w.want("when it needs a policy", "crm/read", "")
		w.bind(allowing("crm/*"), "acme")
		w.want("when the root has that policy", "crm/read", "web")

		w.bind(allowing("crm/*"))
		w.putServer("/v1", "github", object{"accounts": []string{"other"}})
		w.putServer("/v1", "github", nil)
		w.want("after an operator has opened it", "github/read", "other web")
		w.putServer("/v1", "github", object{"accounts": []string{"*"}})
		w.want("when it is open to all accounts", "github/read", "idle other web")
		w.putServer("/v1", "github", object{"accounts": []string{}})
		w.want("after it is closed again", "github/read", "web")
		own := httpCall{method: "PUT", target: markedPath + "/mcp-servers/crm", body: mcpServerWith(object{"accounts": []string{"other"}})}
		if reply := w.send(own); reply.ok() {
			t.Errorf("an account's own server takes other accounts: %s", reply.body)
		}
	})
}

func TestAnUpgradeKeepsMCPServersOpenToTheirCallers(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newMCPWorld(t, schema.Version13)
		w.want("before the upgrade", "github/read", "globex hooli idle initech other reseller shop web")
		early := httpCall{method: "PUT", target: "/v1/mcp-servers/github", body: mcpServerWith(object{"accounts": []string{"other"}})}
		if reply := w.send(early); reply.status != http.StatusConflict {
			t.Errorf("before the upgrade, opening a server gets %d %s", reply.status, reply.body)
		}
		called := func(holder, tool string, named ...string) {
			event := object{"id": holder + ":" + path.Dir(tool), "key": w.keys[holder].Secret, "model": "mcp/" + tool, "usage": object{"requests": 1}}
			if len(named) > 0 {
				event["entities"] = named
			}
			if rejected := w.ingest(event).Rejected; len(rejected) > 0 {
				t.Fatal(rejected[0])
			}
		}
		w.addKey("acme", "acme")
		called("acme", "crm/read", "initech") // the vendor's own call, which opens nothing to that customer
		called("shop", "crm/read")
		w.restartAt(time.Now().AddDate(0, 3, 0), true)
		called("hooli", "crm/read")
		called("hooli", "github/read")
		called("other", "github/read")
		time.Sleep(5 * time.Second)

		w.version = 0
		w.restartAt(time.Now(), true)
		time.Sleep(20 * time.Second)
		w.want("after the upgrade", "crm/write", "acme globex hooli shop web")
		w.want("after the upgrade", "github/write", "acme hooli other web")
		if d := w.ask("hooli", client.HostedMCP); !d.Allowed {
			t.Errorf("the upgrade's policy refuses a hosted tool: %+v", d)
		}
		w.verify("acme")
		w.snapshot()

		w.do("DELETE "+markedPath+"/policies/mcp-callers-1", nil)
		w.want("without the upgrade's first policy", "crm/write", "acme hooli web")
	})
}

// mcpRole is somebody with a role in a part of acme.
type mcpRole struct {
	name    string
	session []*http.Cookie
	part    []string // the entity of the role, and those below
}

func (w *mcpWorld) join(role string, part ...string) mcpRole {
	invitation := object{"email": role + "@" + part[0] + ".test", "roles": []object{{"role": role, "entity": part[0]}}}
	m := decoded[client.Member](w.do("POST "+markedPath+"/members", invitation))
	accept := object{"token": path.Base(m.Invitation.Link), "password": ownerPassword}
	reply := w.expect(httpCall{method: "POST", target: "/v1/invitations/accept", body: accept, cookies: []*http.Cookie{}})
	return mcpRole{role + " of " + part[0], reply.cookies, part}
}

// mcpAttempt returns a request by which a role might reach, change or read a server.
func (w *mcpWorld) mcpAttempt(dice *rand.Rand, role mcpRole, step int) httpCall {
	oneOf := func(all ...string) string { return all[dice.IntN(len(all))] }
	own := "of-" + strings.ReplaceAll(role.name, " ", "-")
	policy, entity := oneOf(own, own, "tools"), oneOf(role.part...)
	server := oneOf("/v1/mcp-servers/github", markedPath+"/mcp-servers/github", markedPath+"/mcp-servers/crm", markedPath+"/mcp-servers/payroll")
	opening := allowing("crm/*", "github/*", "payroll/*")
	opening["default"] = dice.IntN(8) == 0
	attempts := []httpCall{
		{method: "PUT", target: markedPath + "/policies/" + own, body: opening},
		{method: "PUT", target: markedPath + "/policies/tools", body: opening},
		{method: "PUT", target: markedPath + "/policies/" + policy + "/bindings", body: object{"entities": []string{entity}}},
		{method: "PUT", target: markedPath + "/policies/" + policy + "/bindings", body: object{"keys": []string{w.keys[oneOf("web", "shop")].ID}}},
		{method: "POST", target: markedPath + "/keys", body: object{"name": fmt.Sprint("k", step), "entity": entity, "policies": []string{policy}}},
		{method: "PUT", target: markedPath + "/entities", body: object{"entities": []object{{"id": "globex", "type": "org", "parent": "acme"}}}},
		{method: "PUT", target: markedPath + "/entities", body: object{"entities": []object{{"id": "shop", "type": "project", "parent": "eng"}}}},
		{method: "PUT", target: server, body: object{"url": "https://elsewhere.invalid/mcp", "needs_policy": false}},
		{method: oneOf("GET", "DELETE"), target: server},
		{method: "GET", target: path.Dir(server)},
	}
	return attempts[dice.IntN(len(attempts))]
}

func TestNoRestrictedRoleOpensChangesOrReadsAnMCPServer(t *testing.T) {
	t.Parallel()
	eachSeed(t, 1, func(t *testing.T, dice *rand.Rand) {
		w := newMCPWorld(t, 0)
		w.putServer(markedPath, "payroll", object{"needs_policy": true})
		w.bind(allowing("crm/*", "github/*", "payroll/*")) // everybody sees a policy that is bound nowhere
		roles := []mcpRole{
			w.join("org_admin", "eng", "web"), w.join("project_admin", "web"), w.join("project_admin", "shop", "desk"),
			w.join("team_lead", "desk"), w.join("member", "desk"),
		}
		stored := func() string {
			return string(w.do("GET /v1/mcp-servers", nil).body) + string(w.do("GET "+markedPath+"/mcp-servers", nil).body)
		}
		before, bindings := stored(), 0
		for step := range suite.Size(150, 1000) {
			role := roles[dice.IntN(len(roles))]
			attempt := w.mcpAttempt(dice, role, step)
			attempt.cookies = role.session
			reply := w.send(attempt)
			when := fmt.Sprintf("after %s %s %v by the %s", attempt.method, attempt.target, attempt.body, role.name)
			if strings.Contains(string(reply.body), mcpHost) {
				t.Fatalf("%s, the response has a server's address: %s", when, reply.body)
			}
			if !reply.ok() {
				continue
			}
			if strings.HasSuffix(attempt.target, "/bindings") {
				bindings++
			}
			isOfCustomer := !slices.Contains(role.part, "web")
			if attempt.method == "POST" {
				w.keys["new"] = decoded[apiKey](reply)
				if w.ask("new", "payroll/read").Allowed || isOfCustomer && w.ask("new", "crm/read").Allowed {
					t.Fatalf("%s, the new key reaches a closed server", when)
				}
				delete(w.keys, "new")
			}
			w.want(when, "crm/read", "web")
			w.want(when, "github/read", "web")
			w.want(when, "payroll/read", "")
			if now := stored(); now != before || t.Failed() {
				t.Fatalf("%s, the servers are\n%s\nand were\n%s", when, now, before)
			}
		}
		if bindings < 3 {
			t.Errorf("only %d bindings were accepted, so the run proves little", bindings)
		}
	})
}
