package gateway

import (
	"testing"

	"github.com/bursar-dev/bursar/fsm"
)

func TestCloudsAndWeightsNeedVersion3(t *testing.T) {
	for _, p := range []Provider{{Kind: "azure"}, {Kind: "bedrock"}, {Kind: "vertex"}, {Kind: "gemini"}, {Kind: "openai", Weight: 2}, {Kind: "openai", OnHangup: "drain"}, {Kind: "another"}, {Region: "r"}, {Project: "p"}} {
		if got := (Command{PutProvider: &p}).Needs(); got != fsm.Version3 {
			t.Errorf("%+v needs version %v", p, got)
		}
	}
	if got := (Command{PutProvider: &Provider{Kind: "openai"}}).Needs(); got != fsm.Version1 {
		t.Errorf("a plain provider needs version %v", got)
	}
}

func TestAliasesOnlyNeedsVersion5(t *testing.T) {
	if got := (Command{PutProvider: &Provider{Kind: "openai", Weight: 1, AliasesOnly: true}}).Needs(); got != fsm.Version5 {
		t.Errorf("it needs version %v", got)
	}
}

func TestAnotherAzureResourceIsAnotherServer(t *testing.T) {
	azure, vertex := Provider{Kind: "azure", Project: "ours"}, Provider{Kind: "vertex", Project: "ours"}
	if !azure.Moved("azure", "", "theirs") || azure.Moved("azure", "", "ours") || vertex.Moved("vertex", "", "theirs") {
		t.Error("only Azure's project names a host")
	}
}

func TestTranslationNeedsVersion5(t *testing.T) {
	for _, p := range []Provider{{Kind: "openai", Translate: true}, {Kind: "openai", APIs: []string{"chat"}}} {
		if got := (Command{PutProvider: &p}).Needs(); got != fsm.Version5 {
			t.Errorf("%+v needs cluster version %d", p, got)
		}
	}
}

func TestQuirksNeedVersion6(t *testing.T) {
	if got := (Command{PutProvider: &Provider{Kind: "openai", Translate: true, Quirks: map[string]string{"family": "kimi"}}}).Needs(); got != fsm.Version6 {
		t.Errorf("it needs version %d", got)
	}
}

func TestAFirstByteTimeoutNeedsVersion5(t *testing.T) {
	if got := (Command{PutProvider: &Provider{Kind: "openai", FirstByteTimeoutMS: 1}}).Needs(); got != fsm.Version5 {
		t.Errorf("it needs cluster version %d", got)
	}
}
