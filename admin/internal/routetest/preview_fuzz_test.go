package routetest

import (
	"encoding/json"
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/client"
)

// FuzzPreviewAndEdit sends both routes any write. No node fails, a preview writes nothing, and an edit succeeds exactly
// if its preview does.
func FuzzPreviewAndEdit(f *testing.F) {
	p := newPlane(f)
	for _, id := range slices.Sorted(maps.Keys(samples)) {
		s := samples[id]
		if id == "put-identity-provider" || id == "put-trust" { // its write calls the issuer
			continue
		}
		full, one := s.body(p, s.full), s.body(p, s.one)
		p.Call(p.Root, "PUT", "/v1/"+p.ids.Replace(s.path), full)
		f.Add("PUT", s.path, one, s.only, "")
		f.Add("PUT", s.path, one, "", full)
	}
	const policy = "accounts/acme/policies/x"
	f.Add("PUT", policy, `{"budgets":[null,7,{"capability":{}},{"cadence":[]}],"models":[]}`, "budgets budgets.cadence.anchor models.block", "")
	f.Add("PUT", policy, `{"rate_limits":{"a":1},"tools":"x","":{"":[]}}`, "", `{"rate_limits":[[]],"tools":{"allow":{}},"budgets":[{}]}`)
	f.Add("PUT", "accounts/acme/assignments", `{"assignments":[{}]}`, "", `[]`)
	f.Add("POST", "accounts/acme/entities/bob/move", `{"parent":"team-b"}`, "", "")
	f.Add("DELETE", policy, "", "name", "")
	f.Fuzz(func(t *testing.T, method, path, body, only, from string) {
		w := client.Write{Method: method, Path: "/v1/" + p.ids.Replace(path), Body: json.RawMessage(body), Only: strings.Fields(only), From: json.RawMessage(from)}
		request, err := json.Marshal(w)
		// These may call the addresses in the write.
		callsOut := slices.ContainsFunc([]string{"identity", "trust", "prices", "%"}, func(part string) bool { return strings.Contains(path, part) })
		if err != nil || callsOut {
			t.Skip()
		}
		own := p.Through(t, p.Server)
		index := own.Cluster.Index
		previewed := own.Call(own.Root, "POST", "/v1/preview", string(request))
		if previewed.Status >= http.StatusInternalServerError || own.Cluster.Index != index {
			t.Fatalf("the preview has made %d entries, and got %d %s", own.Cluster.Index-index, previewed.Status, previewed.Body)
		}
		edited := own.Call(own.Root, "POST", "/v1/edit", string(request))
		isEdit := len(w.Only) > 0 || from != "" && strings.TrimSpace(from) != "null"
		if edited.Status >= http.StatusInternalServerError || isEdit && edited.Status != previewed.Status {
			t.Fatalf("the preview got %d %s, and the edit %d %s", previewed.Status, previewed.Body, edited.Status, edited.Body)
		}
	})
}
