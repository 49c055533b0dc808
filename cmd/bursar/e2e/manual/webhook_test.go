package manual

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"regexp"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
)

// closeAPeriod gives a customer a new billing day. Its plan permits no overage, so the period closes without a wait.
const closeAPeriod = "```console" + `
$ bursar metric set credits --unit credit --decimals 2 --per-usd 100
$ bursar policy set acme pro --allowance credits=2000/month --roll-over 1000 --price 25 --overage-price 0.02
$ bursar default set acme no-plan --type customer --budget credits=0/never
$ bursar channel set acme backend --webhook %s --events credit.period_closed
$ bursar entity set acme initech customer --name Initech
$ bursar entity plan acme initech pro --anchor 2020-01-17T09:00:00Z
$ bursar entity plan acme initech pro --anchor 2020-01-18T09:00:00Z
` + "```\n"

// The test tries the webhook on a laptop, in the way that Sell credits describes.
func TestTheGuidesWebhookHasTheFieldsOfARealOne(t *testing.T) {
	t.Parallel()
	e2e.NotShort(t)
	shown := regexp.MustCompile("(?ms)^```json\n(.*?)^```$").FindStringSubmatch(read(t, "sell-credits.md"))
	if shown == nil {
		t.Fatal("sell-credits.md shows no webhook")
	}
	bodies := make(chan []byte, 1)
	receiver := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, request *http.Request) {
		body, err := io.ReadAll(request.Body)
		if err != nil {
			w.WriteHeader(http.StatusBadRequest)
			return
		}
		select {
		case bodies <- body:
		default: // a repeated delivery
		}
	}))
	t.Cleanup(receiver.Close)

	r := newReader(t)
	if err := r.run(step{Command: "export BURSAR_OUTBOUND_ALLOW=127.0.0.1/32"}); err != nil {
		t.Fatal(err)
	}
	r.install()
	r.follow("the test's own steps", fmt.Sprintf(closeAPeriod, receiver.URL))

	select {
	case body := <-bodies:
		if diff := cmp.Diff(fieldTypes(t, body), fieldTypes(t, []byte(shown[1]))); diff != "" {
			t.Errorf("the webhook's fields differ (-sent +shown):\n%s", diff)
		}
	case <-time.After(e2e.CommandWithin):
		t.Fatal("no webhook has arrived")
	}
}

// fieldTypes returns the type of each field of a JSON object, by paths such as ".data.details.id".
func fieldTypes(t *testing.T, text []byte) map[string]string {
	t.Helper()
	var root map[string]any
	if err := json.Unmarshal(text, &root); err != nil {
		t.Fatalf("%v in %s", err, text)
	}
	types := map[string]string{}
	var add func(path string, object map[string]any)
	add = func(path string, object map[string]any) {
		for name, value := range object {
			types[path+"."+name] = fmt.Sprintf("%T", value)
			if inner, isObject := value.(map[string]any); isObject {
				add(path+"."+name, inner)
			}
		}
	}
	add("", root)
	return types
}
