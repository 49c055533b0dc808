package manual

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// shopFunctions are the shell's words for a vendor's calls.
const shopFunctions = `set -e
post() { curl -sSf "$BURSAR_ENDPOINT/v1/$1" -H "Authorization: Bearer $BURSAR_TOKEN" -H 'Content-Type: application/json' -d "$2"; }
call() { curl -sSf http://127.0.0.1:7060/v1/chat/completions -H "Authorization: Bearer $1" -d '{"model":"demo","messages":[{"role":"user","content":"Hi"}]}'; }
key() { bursar key create acme "$2" "$1" | grep -o 'bk_[A-Za-z0-9]*' | awk 'length > 40' | head -1; }
use() { bursar ingest acme globex --id "$1" --usage "usd=$2" "${@:3}"; }
until_listed() { until bursar ledger list acme -o ndjson | grep -c "$1" | grep -qx "$2"; do sleep 0.2; done; }
globex='"account":"acme","entities":["globex"]'
expire() { post check '{'$globex',"usage":{"usd":900000000},"wait_ms":9000,"reserve_ttl_ms":1000,"on_expiry":{"event_id":"'$1'"}}'; until_listed "$1" 1; }
report() { post ingest '{"events":[{'$globex',"id":"'$1'","usage":{"usd":110000000},"metadata":{"bursar.supersedes":"held"}}]}'; until_listed "$1-late" 1; }
sign_up() { bursar entity set acme "$1" customer; bursar entity plan acme "$1" pro; }
`

const beforeTheBackup = `
bursar account set acme --pseudonymize member,end_user
bursar metric set credits --unit credit --decimals 2 --per-usd 100
bursar provider set demo --kind demo --models demo
bursar prices set demo --in 1000 --out 4000
bursar prices set advisor --in 7000 --out 9000
bursar policy set acme pro --allowance credits=2000/month --price 25
bursar default set acme users --subject end_user --budget credits=900/never
sign_up globex
export OLD_KEY=$(key old globex)
use early 0.10 --subject end_user=gone-early
use refunded-early 0.20
bursar credit refund acme refunded-early
use refunded-across 0.30
expire replaced-across
bursar ledger list acme -o ndjson > with-names.ndjson
bursar erase acme end_user:gone-early --yes
bursar backup night.bursar
`

const afterTheBackup = `
sign_up initech
call "$OLD_KEY"
call "$(key new globex)"
call "$(key new initech)"
until_listed '"model":"demo"' 3
report replaced-across
expire replaced-later
report replaced-later
use erased 0.01 --subject end_user=gone-later
use named 0.02 --subject end_user=jane
use void 0.04
use adjusted 0.08
for id in parts refunded-parts; do
  bursar ingest acme globex --id $id --model demo --usage input_tokens=30 --part advisor:input_tokens=9,output_tokens=4
done
bursar credit refund acme refunded-parts
bursar credit refund acme refunded-across
bursar credit grant acme globex 70 --id forgotten --for 2400h
bursar ledger void acme void --reason test
bursar ledger adjust acme adjusted --usage usd=0.16 --reason test
bursar erase acme end_user:gone-later --yes
`

const shopBalances = `
for id in globex initech; do bursar entity plan acme $id -o json | grep '"balance"'; done
bursar usage acme --by model -o csv
bursar default values acme users -o json | grep -E '"(value|used)"'
`

func TestTheRunbookTakesTheWholeClusterBack(t *testing.T) {
	t.Parallel()
	e2e.NotShort(t)
	r := newReader(t)
	r.install()
	run := r.inShop
	export, ingest, resume := wayBackCommands(t)

	run("export BURSAR_TOKEN=$(cat bursar-cluster/data/node-1/root-token)"+beforeTheBackup, "")
	run(afterTheBackup, "")
	want := run(shopBalances, "balance…advisor…jane")
	run(export, "")

	r.node.Stop(syscall.SIGKILL, time.Minute)
	run("mv bursar-cluster/data/node-1 aside; bursar restore --node-id node-1 --data-dir bursar-cluster/data/node-1 night.bursar", "resume-periods")
	r.node = r.shell("exec bursar serve --config bursar-cluster/node-1.yaml")
	run(fmt.Sprintf("until curl -sf http://%s/readyz; do sleep 0.2; done; bursar cluster status", e2e.Loopback(r.port)), "resume-periods")

	run(ingest+"# exits with 1", `rejected: 1…no entity "initech"`)
	said := run("sign_up initech\n"+ingest, "accepted: 1,…skipped refunded-across: This call was corrected at …, but the ledger lacks that change…skipped void: The call was voided")
	if strings.Contains(said, "refunded-early") {
		t.Errorf("it names a refund that the backup has:\n%s", said)
	}
	run("bursar credit refund acme refunded-across\n"+strings.TrimSpace(resume)+" --dry-run; bursar cluster status", "globex…70.00…dry run…resume-periods")
	// initech has signed up again without its time, so it has another billing day.
	run(resume+resume, "globex…70.00…initech…The customer's plan was…compared: 2. Balances whose lost credits were given back: 1. Balances higher than before the restore: 0. Balances that need your attention: 1.…globex…70.00")
	run("bursar balance list acme -o json > now.json\nbursar cluster resume-periods --balances now.json # exits with 1", "exported after the cluster was restored")
	run("bursar credit grant acme globex 1 --id old --for 24h --as-of 2020-01-01T00:00:00Z # exits with 1", "cannot expire on 2 January 2020, 00:00 UTC")
	run("bursar cluster resume-periods", "customers may have lost credits in the restore")
	run(ingest+"bursar ingest -f with-names.ndjson; bursar ledger verify acme", "accepted: 0,…accepted: 0,")
	if got := run(shopBalances, ""); got != want {
		t.Errorf("the balances were\n%s\nand are\n%s", want, got)
	}
	left := run("bursar ledger list acme -o ndjson; bursar cluster status", "jane")
	if strings.Contains(left, "gone-") || strings.Contains(left, "resume-periods") {
		t.Errorf("an erased name is back, or periods are still held:\n%s", left)
	}
}

// Going back is the same procedure, with the previous release's `restore` and `serve`.
func TestTheRunbookTakesTheClusterBackToThePreviousRelease(t *testing.T) {
	t.Parallel()
	e2e.NotShort(t)
	releases := filepath.SplitList(os.Getenv("BURSAR_RELEASED_BIN"))
	if len(releases) == 0 {
		e2e.NotInstalled(t, "set BURSAR_RELEASED_BIN to the binaries of releases, the latest first")
	}
	if !strings.Contains(section(read(t, "upgrading.md"), "Going back"), "runbook.md#take-the-whole-cluster-back") {
		t.Error("the page on upgrading does not send its reader to the runbook's procedure")
	}
	old, r := releases[0], newReader(t)
	serve := func(program string) {
		r.node = r.shell("exec " + program + " serve --config bursar-cluster/node-1.yaml")
		r.inShop(fmt.Sprintf("until curl -sf http://%s/readyz; do sleep 0.2; done", e2e.Loopback(r.port)), "")
	}
	const (
		sale       = "bursar credit grant acme globex 5000 --id bought --for 2400h"
		revocation = `bursar key revoke acme "$(cat revoked-id)" --yes`
		standing   = shopBalances + `bursar key list acme -o json | grep -c '"status": "revoked"'`
	)
	export, ingest, resume := wayBackCommands(t)

	r.inShop(old+" init", "")
	serve(old)
	r.inShop("until test -s bursar-cluster/data/node-1/root-token; do sleep 0.2; done; export BURSAR_TOKEN=$(cat bursar-cluster/data/node-1/root-token)", "")
	r.inShop(fmt.Sprintf("bursar() { %s \"$@\"; }\n", old)+shopBeforeTheUpgrade, "")
	r.node.Stop(syscall.SIGTERM, time.Minute)
	serve("bursar")
	r.inShop(fmt.Sprintf("until bursar cluster status | grep 'Cluster version %d'; do sleep 0.2; done", schema.LatestVersion), "")
	r.inShop(strings.Join([]string{sale, "use large 30", `call "$OLD_KEY"`, `until_listed '"model":"demo"' 1`, revocation, "use named 0.02 --subject end_user=jane"}, "\n"), "")
	want := r.inShop(standing, "balance…jane")
	r.inShop(export, "")

	r.node.Stop(syscall.SIGTERM, time.Minute)
	r.inShop("mv bursar-cluster/data/node-1 aside; "+old+" restore --node-id node-1 --data-dir bursar-cluster/data/node-1 before-upgrade.bursar", "resume-periods")
	serve(old)
	r.inShop("grep -q credit_grant.put audit.json; grep -q key.revoke audit.json", "")
	r.inShop(strings.Join([]string{sale, ingest, revocation, resume, "bursar ledger verify acme"}, "\n"), "accepted: 3,…Balances whose lost credits were given back: 0. Balances higher than before the restore: 0. Balances that need your attention: 0.")
	if got := r.inShop(standing, ""); got != want {
		t.Errorf("the balances and revoked keys were\n%s\nand are\n%s", want, got)
	}
}

const shopBeforeTheUpgrade = `
bursar entity-type set customer --name Customer
bursar account create acme
bursar metric set credits --unit credit --decimals 2 --per-usd 100
bursar provider set demo --kind demo --models demo
bursar prices set demo --in 1000 --out 4000
bursar policy set acme pro --allowance credits=2000/month --price 25
bursar default set acme users --subject end_user --budget credits=900/never
sign_up globex
sign_up initech
export OLD_KEY=$(key old globex)
bursar key list acme -o json | grep -o 'key_[A-Za-z0-9]*' | awk 'length > 12' | head -1 > revoked-id
use early 0.10
bursar backup before-upgrade.bursar
`

// inShop runs a script with shopFunctions, and returns its output, which must have what is shown.
func (r *reader) inShop(script, shown string) string {
	r.t.Helper()
	output, err := r.output(step{Command: r.adapt.Replace(shopFunctions) + script, Output: shown})
	if err != nil {
		r.t.Fatalf("%s\n%v", script, err)
	}
	return output
}

// wayBackCommands returns the commands that the runbook prints.
func wayBackCommands(t *testing.T) (export, ingest, resume string) {
	_, wayBack, _ := strings.Cut(read(t, "runbook.md"), "**Take the whole cluster back.**")
	printed := regexp.MustCompile("(?s)```sh\n(.*?)```").FindAllStringSubmatch(wayBack, 3)
	return printed[0][1], printed[1][1], printed[2][1]
}
