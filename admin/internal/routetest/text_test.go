package routetest

import (
	"net/http"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/mail"
	"github.com/bursar-dev/bursar/internal/modelcall/bidi"
)

func TestANameReversesNoSentence(t *testing.T) {
	t.Parallel()
	var sent admintest.LockedBuffer
	f := admintest.NewFront(t, func(o *api.Outside) { o.Mail = mail.Printer(&sent) })
	for _, override := range "\u202a\u202b\u202c\u202d\u202e\u2066\u2067\u2068\u2069" {
		name := `"name":"Ann ` + string(override) + `"`
		for _, w := range [][3]string{
			{"PUT", "", `{` + name + `}`},
			{"PUT", "/entities", `{"entities":[{"id":"a","type":"user",` + name + `}]}`},
			{"POST", "/members", `{"email":"a@b.test",` + name + `}`},
		} {
			if r := f.Call(f.Token(schema.RoleRoot, ""), w[0], acmePath+w[1], w[2]); !strings.HasSuffix(r.Field(), "name") {
				t.Errorf("%q gets %d %s", w, r.Status, r.Body)
			}
		}
	}
	f.Must("PUT", acmePath, `{"name":"\u05d0\u05e0\u05d4\u200f Ann"}`)

	f.Apply(fsm.PutAccount{ID: "acme", Name: "Stored \u202e"})
	f.Must("POST", acmePath+"/members", `{"email":"a@b.test"}`)
	for _, text := range []string{sent.String(), strings.Join(f.Must("GET", acmePath+"/audit", "").Items("sentence"), " ")} {
		if !strings.Contains(text, "Stored") || strings.ContainsFunc(text, bidi.IsOverride) {
			t.Errorf("%q", text)
		}
	}
}

func TestADirectorysNamesLoseTheirOverrides(t *testing.T) {
	t.Parallel()
	d := admintest.NewDirectory(t, "")
	user := d.Patch("/Users/"+d.Create("ada@acme.test"), `{"op":"replace","value":{"displayName":"A\u202eda"}}`)
	group := d.Do(201, "POST", "/Groups", `{"schemas":["urn:ietf:params:scim:schemas:core:2.0:Group"],"displayName":"A\u202eda"}`)
	if user.JSON["displayName"] != "Ada" || group.JSON["displayName"] != "Ada" {
		t.Errorf("%s\n%s", user.Body, group.Body)
	}
}

func TestTheLedgersCSVIsInertUnlessExactTextIsAskedFor(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	p.Company()
	p.Used("e1", "2026-01-05T00:00:00Z", "=1+1", 1)
	for query, want := range map[string]string{"": ",'=1+1,", "?spreadsheet=true": ",'=1+1,", "?spreadsheet=false": ",=1+1,"} {
		r := p.CallWith(p.Token(schema.RoleRoot, ""), "GET", acmePath+"/ledger"+query, "", map[string]string{"Accept": "text/csv"})
		if !strings.Contains(string(r.Body), want) || r.Header.Get("Content-Disposition") != `attachment; filename="ledger.csv"` {
			t.Errorf("%q: %v\n%s", query, r.Header, r.Body)
		}
	}
}

func TestEveryResponseHasTheSafetyHeaders(t *testing.T) {
	t.Parallel()
	for url, wantsHSTS := range map[string]bool{"https://bursar.test": true, "http://localhost:7080": false} {
		f := admintest.NewFront(t, func(o *api.Outside) { o.PublicURL = url })
		for _, path := range []string{"/v1/accounts", "/v1/none", "/console/", "/console/none", "/healthz"} {
			h := f.NewBrowser().Do(0, "GET", path, "").Header
			isSafe := h.Get("X-Content-Type-Options") == "nosniff" && strings.Contains(h.Get("Content-Security-Policy"), "frame-ancestors 'none'")
			if !isSafe || (h.Get("Strict-Transport-Security") != "") != wantsHSTS {
				t.Errorf("%s%s: %v", url, path, h)
			}
		}
	}
}

func TestWrongTokensAndRefusedReadsAreLoggedAtABoundedRate(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	withShop(p)
	member := p.Holding("member", "shop")
	for range 30 {
		admintest.WantStatus(t, "a wrong token", p.Call("bt_wrong", "GET", acmePath, ""), http.StatusUnauthorized)
		admintest.WantStatus(t, "a member's read", p.Call(member, "GET", acmePath+"/audit", ""), http.StatusForbidden)
	}
	for _, message := range []string{"a request was not authenticated", "a read was refused"} {
		if got := strings.Count(p.Logs.String(), message); got != 2 || strings.Contains(p.Logs.String(), "bt_wrong") {
			t.Errorf("%q is logged %d times, want the 1st and the 10th", message, got)
		}
	}
}
