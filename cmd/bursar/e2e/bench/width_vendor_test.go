package bench

import (
	"fmt"
	"math/rand/v2"
	"net/url"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
)

type object = map[string]any

const vendorPath = "/v1/accounts/acme"

// vendor is an account as "Sell credits" sets it up. Each customer has a plan, a team with an allocation, a user and
// some usage. For every four customers it has a member, from a directory.
type vendor struct {
	*e2e.Cluster
	dice      *rand.Rand
	customers int
	turn      int // of a feature's runs

	directory *e2e.Cluster // with SCIM's token
	people    []string     // SCIM's ids
	group     string
}

func startVendor(c *e2e.Cluster, dice *rand.Rand) *vendor {
	v := &vendor{Cluster: c, dice: dice}
	c.Put(0, vendorPath, object{"name": "Acme"})
	c.Put(0, "/v1/entity-types", object{"entity_types": []object{{"id": "project"}, {"id": "customer"}, {"id": "team"}, {"id": "user"}}})
	for _, line := range []string{
		"metric set credits --unit credit --decimals 2 --per-usd 100",
		"policy set acme free --allowance credits=500/month --price 0",
		"policy set acme pro --allowance credits=2000/month --price 25",
		"default set acme no-plan --type customer --budget credits=0/never",
		"entity set acme customers project",
		"entity set acme staff project",
	} {
		v.command(line)
	}
	roles := []object{{"group": "All", "entity": "staff", "role": "member"}}
	v.directory = new(*c)
	v.directory.Token = v.call("PUT", vendorPath+"/scim", object{"roles": roles})["token"].(string)
	v.group = v.scim("POST", "/Groups", object{"schemas": []string{scimCore + "Group"}, "displayName": "All"})["id"].(string)
	return v
}

func (v *vendor) growTo(customers int) {
	for v.customers < customers {
		var entities, plans, allocations, events []object
		for range min(300, customers-v.customers) {
			c := fmt.Sprint("c", v.customers)
			v.customers++
			entities = append(entities, treeOf(c)...)
			plans = append(plans, object{"entity": c, "plan": []string{"free", "pro"}[v.dice.IntN(2)]})
			allocations = append(allocations, allocation(c, 10_000))
			usage := object{"credits": 1 + v.dice.IntN(5_000)}
			events = append(events, object{"id": c, "account": "acme", "entities": []string{c + "-ada"}, "usage": usage})
		}
		v.put("/entities", object{"entities": entities})
		v.put("/entity-plans", object{"plans": plans})
		v.put("/assignments", object{"assignments": allocations})
		v.Decided(0, "/v1/ingest", object{"events": events}, nil)
	}
	first := len(v.people)
	for len(v.people) < customers/4+1 {
		v.addPerson()
	}
	for some := range slices.Chunk(v.people[first:], 500) {
		v.changeGroup("add", some...)
	}
}

func treeOf(customer string) []object {
	return []object{
		{"id": customer, "type": "customer", "parent": "customers"},
		{"id": customer + "-sales", "type": "team", "parent": customer},
		{"id": customer + "-ada", "type": "user", "parent": customer + "-sales"},
	}
}

func allocation(customer string, limit int) object {
	return object{"entity": customer + "-sales", "capability": "credits", "limit": limit, "cadence": "month", "mode": "allocated"}
}

// customer returns one that no other run of the feature has had.
func (v *vendor) customer() string { return fmt.Sprint("c", v.customers-1-v.turn) }

func (v *vendor) call(method, path string, body any) object {
	return call(v.Cluster, method, path, body)
}

func call(c *e2e.Cluster, method, path string, body any) (answer object) {
	c.T.Helper()
	var into any = &answer
	if method == "PATCH" || method == "DELETE" { // which may have no body
		into = nil
	}
	if err := c.Insist(method, "http://"+c.Nodes[0].Admin+path, body, into); err != nil {
		c.T.Fatal(err)
	}
	return answer
}

func (v *vendor) put(path string, body object) { v.call("PUT", vendorPath+path, body) }

func (v *vendor) preview(path string, body object) {
	v.call("POST", "/v1/preview", object{"method": "PUT", "path": vendorPath + path, "body": body})
}

func (v *vendor) command(line string) { v.MustBursar(0, strings.Fields(line)...) }

// readAll reads a list in pages of 1,000. It must have at least so many rows.
func (v *vendor) readAll(list string, rows int) {
	for after, more := "", true; more; {
		page := v.call("GET", vendorPath+list+"&limit=1000&after="+url.QueryEscape(after), nil)
		rows -= len(page["items"].([]any))
		after, more = page["next"].(string)
	}
	if rows > 0 {
		v.T.Errorf("%s lacks %d rows", list, rows)
	}
}

const scimCore = "urn:ietf:params:scim:schemas:core:2.0:"

func (v *vendor) scim(method, path string, body any) object {
	return call(v.directory, method, "/scim/v2"+path, body)
}

func (v *vendor) addPerson() {
	n := len(v.people)
	user := object{"schemas": []string{scimCore + "User"}, "userName": address(n), "externalId": fmt.Sprint("x", n), "active": true}
	user["emails"] = []object{{"value": address(n), "type": "work", "primary": true}}
	v.people = append(v.people, v.scim("POST", "/Users", user)["id"].(string))
}

func address(n int) string { return fmt.Sprintf("u%d@example.com", n) }

func (v *vendor) changeGroup(op string, people ...string) {
	var members []object
	for _, id := range people {
		members = append(members, object{"value": id})
	}
	operation := object{"op": op, "path": "members", "value": members}
	v.scim("PATCH", "/Groups/"+v.group, object{"schemas": []string{"urn:ietf:params:scim:api:messages:2.0:PatchOp"}, "Operations": []object{operation}})
}

func (v *vendor) findPerson(filter string) {
	if found := v.scim("GET", "/Users?filter="+url.QueryEscape(filter), nil); found["totalResults"] != 1.0 {
		v.T.Errorf("%s finds %v", filter, found)
	}
}
