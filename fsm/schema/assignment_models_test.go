package schema

import "testing"

func TestAModelIsListedUnderACloudsName(t *testing.T) {
	listed := Models{"1-mini", "amazon.nova-pro", "claude-opus-*", "gpt-4o"}
	for name, want := range map[string]bool{
		"us.anthropic.claude-opus-5-v1:0": true, "bedrock/us-gov.anthropic.Claude-Opus-5": true, "eu.amazon.nova-pro": true, "azure/gpt-4o-2024-08-06": true,
		"us.anthropic.claude-sonnet-5": false, "gpt-4.1-mini": false, "nova-pro": false, "vendor/": false, ".": false, "": false,
	} {
		if listed.Has(name) != want {
			t.Errorf("%q is listed: %v, want %v", name, !want, want)
		}
	}
}

func TestAToolIsListedOnlyUnderItsWholeName(t *testing.T) {
	const tool = "mcp/github/open_issue"
	models, tools := Models{"o*"}, Models{"mcp/*"}
	if models.Has(tool) || !tools.Has(tool) || !models.Has("mcp/o3") {
		t.Errorf("o* lists the tool: %v; mcp/* does: %v; o* lists a model of the provider mcp: %v", models.Has(tool), tools.Has(tool), models.Has("mcp/o3"))
	}
	if !models.ListsAt(Version4)(tool, &Conditions{}) || models.ListsAt(Version5)(tool, &Conditions{}) {
		t.Error("a correction must read the name as a model's until Version5, and as a tool's from then on")
	}
}

func TestWhatBelongsToNoPartCountsUnderTheCallsOwnNames(t *testing.T) {
	e := Event{
		Model: "deployment", Usage: []Quantity{{CapOutputTokens, 50}, {CapRequests, 1}, {CapUSD, 700}},
		Billing: &Billing{
			Stated: true, Conditions: Conditions{PriceAs: []string{"opus"}},
			Parts: []CallPart{{Model: "haiku", Usage: []Quantity{{CapOutputTokens, 9}}}},
		},
	}
	if err := e.JoinParts(); err != nil {
		t.Fatal(err)
	}
	for capability, want := range map[string][2]int64{CapOutputTokens: {50, 9}, CapRequests: {1, 0}, CapUSD: {700, 0}} {
		if got := [2]int64{e.Share(capability, Models{"opus"}.Lists), e.Share(capability, Models{"haiku"}.Lists)}; got != want {
			t.Errorf("%s of opus and haiku: %v, want %v", capability, got, want)
		}
	}
}
