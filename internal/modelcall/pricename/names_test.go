package pricename

import (
	"slices"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/internal/modelcall/provider"
	"github.com/bursar-dev/bursar/internal/modelname"
)

func azureRoute(zone string, priceAs map[string]string) Rules {
	r := Rules{Cloud: provider.CloudAzure, PricePrefix: "mine", CloudPrefixes: []string{"azure", "azure_ai"}, Zone: zone, PriceAs: priceAs}
	if zone != "" {
		r.CloudPrefixes = slices.Insert(r.CloudPrefixes, 0, "azure/"+zone)
	}
	return r
}

func bedrockRoute(region, zone string, priceAs map[string]string) Rules {
	return Rules{Cloud: provider.CloudBedrock, PricePrefix: "mine", PricedAsAsked: true, CloudPrefixes: []string{"bedrock/" + region, "bedrock"}, Zone: zone, PriceAs: priceAs}
}

func TestTheMostExactPriceIsFoundFirst(t *testing.T) {
	const (
		snapshot = "gpt-2031-02-03"
		router   = "arn:aws:bedrock:r:1:default-prompt-router/a.b:1"
		profile  = "arn:aws:bedrock:r:1:application-inference-profile/x"
	)
	fee := map[string]string{"auto": "azure/model-router"}
	eu, aws, gov := azureRoute("eu", nil), bedrockRoute("eu-west-2", "", nil), bedrockRoute("us-gov-west-1", "us-gov", nil)
	for name, c := range map[string]struct {
		route               Rules
		served, asked, said string
		book, want          string // want begins with ~ if the price is approximate
	}{
		"the zone's undated name":           {eu, snapshot, "gpt", "", "azure/" + snapshot + " azure/eu/gpt", "azure/eu/gpt"},
		"the same for another deployment":   {eu, snapshot, "prod", "fast", "azure/" + snapshot + " azure/eu/gpt", "azure/eu/gpt"},
		"the zone's snapshot":               {eu, snapshot, "prod", "", "azure/eu/gpt azure/eu/" + snapshot, "azure/eu/" + snapshot},
		"another zone":                      {eu, snapshot, "prod", "", "gpt azure/gpt", "~azure/gpt"},
		"another zone, by its model's name": {eu, snapshot, "gpt", "gpt", "azure/gpt", "~azure/gpt"},
		"the same under an alias":           {eu, snapshot, "gpt", "fast", "azure/gpt", "~azure/gpt"},
		"only the alias":                    {eu, snapshot, "gpt", "fast", "fast", "~fast"},
		"another maker's snapshot":          {eu, "grok-0709", "grok", "grok", "azure_ai/grok", "~azure_ai/grok"},
		"the deployment's own price":        {eu, snapshot, "prod", "prod", "mine/prod", "~mine/prod"},
		"another maker's model in a zone":   {eu, "grok", "grok", "", "azure_ai/grok", "~azure_ai/grok"},
		"the global zone":                   {azureRoute("", nil), snapshot, "prod", "", snapshot + " azure/gpt", "azure/gpt"},
		"OpenAI's price at Azure":           {azureRoute("", nil), snapshot, "gpt", "", "gpt", "~gpt"},
		"the router's choice":               {azureRoute("", fee), snapshot, "auto", "", "azure/model-router azure/gpt-5.5 azure/gpt", "azure/gpt"},
		"the router's choice in a zone":     {eu, snapshot, "model-router", "", "azure/model-router azure/" + snapshot + " azure/eu/gpt", "azure/eu/gpt"},
		"an unknown choice":                 {azureRoute("eu", fee), "new-2031-02-03", "auto", "", "azure/model-router azure/gpt-5.5", "~azure/gpt-5.5"},
		"a router that names itself":        {eu, "model-router", "model-router", "", "azure/model-router azure/gpt-5.5 azure/eu/gpt-5.5", "~azure/eu/gpt-5.5"},
		"the router's reservation":          {azureRoute("", fee), "", "auto", "", "azure/model-router azure/gpt-5.5", "~azure/gpt-5.5"},
		"the operator's stand-in":           {azureRoute("", map[string]string{"model-router": "azure/pro"}), "", "model-router", "", "azure/gpt-5.5 azure/pro", "~azure/pro"},
		"an id in one region":               {aws, "claude", "a.claude", "", "a.claude us.a.claude claude", "us.a.claude"},
		"the region's own entry":            {aws, "", "a.claude", "", "us.a.claude bedrock/eu-west-2/a.claude", "bedrock/eu-west-2/a.claude"},
		"a global profile":                  {aws, "claude", "global.a.claude", "", "us.a.claude global.a.claude", "global.a.claude"},
		"Anthropic's price at Bedrock":      {aws, "claude", "eu.a.claude", "", "claude", "~claude"},
		"the client's name for an ARN":      {aws, "other", profile, "claude", "claude", "~claude"},
		"an id in GovCloud":                 {gov, "", "a.claude", "", "us.a.claude us-gov.a.claude", "us-gov.a.claude"},
		"a profile in GovCloud":             {gov, "", "us-gov.a.claude", "", "us-gov.a.claude", "us-gov.a.claude"},
		"a commercial price in GovCloud":    {gov, "", "a.claude", "", "a.claude", "~a.claude"},
		"the prompt router's choice":        {bedrockRoute("r", "", map[string]string{router: "us.a.small"}), "us.a.large", router, "", "us.a.small us.a.large", "us.a.large"},
		"the prompt router's reservation":   {bedrockRoute("r", "", map[string]string{router: "us.a.small"}), "", router, "", "us.a.small us.a.large", "~us.a.small"},
		"an application profile's price_as": {bedrockRoute("r", "", map[string]string{profile: "us.a.claude"}), "claude", profile, "", "claude us.a.claude", "us.a.claude"},
	} {
		names, book, got := c.route.Names(c.served, c.asked, c.said), strings.Fields(c.book), ""
		if len(names) > MaxNames {
			t.Errorf("%s: %d names", name, len(names))
		}
		for _, n := range append(names, c.served, c.asked) { // a node tries these two last
			if n == Approximate || slices.Contains(book, n) {
				if got += n; n != Approximate {
					break
				}
			}
		}
		if got != c.want {
			t.Errorf("%s: %q finds %q, want %q", name, names, got, c.want)
		}
	}
}

// The gateway chooses the names under which a node finds a price, so both must see the same dates.
func FuzzASnapshotsDateIsCutOffAsNodesDo(f *testing.F) {
	for _, name := range []string{
		"gpt-4o-2024-08-06", "claude-haiku-4-5-20251001", "claude-haiku-4-5@20251001", "gpt-4-0613", "mistral-large-2411",
		"gpt-4o-mini", "embed-4096", "m-20251301", "m-2124-08-06", "-2024-08-06", "m-+124-08-06", "m-+411", "m@0613", "",
	} {
		f.Add(name)
	}
	f.Fuzz(func(t *testing.T, name string) {
		if got, want := Undated(name), modelname.Undated(name); got != want {
			t.Errorf("%q becomes %q, and %q at a node", name, got, want)
		}
	})
}

func TestOpenRouterReservesAtTheMakersPrice(t *testing.T) {
	for asked, want := range map[string]string{"anthropic/claude-sonnet-4.6": "claude-sonnet-4-6", "openai/gpt-4o:nitro": "gpt-4o", "x-ai/grok-4.6": "xai/grok-4.6"} {
		r := Rules{PricePrefix: "openrouter"}
		names := r.Names("", asked, asked)
		if approximate := slices.Index(names, Approximate); approximate < 1 || slices.Index(names, want) < approximate {
			t.Errorf("%s is priced as %q, want %s among the approximate names", asked, names, want)
		}
	}
}

func TestAStandInOutlastsTheLongestListAndIsNoCallersChoice(t *testing.T) {
	r := azureRoute("eu", nil)
	r.StandIns = map[string]string{"gpt-7": "azure/eu/gpt-6"}
	names := r.Names("gpt-7-2031-02-03", "gpt-7", "smart")
	if len(names) > MaxNames || StandInOf(names) != "azure/eu/gpt-6" || !modelname.IsStandIn(names[0]) {
		t.Errorf("the names are %q", names)
	}
	if names := r.Names("", "~>cheap", "~>cheap"); StandInOf(names) != "" {
		t.Errorf("a caller has chosen the stand-in: %q", names)
	}
}
