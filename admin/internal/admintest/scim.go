package admintest

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/client"
)

// SCIMClient is a directory that is connected to acme.
type SCIMClient struct {
	*Plane
	Token string
}

// Do makes a request below the SCIM path, which must get a status.
func (d *SCIMClient) Do(status int, method, path, body string) Reply {
	d.T.Helper()
	r := d.CallWith(d.Token, method, "/scim/v2"+path, body, map[string]string{"Content-Type": "application/scim+json"})
	if r.Status != status {
		d.T.Fatalf("%s %s %s: %d %s, want %d\n%s", method, path, body, r.Status, r.Body, status, d.Logs)
	}
	return r
}

// Patch sends operations that must succeed.
func (d *SCIMClient) Patch(path, operations string) Reply {
	d.T.Helper()
	status := 200
	if strings.HasPrefix(path, "/Groups/") {
		status = 204
	}
	return d.Do(status, "PATCH", path, `{"schemas":["urn:ietf:params:scim:api:messages:2.0:PatchOp"],"Operations":[`+operations+`]}`)
}

// Create adds a user as Okta does.
func (d *SCIMClient) Create(email string) (id string) {
	d.T.Helper()
	r := d.Do(201, "POST", "/Users", fmt.Sprintf(`{"schemas":["urn:ietf:params:scim:schemas:core:2.0:User"],"userName":%q,"name":{"givenName":"Ada","familyName":"Lovelace"},
		"emails":[{"primary":true,"value":%q,"type":"work"}],"displayName":"Ada Lovelace","locale":"en-US","externalId":"00u1","groups":[],"password":"1mz050nq","active":true}`, email, email))
	return r.JSON["id"].(string)
}

// Member returns a member of acme as people see him.
func (d *SCIMClient) Member(id string) (status, roles string) {
	d.T.Helper()
	var m client.Member
	if err := json.Unmarshal(d.Must("GET", "/v1/accounts/acme/members/"+id, "").Body, &m); err != nil {
		d.T.Fatal(err)
	}
	for _, r := range m.Roles {
		roles += r.Role + "@" + r.Entity + " "
	}
	return m.Status, strings.TrimSpace(roles)
}

// Activate has a member accept an invitation.
func (d *SCIMClient) Activate(id string) {
	d.T.Helper()
	email := d.Must("GET", "/v1/accounts/acme/members/"+id, "").JSON["email"].(string)
	invited := d.Must("POST", "/v1/accounts/acme/members", fmt.Sprintf(`{"email":%q,"roles":[]}`, email))
	_, token, _ := strings.Cut(invited.JSON["invitation"].(map[string]any)["link"].(string), "invitation/")
	if r := d.Call("", "POST", "/v1/invitations/accept", fmt.Sprintf(`{"token":%q,"name":"Ada","password":%q}`, token, GoodPassword)); r.Status != http.StatusOK {
		d.T.Fatalf("%s does not join: %s", email, r.Body)
	}
}

// NewDirectory starts a control plane with a directory. roles lists what its groups give, as JSON objects.
func NewDirectory(t testing.TB, roles string) *SCIMClient {
	t.Helper()
	p := NewPlane(t)
	p.Company()
	r := p.Must("PUT", "/v1/accounts/acme/scim", `{"roles":[`+roles+`]}`)
	return &SCIMClient{p, r.JSON["token"].(string)}
}
