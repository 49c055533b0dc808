package manual

import (
	"regexp"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/internal/test/suite"
)

// needsMore matches the commands of the feature pages that this test cannot run. Each has a test of its own.
var needsMore = regexp.MustCompile(strings.Join([]string{
	`(provider|channel|mcp-server|guardrail) test|prices refresh|identity-provider set|trust set`, // they call other servers
	`bursar (reconcile|login|context)\b|cost-report (set|run|history)`,                            // a provider's bill or API, a browser, or another cluster
	`bursar (run|gateway) |--data-dir`,                                                            // other programs, or a stopped node
	`me token create|request (approve|deny)|member (suspend|end-date)|key hand-over|# Ian knows`,  // a password, or a second person
}, "|"))

// outsideHost matches the hosts in the pages' commands. The test puts names that never resolve in their places.
var outsideHost = regexp.MustCompile(`(https://[\w.-]+)`)

// asOperator goes before a command about initech, an account of which the reader is no member.
const asOperator = "BURSAR_TOKEN=$(cat bursar-cluster/data/node-1/root-token) "

// assumed has what the pages take for granted, by the beginning of the command that needs it.
var assumed = map[string]string{
	"bursar raise create acme cleo":       "bursar default admit acme everybody cleo@acme.test",
	"bursar cost-report import":           `printf "user_email,total_net_spend_usd\ndan@acme.test,60\n" > spend-2026-10-01-to-2026-10-31.csv`,
	"bursar default set acme users":       "bursar entity set acme customers project && bursar entity set acme globex customer --parent customers",
	"export BURSAR_KEY":                   "bursar key create acme alice desktop --budget usd=10/day",
	"bursar provider set openai --webs":   "bursar provider set openai --preset openai --credential-file openai.key --websockets realtime",
	"bursar provider set openai --pres":   "bursar provider delete openai",
	"bursar policy set acme residency":    "for id in azure-eu bedrock-eu-1; do bursar provider set $id --kind demo --models $id; done",
	"bursar mcp-server set exa --open-to": asOperator + "bursar account create research Research",
	"bursar policy set acme customer-s":   "bursar entity set acme umbrella customer",
	"bursar policy set acme tools":        "bursar mcp-server set github --url https://github.invalid/mcp",
	"bursar account freeze initech":       asOperator + "bursar account create initech Initech",
}

// typed puts what a reader would type in the place of what the pages leave open.
var typed = strings.NewReplacer("services/…", "services/T0/B0/secret", "bursar ingest", "BURSAR_TOKEN=$TRY bursar ingest")

// ofOtherAccounts matches the warning that a price gets only because this test has created further accounts.
var ofOtherAccounts = regexp.MustCompile(`(?m)^warning: This changes the prices of .* accounts of this cluster: .*$`)

// secretFiles are the credentials that the pages assume.
var secretFiles = map[string]string{
	"openai.key": "k", "failover.key": "k", "anthropic.key": "k", "azure.key": "k", "gemini.key": "k", "exa.key": "k", "cohere.key": "k", "aws.json": "k", "service-account.json": "k",
}

// A reader tries the feature pages after the guides, on the same account. No command may fail, or warn of anything
// that its page does not show: such a command undoes what an earlier page has set up.
func TestTheFeaturePagesUndoNothing(t *testing.T) {
	if !suite.Full() {
		t.Skip("it needs BURSAR_FULL")
	}
	t.Parallel()
	r := newReader(t)
	for _, guide := range []string{quickStart, "governance.md", "coding-agents.md", "application-budget.md"} {
		r.follow(guide, read(t, guide))
	}
	r.follow("the test's own steps", "```console\n$ bursar token create try --role service --account acme\n$ export TRY=bt_…\n```\n")
	for name, content := range secretFiles {
		r.save(name, content)
	}
	for _, page := range pagesUnder(t, "Features") {
		if page == embedding { // it is followed with the guides
			continue
		}
		for _, s := range steps(r.adapt.Replace(asConsole(read(t, page)))) {
			if s.File != "" {
				r.save(s.File, outsideHost.ReplaceAllString(s.Content, "$1.invalid"))
			} else if regexp.MustCompile(`^(bursar|export BURSAR_KEY|export SCAN_KEY)\b`).MatchString(s.Command) && !needsMore.MatchString(s.Command) {
				r.try(page, s)
			}
		}
	}
}

var shellBlock = regexp.MustCompile("(?ms)^```sh\n.*?^```$")

// asConsole turns a page's sh blocks into console blocks without output.
func asConsole(page string) string {
	return shellBlock.ReplaceAllStringFunc(page, func(block string) string {
		return strings.Replace(regexp.MustCompile(`(?m)^([A-Za-z])`).ReplaceAllString(block, "$$ $1"), "```sh", "```console", 1)
	})
}

// try runs a command of a feature page. Its output depends on all pages before, so only its warnings are compared.
func (r *reader) try(page string, s step) {
	for beginning, command := range assumed {
		if strings.HasPrefix(s.Command, beginning) {
			if err := r.run(step{Command: r.adapt.Replace(command)}); err != nil {
				r.t.Fatalf("%s assumes %s, which %v", page, command, err)
			}
		}
	}
	if strings.Contains(s.Command, " initech") {
		s.Command = asOperator + s.Command
	}
	shown := s.Output
	s.Command, s.Output = outsideHost.ReplaceAllString(typed.Replace(s.Command), "$1.invalid"), ""
	output, err := r.output(s)
	if err != nil && strings.Contains(output, "To confirm, add --yes.") {
		s.Command = regexp.MustCompile(`\s*(#.*)?\n$`).ReplaceAllString(s.Command, " --yes\n")
		output, err = r.output(s)
	}
	if err != nil {
		r.t.Errorf("%s:\n$ %s%v", page, s.Command, err)
	}
	output = ofOtherAccounts.ReplaceAllString(output, "")
	warnings := regexp.MustCompile(`(?m)warning: .*$`)
	got, want := strings.Join(warnings.FindAllString(output, -1), "\n"), warnings.FindAllString(shown, -1)
	if strings.Count(got, "warning: ") != len(want) || !shows(got, strings.Join(want, "…")) {
		r.t.Errorf("%s:\n$ %swarns\n%s\nbut the page shows %q", page, s.Command, got, want)
	}
}
