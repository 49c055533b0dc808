package admin

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/client"
)

// scimClient is a directory that is connected to acme.
type scimClient struct {
	*plane
	token string
}

func (d *scimClient) do(status int, method, path, body string) reply {
	d.t.Helper()
	r := d.callWith(d.token, method, "/scim/v2"+path, body, map[string]string{"Content-Type": "application/scim+json"})
	if r.status != status {
		d.t.Fatalf("%s %s %s: %d %s, want %d\n%s", method, path, body, r.status, r.body, status, d.logs)
	}
	return r
}

func (d *scimClient) patch(path, operations string) reply {
	d.t.Helper()
	return d.do(200, "PATCH", path, `{"schemas":["urn:ietf:params:scim:api:messages:2.0:PatchOp"],"Operations":[`+operations+`]}`)
}

// create adds a user as Okta does.
func (d *scimClient) create(email string) (id string) {
	d.t.Helper()
	r := d.do(201, "POST", "/Users", fmt.Sprintf(`{"schemas":["urn:ietf:params:scim:schemas:core:2.0:User"],"userName":%q,"name":{"givenName":"Ada","familyName":"Lovelace"},
		"emails":[{"primary":true,"value":%q,"type":"work"}],"displayName":"Ada Lovelace","locale":"en-US","externalId":"00u1","groups":[],"password":"1mz050nq","active":true}`, email, email))
	return r.json["id"].(string)
}

// member returns a member of acme as people see him.
func (d *scimClient) member(id string) (status, roles string) {
	d.t.Helper()
	var m client.Member
	if err := json.Unmarshal(d.must("GET", "/v1/accounts/acme/members/"+id, "").body, &m); err != nil {
		d.t.Fatal(err)
	}
	for _, r := range m.Roles {
		roles += r.Role + "@" + r.Entity + " "
	}
	return m.Status, strings.TrimSpace(roles)
}

// activate has a member accept an invitation.
func (d *scimClient) activate(id string) {
	d.t.Helper()
	email := d.must("GET", "/v1/accounts/acme/members/"+id, "").json["email"].(string)
	invited := d.must("POST", "/v1/accounts/acme/members", fmt.Sprintf(`{"email":%q,"roles":[]}`, email))
	_, token, _ := strings.Cut(invited.json["invitation"].(map[string]any)["link"].(string), "invitation/")
	if r := d.call("", "POST", "/v1/invitations/accept", fmt.Sprintf(`{"token":%q,"name":"Ada","password":%q}`, token, goodPassword)); r.status != http.StatusOK {
		d.t.Fatalf("%s does not join: %s", email, r.body)
	}
}

func newDirectory(t testing.TB, roles string) *scimClient {
	t.Helper()
	p := newPlane(t)
	p.company()
	r := p.must("PUT", "/v1/accounts/acme/scim", `{"roles":[`+roles+`]}`)
	return &scimClient{p, r.json["token"].(string)}
}
