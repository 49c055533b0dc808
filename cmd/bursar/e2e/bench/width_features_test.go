package bench

import (
	"fmt"
	"path/filepath"

	"github.com/bursar-dev/bursar/client"
)

func dailyBudget(v *vendor) object {
	return object{"assignments": []object{{"entity": v.customer(), "capability": "usd", "limit": 1_000_000_000, "cadence": "day"}}}
}

func usersDefault(v *vendor) (string, object) {
	budgets := []object{{"capability": "credits", "limit": 100_000, "cadence": "day"}}
	return "/defaults/" + v.customer() + "-users", object{"under": v.customer(), "type": "user", "budgets": budgets}
}

func moreSeats(v *vendor) (string, object) {
	return "/entities/" + v.customer() + "/plan", object{"plan": "pro", "quantity": 2}
}

func largerAllocation(v *vendor) (string, object) {
	return "/assignments", object{"assignments": []object{allocation(v.customer(), 20_000)}}
}

func shadowSwitch(v *vendor, observe any) object {
	return object{"entities": []object{{"id": v.customer(), "type": "customer", "observe": observe}}}
}

var oneCustomer = group{runs: 15, mostGrowth: 2, features: []feature{
	{"a budget", "HTTP", func(v *vendor) { v.put("/assignments", dailyBudget(v)) }},
	{"a budget's preview", "HTTP", func(v *vendor) { v.preview("/assignments", dailyBudget(v)) }},
	{"a default's preview", "HTTP", func(v *vendor) { v.preview(usersDefault(v)) }},
	{"a default", "HTTP", func(v *vendor) { v.put(usersDefault(v)) }},
	{"a plan's preview", "HTTP", func(v *vendor) { v.preview(moreSeats(v)) }},
	{"a plan", "HTTP", func(v *vendor) { v.put(moreSeats(v)) }},
	{"a plan", "CLI", func(v *vendor) { v.command("entity plan acme " + v.customer() + " pro --quantity 3") }},
	{"an allocation's preview", "HTTP", func(v *vendor) { v.preview(largerAllocation(v)) }},
	{"an allocation", "HTTP", func(v *vendor) { v.put(largerAllocation(v)) }},
	{"an allocation", "embedded view", func(v *vendor) {
		permissions := []string{"entity:read", "assignment:read", "assignment:write"}
		view := *v.Cluster
		view.Token = v.call("POST", vendorPath+"/embeds", object{"entity": v.customer(), "permissions": permissions})["token"].(string)
		call(&view, "PUT", vendorPath+"/assignments", object{"assignments": []object{allocation(v.customer(), 21_000)}})
	}},
	{"a key", "HTTP", func(v *vendor) { v.call("POST", vendorPath+"/keys", object{"name": "app", "entity": v.customer()}) }},
	{"shadowing, on and off", "HTTP", func(v *vendor) {
		v.put("/entities", shadowSwitch(v, true))
		v.put("/entities", shadowSwitch(v, nil))
	}},
	{"a sync that adds and moves", "HTTP", func(v *vendor) {
		c := v.customer()
		rows := []object{{"id": c + "-ops", "type": "team"}, {"id": c + "-ada", "parent": c + "-ops"}}
		v.call("POST", vendorPath+"/entities/"+c+"/sync", object{"entities": rows})
	}},
	{"a customer's tree", "HTTP", func(v *vendor) { v.readAll("/tree?rows=entities&subtree="+v.customer(), 3) }},
	{"a check that is refused", "HTTP", func(v *vendor) {
		v.Decided(0, "/v1/check", object{"account": "acme", "entities": []string{v.customer()}, "usage": object{"credits": 1e12}}, nil)
	}},
	{"a customer's refusals", "HTTP", func(v *vendor) { v.call("GET", vendorPath+"/refusals?entity="+v.customer(), nil) }},
}}

var onePerson = group{runs: 15, mostGrowth: 2, features: []feature{
	{"a new user", "SCIM", func(v *vendor) { v.addPerson() }},
	{"a user by name", "SCIM", func(v *vendor) { v.findPerson(fmt.Sprintf("userName eq %q", address(v.turn))) }},
	{"a user by external id", "SCIM", func(v *vendor) { v.findPerson(fmt.Sprintf(`externalId eq "x%d"`, v.turn)) }},
	{"a user by address", "SCIM", func(v *vendor) { v.findPerson(fmt.Sprintf("emails.value eq %q", address(v.turn))) }},
	{"a member more in a group", "SCIM", func(v *vendor) { v.changeGroup("add", v.people[len(v.people)-1-v.turn]) }},
	{"a member less in a group", "SCIM", func(v *vendor) { v.changeGroup("remove", v.people[len(v.people)-1-v.turn]) }},
}}

// wholeList reads a list that has a row for each customer.
func wholeList(name, list string) feature {
	return feature{name, "HTTP", func(v *vendor) { v.readAll(list, v.customers) }}
}

var wholeLists = group{runs: 1, mostGrowth: 15, features: []feature{
	wholeList("all entities", "/entities?"),
	wholeList("all budgets", "/assignments?"),
	wholeList("all balances", "/balances?"),
	wholeList("all credit statements", "/credit-statements?"),
	wholeList("all revenue", "/credit-revenue?"),
	wholeList("all ledger lines", "/ledger?"),
	wholeList("all audit entries", "/audit?"),
	wholeList("all customers, by id", "/entity-summaries?entity_type=customer&capability=credits"),
	wholeList("all customers, by name", "/entity-summaries?entity_type=customer&capability=credits&sort_by=name"),
	wholeList("all customers, by spend", "/entity-summaries?entity_type=customer&capability=credits&sort_by=spend&period=current"),
	wholeList("all customers, by balance", "/entity-summaries?entity_type=customer&capability=credits&sort_by=balance"),
	wholeList("the tree of budgets, by utilization", "/tree?sort_by=utilization"),
	wholeList("the tree of entities, by id", "/tree?rows=entities&capabilities=credits"),
	wholeList("the tree of entities, by usage", "/tree?rows=entities&capabilities=credits&sort_by=used"),
	{"the tree of entities, by usage", "Go", func(v *vendor) {
		admin, err := client.NewAdmin([]string{"http://" + v.Nodes[0].Admin}, v.Token)
		if err != nil {
			v.T.Fatal(err)
		}
		defer admin.Close()
		filter := client.TreeFilter{Capabilities: []string{"credits"}, SortBy: "used"}
		if rows, err := client.Collect(admin.EntityTree(v.T.Context(), "acme", filter)); len(rows) < v.customers {
			v.T.Errorf("%d rows, %v", len(rows), err)
		}
	}},
	{"the tree of entities, by usage", "CLI", func(v *vendor) { v.command("tree acme --rows entities --capabilities credits --sort-by used") }},
	{"all members", "HTTP", func(v *vendor) { v.readAll("/members?", len(v.people)) }},
	{"all members' spend", "CLI", func(v *vendor) { v.command("member spend acme") }},
}}

var wholeFiles = group{runs: 1, mostGrowth: 15, features: []feature{
	{"a backup", "CLI", func(v *vendor) { v.command("backup " + filepath.Join(v.T.TempDir(), "backup")) }},
	{"the ledger as Parquet", "CLI", func(v *vendor) { v.command("ledger export acme " + filepath.Join(v.T.TempDir(), "ledger.parquet")) }},
	{"an account's export, applied unchanged", "CLI", func(v *vendor) {
		exported := v.T.TempDir()
		v.command("account export acme " + exported)
		v.command("apply -f " + filepath.Join(exported, "account.yaml"))
	}},
}}
