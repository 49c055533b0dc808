package apply

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/admin"
	"github.com/bursar-dev/bursar/admin/change"
	"github.com/bursar-dev/bursar/client"
)

// withoutRow are the PUT and PATCH operations that have no kind of their own, with the reason.
var withoutRow = map[string]string{
	"put-credit-grant":    "a payment",
	"put-credit-debit":    "a payment",
	"put-entity-plan":     "a customer's subscription",
	"put-period-total":    "a customer's payment",
	"put-entity-plans":    "customers' subscriptions",
	"put-subject-value":   "calls do the same",
	"put-my-summary":      "a member's own choice",
	"put-guarantee":       "a field of a budget",
	"put-entity-policies": "bindings, from the other side",
	"put-prices":          "a vendor's whole list",
	"merge-prices":        "a vendor's whole list",
}

func TestEachRouteOfConfigurationHasAKind(t *testing.T) {
	var document struct {
		Paths map[string]map[string]struct{ OperationID string }
	}
	if err := json.Unmarshal(admin.Document(), &document); err != nil {
		t.Fatal(err)
	}
	cluster, account := sectionOf(new(configuration)), sectionOf(new(accountEntry))
	routed := map[string]bool{"sign_in": true} // a field of the account
	for path, methods := range document.Paths {
		k, _, _ := resourceAt(path)
		routed[k.key] = true
		part := cluster
		if strings.HasPrefix(path, "/v1/accounts/{account}/") {
			part = account
		}
		for _, method := range []string{"put", "patch"} {
			id := methods[method].OperationID
			if id == "" || withoutRow[id] != "" || strings.HasPrefix(path, "/v1/me/") || k.key == "bindings" {
				continue
			}
			if k.key == "" || !part.allows(k) {
				t.Errorf("%s %s (%s): add a field and a row to kinds.go, or a reason to withoutRow", method, path, id)
			}
		}
	}
	for _, k := range Kinds() {
		if !routed[k.key] {
			t.Errorf("kind %s: no path ends with %q", k.key, k.route)
		}
	}
	for _, f := range slices.Concat(change.Of[configuration]().Fields, change.Of[accountEntry]().Fields) {
		if !routed[f.Name] && change.Of[client.Account]().Field(f.Name) == nil {
			t.Errorf("a file may have %s, which no row writes", f.Name)
		}
	}
}

func TestEachFieldThatNamesAnEntityIsMarked(t *testing.T) {
	usual := []string{"entity", "entities", "under", "parent", "scope", "teams", "bind", "models_except"}
	var walk func(path string, s *change.Setting)
	walk = func(path string, s *change.Setting) {
		for _, f := range s.Fields {
			if fileKey(f) == "" {
				continue
			}
			if slices.Contains(usual, f.Name) && !f.NamesEntities() {
				t.Errorf("%s.%s lacks the tag entity", path, f.Name)
			}
			walk(path+"."+f.Name, f)
		}
	}
	walk("account", change.Of[accountEntry]())
}

func TestAPersonsKeyIsNoneOfAFiles(t *testing.T) {
	keys, _, _ := resourceAt("/v1/accounts/acme/keys")
	for _, k := range []client.Key{{Member: new("mem_1")}, {Owner: new(client.Owner)}, {SignIn: true}, {Parent: "key_1"}} {
		if !keys.isOmitted(&k) {
			t.Errorf("%+v would be pruned", k)
		}
	}
}

func TestALongListIsCounted(t *testing.T) {
	var said strings.Builder
	printOthers(&said, groupOthers(slices.Repeat([]unlisted{{Kind: "keys", Account: "acme", Name: "ci"}}, 300)))
	if !strings.HasSuffix(said.String(), "ci and 290 more (300 in all)\n") || said.Len() > 200 {
		t.Error(said.String())
	}
}

func TestAnEntryWithAnEmptyValueOfMetadataDiffersFromOneWithoutIt(t *testing.T) {
	entity := func(metadata map[string]string) *client.Entity {
		return &client.Entity{ID: "e", Type: "team", Parent: new("acme"), Metadata: metadata}
	}
	with, without := entity(map[string]string{"a": "1", "c": ""}), entity(map[string]string{"a": "1"})
	repeats := func(stored, write *client.Entity) bool { return kindOf("entities").repeats("acme", stored, write) }
	if repeats(with, without) || repeats(without, with) || !repeats(with, with) {
		t.Error("apply would skip a change, or write none")
	}
}
