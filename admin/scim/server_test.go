package scim

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

// echo has three users, and shows what it is given.
type echo struct{ Handler }

func (echo) Get(*http.Request, string) (Resource, error) { return ada(), nil }

func (echo) Create(_ *http.Request, x Resource) (Resource, error) {
	x["id"] = "new"
	return x, nil
}

func (echo) List(_ *http.Request, q Query) (Page, error) {
	return PageOf([]string{"a", "b", "c"}, q, func(id string) Resource { return Resource{"id": id} }), nil
}

func (echo) Patch(_ *http.Request, id string, ops []Operation) (Resource, error) {
	said := ""
	for _, op := range ops {
		said += fmt.Sprintf("%s %s %#v; ", op.Op, op.Path.Dotted(), op.Value)
	}
	return Resource{"id": id, "title": said}, nil
}

func TestTheServerSpeaksTheProtocol(t *testing.T) {
	user := *users
	user.Handler = echo{}
	s := NewServer("https://x.test", "/v2", &user, &ResourceType{Name: "Group", Handler: echo{}})
	const enterprise = "urn:ietf:params:scim:schemas:extension:enterprise:2.0:User"
	for _, c := range []struct {
		request, body string
		status        int
		has, lacks    string
	}{
		{"GET /Users/u1", "", 200, `"location":"https://x.test/v2/Users/u1"`, "title"},
		{"GET /Users/u1?attributes=NAME.givenName,emails.type", "", 200, `{"emails":[{"type":"work"},{"type":"home"}],"id":"u1","name":{"givenName":"Ada"},"schemas"`, "userName"},
		{"GET /Users/u1?excludedAttributes=id,name.givenName," + core + "User:emails", "", 200, `"id":"u1"`, `"Ada"`},
		{"GET /Users?startIndex=2&count=1&attributes=id", "", 200, `[{"id":"b"`, `"c"`},
		{"GET /Users?count=-1&startIndex=-5", "", 200, `"startIndex":1,"totalResults":3`, `"id"`},
		{"GET /Users?startIndex=9223372036854775807", "", 200, `"Resources":[]`, `"id"`},
		{"GET /Users?count=many", "", 400, "count must be a whole number", "Resources"},
		{"GET /Users?filter=x", "", 400, InvalidFilter, "Resources"},
		{"POST /.search", `{"startIndex":3,"count":2,"attributes":["id"]}`, 200, `User"]},{"id":"a","schemas":["` + core + `Group"]}],"itemsPerPage":2`, "meta"},
		{"POST /Users/.search", `{"count":"2"}`, 400, InvalidSyntax, "Resources"},
		{"POST /Users", `{"USERNAME":"bo","active":"False","id":"mine","password":"hush","` + enterprise + `":{"x":"hush"}}`, 201, `"active":false,"id":"new"`, "hush"},
		{"POST /Users", `{"userName":"bo","active":"maybe"}`, 400, "active must have a value of type boolean", `"id"`},
		{"POST /Users", `null`, 400, "userName is required", `"id"`},
		{"PATCH /Users/u1", `{"Operations":[{"op":"Replace","value":{"id":"x","Active":"False","name.FAMILYNAME":"B"}},{"op":"add","path":"` + enterprise + `:manager.value","value":"m"}]}`,
			200, `"replace active false; replace name.familyName \"B\"; "`, "manager"},
		{"PATCH /Users/u1", `{"Operations":[{"op":"remove"}]}`, 400, NoTarget, `"id"`},
		{"PATCH /Users/u1", `{"Operations":[{"op":"add","path":"emails[","value":1}]}`, 400, InvalidPath, `"id"`},
		{"GET /Schemas/" + core + "User", "", 200, `"name":"givenName"`, "nickName"},
		{"GET /ServiceProviderConfig", "", 200, "oauthbearertoken", `""`},
		{"GET /ResourceTypes/Device", "", 404, `"status":"404"`, "endpoint"},
		{"PUT /Schemas", "", 405, `"status":"405"`, "Resources"},
		{"GET /Devices", "", 404, `"status":"404"`, "Resources"},
	} {
		method, path, _ := strings.Cut(c.request, " ")
		w := httptest.NewRecorder()
		s.ServeHTTP(w, httptest.NewRequest(method, "/v2"+path, strings.NewReader(c.body)))
		if got := w.Body.String(); w.Code != c.status || !strings.Contains(got, c.has) || strings.Contains(got, c.lacks) {
			t.Errorf("%s %.200s: %d %s want %d with %s and without %s", c.request, c.body, w.Code, got, c.status, c.has, c.lacks)
		}
	}
}
