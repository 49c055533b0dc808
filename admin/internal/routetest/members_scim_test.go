package routetest

import (
	"net/http"
	"net/url"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
	"github.com/bursar-dev/bursar/admin/internal/members"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/people"
)

func TestAPasswordThatAnotherAccountChoseOpensNothingWhenADirectoryBringsSomebodyBack(t *testing.T) {
	t.Parallel()
	d := admintest.NewDirectory(t, `{"group":"Engineers","role":"auditor","entity":"acme"}`)
	id := d.Create("ada@acme.test")
	d.Patch("/Users/"+id, `{"op":"replace","value":{"active":false}}`)
	d.Must("POST", "/v1/accounts/acme/members/"+id+"/resume", "")
	if status, _ := d.Member(id); status != "invited" {
		t.Errorf("somebody who has never joined is %s when people let him in again", status)
	}
	d.Patch("/Users/"+id, `{"op":"replace","value":{"active":false}}`)
	d.Patch("/Users/"+id, `{"op":"replace","value":{"active":true}}`)
	if status, _ := d.Member(id); status != "invited" {
		t.Errorf("somebody who has never joined is %s when he is back", status)
	}
}

func TestJoinersMoversAndLeaversAsOktaSendsThem(t *testing.T) {
	t.Parallel()
	d := admintest.NewDirectory(t, `{"group":"Engineers","role":"auditor","entity":"acme"}`)
	if r := d.Do(200, "GET", `/Users?filter=userName%20eq%20%22ada%40acme.test%22&startIndex=1&count=100`, ""); r.JSON["totalResults"] != 0.0 {
		t.Errorf("%s", r.Body)
	}
	id := d.Create("ada@acme.test")
	if status, _ := d.Member(id); status != "invited" {
		t.Errorf("a joiner is %s", status)
	}
	d.Do(409, "POST", "/Users", `{"schemas":["urn:ietf:params:scim:schemas:core:2.0:User"],"userName":"ADA@acme.test","active":true}`)
	if r := d.Do(200, "GET", `/Users?filter=userName%20eq%20%22Ada%40acme.test%22`, ""); r.JSON["totalResults"] != 1.0 {
		t.Errorf("%s", r.Body)
	}
	group := d.Do(201, "POST", "/Groups", `{"schemas":["urn:ietf:params:scim:schemas:core:2.0:Group"],"displayName":"Engineers","members":[]}`).JSON["id"].(string)
	d.Patch("/Groups/"+group, `{"op":"add","path":"members","value":[{"value":"`+id+`","display":"ada@acme.test"}]}`)
	if _, roles := d.Member(id); roles != "auditor@acme" {
		t.Errorf("a group's member has %q", roles)
	}
	d.Patch("/Groups/"+group, `{"op":"replace","value":{"id":"`+group+`","displayName":"Interns"}}`)
	if _, roles := d.Member(id); roles != "auditor@acme" {
		t.Errorf("a renamed group gives %q", roles)
	}
	d.Patch("/Groups/"+group, `{"op":"replace","value":{"displayName":"Engineers"}}`)
	d.Patch("/Groups/"+group, `{"op":"remove","path":"members[value eq \"`+id+`\"]"}`)
	if _, roles := d.Member(id); roles != "" {
		t.Errorf("a mover still has %q", roles)
	}
	d.Patch("/Groups/"+group, `{"op":"replace","path":"members","value":[{"value":"`+id+`"}]}`)
	d.Patch("/Users/"+id, `{"op":"replace","value":{"active":false}}`)
	if status, roles := d.Member(id); status != "suspended" || roles != "" {
		t.Errorf("a leaver is %s with %q", status, roles)
	}
	d.Patch("/Users/"+id, `{"op":"replace","value":{"active":true}}`)
	if status, roles := d.Member(id); status != "invited" || roles != "auditor@acme" { // she has never signed in
		t.Errorf("back again: %s with %q", status, roles)
	}
	d.Do(204, "DELETE", "/Users/"+id, "")
	d.Do(404, "GET", "/Users/"+id, "")
	if r := d.Call(d.Root, "GET", "/v1/accounts/acme/members/"+id, ""); r.Status != http.StatusNotFound {
		t.Errorf("after DELETE: %s", r.Body)
	}
	if again := d.Create("ada@acme.test"); again != id {
		t.Errorf("she comes back as %s and was %s", again, id)
	}
	if v := d.Must("GET", "/v1/accounts/acme/audit/verify", ""); v.JSON["valid"] != true {
		t.Errorf("%s", v.Body)
	}
}

func TestJoinersMoversAndLeaversAsEntraSendsThem(t *testing.T) {
	t.Parallel()
	d := admintest.NewDirectory(t, `{"group":"g-1","role":"auditor","entity":"acme"}`)
	id := d.Do(201, "POST", "/Users", `{"schemas":["urn:ietf:params:scim:schemas:core:2.0:User","urn:ietf:params:scim:schemas:extension:enterprise:2.0:User"],"externalId":"58342554-38d6-4ec8-948c-50044d0a33fd","userName":"ada@acme.test","active":true,
		"displayName":"Ada","emails":[{"primary":true,"type":"work","value":"ada@acme.test"}],"meta":{"resourceType":"User"},"name":{"formatted":"Ada Lovelace","familyName":"Lovelace","givenName":"Ada"},"roles":[]}`).JSON["id"].(string)
	group := d.Do(201, "POST", "/Groups", `{"schemas":["urn:ietf:params:scim:schemas:core:2.0:Group","http://schemas.microsoft.com/2006/11/ResourceManagement/ADSCIM/2.0/Group"],"externalId":"g-1","displayName":"bursar-auditors","meta":{"resourceType":"Group"}}`).JSON["id"].(string)
	if r := d.Do(200, "GET", `/Groups?excludedAttributes=members&filter=displayName+eq+%22bursar-auditors%22`, ""); r.JSON["totalResults"] != 1.0 || strings.Contains(string(r.Body), "members") {
		t.Errorf("%s", r.Body)
	}
	d.Patch("/Groups/"+group, `{"op":"Add","path":"members","value":[{"value":"`+id+`"}]}`)
	if _, roles := d.Member(id); roles != "auditor@acme" {
		t.Errorf("a group, named by its external id, gives %q", roles)
	}
	r := d.Patch("/Users/"+id, `{"op":"Replace","path":"displayName","value":"Ada B."},{"op":"Add","path":"emails[type eq \"work\"].value","value":"byron@acme.test"},{"op":"replace","value":{"name.familyName":"Byron","urn:ietf:params:scim:schemas:extension:enterprise:2.0:User:department":"fin"}}`)
	if r.JSON["displayName"] != "Ada B." || r.JSON["name"].(map[string]any)["familyName"] != "Byron" || !strings.Contains(string(r.Body), "byron@acme.test") {
		t.Errorf("%s", r.Body)
	}
	if x := d.Must("GET", "/v1/accounts/acme/members/"+id, ""); x.JSON["email"] != "byron@acme.test" {
		t.Errorf("the member lacks the directory's address: %s", x.Body)
	}
	d.Machine.View(func(v *fsm.View) {
		if people.Of(v).PersonByEmail("ada@acme.test") == nil {
			t.Error("a directory has changed with which address somebody signs in")
		}
	})
	d.Patch("/Groups/"+group, `{"op":"Remove","path":"members","value":[{"value":"`+id+`"}]}`)
	if _, roles := d.Member(id); roles != "" {
		t.Errorf("a mover still has %q", roles)
	}
	d.Patch("/Users/"+id, `{"op":"Replace","path":"active","value":"False"}`)
	if status, _ := d.Member(id); status != "suspended" {
		t.Errorf("a leaver, as Entra says it by default, is %s", status)
	}
	d.Do(200, "GET", "/ServiceProviderConfig", "")
	d.Do(200, "GET", "/Schemas", "")
}

func TestARemovedAttributeIsGoneUntilItIsSetAgain(t *testing.T) {
	t.Parallel()
	d := admintest.NewDirectory(t, "")
	id := d.Create("ada@acme.test")
	if r := d.Patch("/Users/"+id, `{"op":"replace","path":"emails[type eq \"work\"].primary","value":"False"}`); !strings.Contains(string(r.Body), `"primary":false`) {
		t.Errorf("%s", r.Body)
	}
	for name, value := range map[string]string{"active": `true`, "displayName": `"Ada"`, "emails": `[{"value":"a@acme.test"}]`, "name": `{"givenName":"Ada"}`} {
		remove, add := `{"op":"remove","path":"`+name+`"}`, `{"op":"add","path":"`+name+`","value":`+value+`}`
		for _, ops := range []string{remove, add, add + "," + remove, remove + "," + add} {
			if r := d.Patch("/Users/"+id, ops); (r.JSON[name] != nil) != strings.HasSuffix(ops, add) {
				t.Errorf("after %s: %s", ops, r.Body)
			}
			if status, _ := d.Member(id); status != "invited" {
				t.Errorf("after %s she is %s", ops, status)
			}
		}
	}
}

func TestTheLastOwnerStaysWhateverTheDirectorySays(t *testing.T) {
	t.Parallel()
	d := admintest.NewDirectory(t, `{"group":"Admins","role":"owner","entity":"acme"}`)
	id := d.Create("ada@acme.test")
	d.Do(201, "POST", "/Groups", `{"schemas":["urn:ietf:params:scim:schemas:core:2.0:Group"],"displayName":"Admins","members":[{"value":"`+id+`"}]}`)
	d.Activate(id)
	if status, roles := d.Member(id); status != "active" || roles != "owner@acme" {
		t.Fatalf("%s with %q", status, roles)
	}
	r := d.Patch("/Users/"+id, `{"op":"replace","value":{"active":false}}`)
	if r.JSON["active"] != false {
		t.Errorf("the directory would send it for ever: %s", r.Body)
	}
	d.Do(204, "DELETE", "/Users/"+id, "")
	if status, roles := d.Member(id); status != "active" || roles != "owner@acme" {
		t.Errorf("the last owner is %s with %q", status, roles)
	}
	if r := d.Must("GET", "/v1/accounts/acme/audit?outcome=refused", ""); !strings.Contains(string(r.Body), "only active owner") {
		t.Errorf("nobody is told: %s", r.Body)
	}
}

func TestPeoplesDecisionsOutliveASync(t *testing.T) {
	t.Parallel()
	d := admintest.NewDirectory(t, `{"group":"Engineers","role":"auditor","entity":"acme"}`)
	id := d.Create("ada@acme.test")
	d.Activate(id)
	d.Must("PUT", "/v1/accounts/acme/members/"+id+"/roles", `{"roles":[{"role":"owner","entity":"acme"}]}`)
	other := d.Create("bob@acme.test")
	d.Do(201, "POST", "/Groups", `{"schemas":["urn:ietf:params:scim:schemas:core:2.0:Group"],"displayName":"Engineers","members":[{"value":"`+id+`"},{"value":"`+other+`"}]}`)
	if _, roles := d.Member(id); roles != "owner@acme auditor@acme" {
		t.Errorf("%q", roles)
	}
	d.Must("PUT", "/v1/accounts/acme/scim", `{"roles":[]}`)
	if _, roles := d.Member(id); roles != "owner@acme" {
		t.Errorf("a role that people gave went with the group's: %q", roles)
	}
	d.Activate(other)
	d.Must("POST", "/v1/accounts/acme/members/"+other+"/suspend", "")
	d.Do(200, "PUT", "/Users/"+other, `{"schemas":["urn:ietf:params:scim:schemas:core:2.0:User"],"userName":"bob@acme.test","active":true}`)
	if status, _ := d.Member(other); status != "suspended" {
		t.Errorf("a nightly sync has let in whom people suspended: %s", status)
	}
}

func TestADirectoryReachesItsAccountAlone(t *testing.T) {
	t.Parallel()
	d := admintest.NewDirectory(t, "")
	d.Must("PUT", "/v1/accounts/globex", `{"name":"Globex"}`)
	globex := &admintest.SCIMClient{Plane: d.Plane, Token: d.Must("PUT", "/v1/accounts/globex/scim", `{}`).JSON["token"].(string)}
	id := d.Create("ada@acme.test")
	globex.Do(404, "GET", "/Users/"+id, "")
	globex.Do(404, "DELETE", "/Users/"+id, "")
	if r := globex.Do(200, "GET", "/Users", ""); r.JSON["totalResults"] != 0.0 {
		t.Errorf("%s", r.Body)
	}
	same := globex.Create("ada@acme.test") // the same person, and another member
	globex.Patch("/Users/"+same, `{"op":"replace","value":{"active":false}}`)
	if status, _ := d.Member(id); status != "invited" {
		t.Errorf("another account's directory has made her %s", status)
	}
	for _, token := range []string{"", "bt_nobody", d.Root} {
		if r := d.Call(token, "GET", members.SCIMPath+"/Users", ""); r.Status != http.StatusUnauthorized {
			t.Errorf("with token %q: %d", token, r.Status)
		}
	}
	if r := d.Call(d.Token, "GET", "/v1/accounts/acme", ""); r.Status != http.StatusUnauthorized {
		t.Errorf("the directory's token opens the rest: %d", r.Status)
	}
	next := d.Must("POST", "/v1/accounts/acme/scim/rotate", "").JSON["token"].(string)
	d.Do(401, "GET", "/Users", "")
	d.Token = next
	d.Do(200, "GET", "/Users", "")
	d.Must("DELETE", "/v1/accounts/acme/scim", "")
	d.Do(401, "GET", "/Users", "")
	if status, _ := d.Member(id); status != "invited" {
		t.Errorf("a member went with the directory: %s", status)
	}
}

func TestTheKeysOfLeaversAreListed(t *testing.T) {
	t.Parallel()
	d := admintest.NewDirectory(t, "")
	id := d.Create("ada@acme.test")
	d.Must("POST", "/v1/accounts/acme/keys", `{"name":"hers","entity":"alice"}`)
	d.Activate(id)
	d.NewMember("acme", people.Grant{Role: people.Owner, Entity: "acme"}) // because the last owner cannot leave
	d.Must("PUT", "/v1/accounts/acme/members/"+id+"/roles", `{"roles":[{"role":"owner","entity":"acme"}]}`)
	if r := d.Call(d.TokenOf("acme", id), "POST", "/v1/accounts/acme/keys", `{"name":"nightly","entity":"alice"}`); r.Status != http.StatusOK {
		t.Fatalf("%d %s", r.Status, r.Body)
	}
	if r := d.Must("GET", "/v1/accounts/acme/leavers", ""); len(r.JSON["items"].([]any)) != 0 {
		t.Errorf("nobody has left: %s", r.Body)
	}
	d.Patch("/Users/"+id, `{"op":"replace","value":{"active":false}}`)
	r := d.Must("GET", "/v1/accounts/acme/leavers", "")
	if list := r.JSON["items"].([]any); len(list) != 1 || strings.Count(string(r.Body), "nightly") != 1 || strings.Contains(string(r.Body), "hers") {
		t.Errorf("%s", r.Body)
	}
}

func TestADirectoryBringsBackNothingThatWasTaken(t *testing.T) {
	t.Parallel()
	d := admintest.NewDirectory(t, `{"group":"Finance","role":"auditor","entity":"acme"}`)
	group := "/Groups/" + d.Do(201, "POST", "/Groups", `{"schemas":["urn:ietf:params:scim:schemas:core:2.0:Group"],"displayName":"Finance"}`).JSON["id"].(string)
	id := d.Must("POST", "/v1/accounts/acme/members", `{"email":"ada@acme.test","roles":[]}`).JSON["id"].(string)
	const nightly = `{"op":"replace","value":{"active":true}}`
	add := `{"op":"add","path":"members","value":[{"value":"` + id + `"}]}`

	d.Activate(id)
	d.Must("POST", "/v1/accounts/acme/members/"+id+"/suspend", "")
	d.Patch("/Users/"+id, nightly)
	if status, _ := d.Member(id); status != "suspended" {
		t.Errorf("people suspended her before the directory's first word of her, and she is %s", status)
	}

	d.Patch(group, add+`,{"op":"remove","path":"members","value":[{"value":"`+id+`"}]}`)
	if _, roles := d.Member(id); roles != "" {
		t.Errorf("added and removed in one patch, she has %q", roles)
	}

	d.Patch(group, add)
	d.Must("DELETE", "/v1/accounts/acme/members/"+id, "")
	d.Patch(group, `{"op":"remove","path":"members"}`)
	d.Must("POST", "/v1/accounts/acme/members", `{"email":"ada@acme.test","roles":[]}`)
	d.Patch("/Users/"+id, nightly)
	if _, roles := d.Member(id); roles != "" {
		t.Errorf("removed and invited again, she has %q by a group that she has left", roles)
	}
}

func TestAMappingStaysWithItsGroup(t *testing.T) {
	t.Parallel()
	const mappings = `{"group":"Web","role":"auditor","entity":"acme"},{"group":"x-1","role":"finance","entity":"acme"}`
	const schemas = `"schemas":["urn:ietf:params:scim:schemas:core:2.0:Group"]`
	d := admintest.NewDirectory(t, mappings)
	ada, bob := d.Create("ada@acme.test"), d.Create("bob@acme.test")
	with := func(member string) string { return `"members":[{"value":"` + member + `"}]` }
	group := "/Groups/" + d.Do(201, "POST", "/Groups", `{`+schemas+`,"displayName":"Web","externalId":"x-1",`+with(ada)+`}`).JSON["id"].(string)
	expect := func(after, member, want string) {
		t.Helper()
		if _, roles := d.Member(member); roles != want {
			t.Errorf("after %s, a member has %q, want %q", after, roles, want)
		}
	}
	const both = "auditor@acme finance@acme"
	for _, operation := range []string{
		`{"op":"replace","value":{"displayName":"Okta's"}}`,
		`{"op":"Replace","path":"displayName","value":"Entra's"}`,
		`{"op":"replace","path":"externalId","value":"x-2"}`,
	} {
		d.Patch(group, operation)
		expect(operation, ada, both)
	}
	d.Do(200, "PUT", group, `{`+schemas+`,"displayName":"Put",`+with(ada)+`}`)
	expect("a PUT without the external id", ada, both)
	d.Must("PUT", "/v1/accounts/acme/scim", `{"roles":[`+mappings+`]}`)
	expect("a write with the old names", ada, both)
	d.Do(201, "POST", "/Groups", `{`+schemas+`,"displayName":"Web",`+with(bob)+`}`)
	expect("a new group took the old name", bob, "")
	d.Must("PUT", "/v1/accounts/acme/scim", `{"roles":[]}`)
	d.Must("PUT", "/v1/accounts/acme/scim", `{"roles":[`+mappings+`]}`)
	expect("the mappings were removed, and made again", ada, "")
}

// A filter that is negated twice uses no index.
func TestALookUpFindsWhatAScanDoes(t *testing.T) {
	t.Parallel()
	d := admintest.NewDirectory(t, "")
	ada, bob, gone := d.Create("ada@acme.test"), d.Create("bob@acme.test"), d.Create("gone@acme.test")
	d.Must("POST", "/v1/accounts/acme/members", `{"email":"cy@acme.test","roles":[]}`)
	d.Patch("/Users/"+bob, `{"op":"replace","value":{"externalId":"B","emails":[{"value":"Bo@acme.test","type":"work"}]}}`)
	group := func(name, member string) string {
		return d.Do(201, "POST", "/Groups", `{"displayName":"`+name+`","externalId":"x-`+name+`","members":[{"value":"`+member+`"}]}`).JSON["id"].(string)
	}
	web, app := group("Web", ada), group("App", gone)
	d.Patch("/Groups/"+app, `{"op":"replace","value":{"displayName":"WEB"}},{"op":"add","path":"members","value":[{"value":"`+bob+`"}]}`)
	d.Do(204, "DELETE", "/Groups/"+group("Old", ada), "")
	d.Do(204, "DELETE", "/Users/"+gone, "")
	for query, want := range map[string]float64{
		`Users userName eq "ADA@acme.test"`:                            1,
		`Users userName eq "ada@acme.test" and active eq false`:        0,
		`Users externalId eq "00u1"`:                                   1,
		`Users externalId eq "B"`:                                      1,
		`Users externalId eq "b"`:                                      0,
		`Users emails[type eq "work"].value eq "bo@ACME.test"`:         1,
		`Users emails eq "bob@acme.test"`:                              0,
		`Users emails[value eq "cy@acme.test"]`:                        1,
		`Users emails.value eq "gone@acme.test"`:                       0,
		`Users id eq "` + gone + `"`:                                   0,
		`Groups displayName eq "web"`:                                  2,
		`Groups displayName eq "App"`:                                  0,
		`Groups externalId eq "x-App"`:                                 1,
		`Groups externalId eq "x-Old"`:                                 0,
		`Groups members eq "` + bob + `"`:                              1,
		`Groups id eq "` + web + `" and members eq "` + ada + `"`:      1,
		`Groups id eq "` + web + `" and members eq "` + bob + `"`:      0,
		`Groups members eq "` + bob + `" and members.display sw "bob"`: 1,
	} {
		kind, filter, _ := strings.Cut(query, " ")
		found := d.Do(200, "GET", "/"+kind+"?filter="+url.QueryEscape(filter), "")
		scanned := d.Do(200, "GET", "/"+kind+"?filter="+url.QueryEscape("not (not ("+filter+"))"), "")
		if found.JSON["totalResults"] != want || string(found.Body) != string(scanned.Body) {
			t.Errorf("%s finds %s\na scan finds %s\nwant %v", query, found.Body, scanned.Body, want)
		}
	}
	shown := d.Do(200, "PATCH", "/Groups/"+web+"?attributes=members.value", `{"Operations":[{"op":"add","path":"members","value":[{"value":"`+bob+`"}]}]}`)
	if len(shown.JSON["members"].([]any)) != 2 {
		t.Errorf("a PATCH that asks for the members gets %s", shown.Body)
	}
}
