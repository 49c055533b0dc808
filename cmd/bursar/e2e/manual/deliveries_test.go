package manual

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
)

// deliverySteps cause the alert and the call that alerts.md shows. %[1]s is the receiver's URL.
const deliverySteps = "```console" + `
$ bursar entity set acme search project
$ bursar budget set acme search usd 500 --every month --soft --alert-thresholds 80,100
$ bursar channel set acme ops --webhook %[1]s/webhook --entity search --events budget.threshold_reached
$ bursar sink set acme plain --type http --url %[1]s/plain
$ bursar sink set acme content --type http --url %[1]s/content --content
$ bursar provider set demo --kind demo --replace
$ ` + asOperator + `bursar ingest acme search --model gpt-4o --usage usd=410
$ bursar key create acme search backend
$ curl -sSf http://127.0.0.1:7060/v1/chat/completions -H "Authorization: Bearer bk_…" -H 'Bursar-Subjects: feature=summary' \
    -H 'traceparent: 00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01' \
    -d '{"model":"gpt-4o","max_tokens":20,"messages":[{"role":"user","content":"Say hello to the team."}]}'
` + "```\n"

// A delivery is a request that a node has sent to a webhook or a sink.
type delivery struct {
	header http.Header
	body   string
}

func TestTheShownWebhookAndLogRecordHaveTheRealFields(t *testing.T) {
	e2e.NotShort(t)
	t.Parallel()
	firstDelivery := map[string]chan delivery{}
	for _, path := range []string{"/webhook", "/plain", "/content"} {
		firstDelivery[path] = make(chan delivery, 1)
	}
	receiver := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body) // a cut body fails as JSON
		select {
		case firstDelivery[r.URL.Path] <- delivery{header: r.Header, body: string(body)}:
		default:
		}
	}))
	t.Cleanup(receiver.Close)
	await := func(path string) delivery {
		select {
		case d := <-firstDelivery[path]:
			return d
		case <-time.After(e2e.CommandWithin):
			t.Fatalf("nothing was delivered to %s", path)
			return delivery{}
		}
	}
	compare := func(what string, shown, sent []string) {
		if diff := cmp.Diff(shown, sent); diff != "" {
			t.Errorf("%s (-alerts.md +sent):\n%s", what, diff)
		}
	}

	r := newReader(t)
	r.follow("the test's own steps", "```console\n$ export BURSAR_OUTBOUND_ALLOW=127.0.0.1/32\n```\n")
	r.install()
	r.follow("the test's own steps", fmt.Sprintf(deliverySteps, receiver.URL))

	page := read(t, "alerts.md")
	webhooks := section(page, "Webhooks")
	shownRequest, err := http.ReadRequest(bufio.NewReader(strings.NewReader(firstBlock(t, webhooks, "text") + "\n")))
	if err != nil {
		t.Fatal(err)
	}
	webhook := await("/webhook")
	compare("the webhook's headers", slices.Sorted(maps.Keys(shownRequest.Header)), slices.Sorted(maps.Keys(webhook.header)))
	compare("the webhook's body", jsonFields(t, firstBlock(t, webhooks, "json")), jsonFields(t, webhook.body))

	logExport := section(page, "Log export")
	shownFields := jsonFields(t, firstBlock(t, logExport, "json"))
	compare("the record", shownFields, jsonFields(t, await("/plain").body))

	// The first column of the section's table has the texts that --content adds.
	for _, cell := range regexp.MustCompile("(?m)^\\| (`\\w+`(?:, `\\w+`)*) \\|").FindAllStringSubmatch(logExport, -1) {
		for name := range strings.SplitSeq(cell[1], ", ") {
			shownFields = append(shownFields, "[]."+strings.Trim(name, "`")+" string")
		}
	}
	slices.Sort(shownFields)
	compare("the record with content", shownFields, jsonFields(t, await("/content").body))
}

// firstBlock returns the content of the first code block in a language.
func firstBlock(t *testing.T, text, language string) string {
	t.Helper()
	for _, b := range block.FindAllStringSubmatch(text, -1) {
		if b[1] == language {
			return b[3]
		}
	}
	t.Fatalf("there is no %s block in\n%s", language, text)
	return ""
}

// jsonFields returns the path and the type of each value in a JSON text, sorted. It leaves out the keys of
// metadata, which vary from call to call.
func jsonFields(t *testing.T, text string) []string {
	t.Helper()
	var root any
	if err := json.Unmarshal([]byte(text), &root); err != nil {
		t.Fatalf("%v in\n%s", err, text)
	}
	var fields []string
	var visit func(path string, value any)
	visit = func(path string, value any) {
		fields = append(fields, fmt.Sprintf("%s %T", path, value))
		if strings.HasSuffix(path, ".metadata") {
			return
		}
		switch value := value.(type) {
		case map[string]any:
			for name, field := range value {
				visit(path+"."+name, field)
			}
		case []any:
			for _, item := range value {
				visit(path+"[]", item)
			}
		}
	}
	visit("", root)
	slices.Sort(fields)
	return fields
}
