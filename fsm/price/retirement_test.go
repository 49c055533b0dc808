package price

import "testing"

const retiringMap = `{
	"old":       {"litellm_provider": "openai", "input_cost_per_token": 1e-6, "deprecation_date": "2031-05-06"},
	"azure/old": {"litellm_provider": "azure", "input_cost_per_token": 1e-6},
	"odd":       {"input_cost_per_token": 1e-6, "deprecation_date": "soon"}
}`

func TestEachSellerRetiresAModelOnItsOwnDay(t *testing.T) {
	m, err := ParseMap([]byte(retiringMap))
	if err != nil {
		t.Fatal(err)
	}
	text, _ := AppendCompact(nil, m.Entries)
	entries, err := ParseCompact(string(text))
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range entries {
		if again, err := ParseEntry(e.Name, e.AppendJSON(nil)); err != nil || !again.Equal(&e) {
			t.Errorf("%s comes back from JSON as %+v: %v", e.Name, again, err)
		}
	}
	book, err := NewBook(entries)
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		names   []string
		retires bool
	}{
		{[]string{"old"}, true},
		{[]string{"openai/old", "deployment"}, true},
		{[]string{"unknown/old", "old"}, true},
		{[]string{"azure/old", "old"}, false},
		{[]string{OwnOnly, "old"}, false},
		{[]string{"odd"}, false},
	} {
		e := Retirement(book, c.names)
		if (e != nil) != c.retires || e != nil && e.RetiresOn != "2031-05-06" {
			t.Errorf("%q is retired by %+v", c.names, e)
		}
	}
}

func TestARefreshBringsANewDayOfRetirement(t *testing.T) {
	m, err := ParseMap([]byte(retiringMap))
	if err != nil {
		t.Fatal(err)
	}
	listed, _ := ParseMap([]byte(retiringMap))
	DropRetirements(listed.Entries)
	builtin, _ := NewLayer(Builtin, listed.Entries)
	changed, _ := Refresh(builtin, m.Entries)
	if len(changed) != 1 || changed[0].RetiresOn != "2031-05-06" {
		t.Fatalf("the refresh changes %+v", changed)
	}
	known, _ := NewBook(changed)
	DropKnownRetirements(m.Entries, known)
	if changed, _ := Refresh(builtin, m.Entries); len(changed) != 0 {
		t.Errorf("a day that is known changes %+v", changed)
	}
}
