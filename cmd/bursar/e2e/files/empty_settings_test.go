package files

import (
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net/http"
	"net/http/httptest"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/admin/change"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
	"github.com/bursar-dev/bursar/enforcer/gateway"
	"github.com/bursar-dev/bursar/internal/test/suite"
)

// Each setting of a provider and a sink is given as its type's zero, as null, and not at all, in each way of writing one.
// The console's forms send the API's bodies; providers.spec.ts gives a sink its zeros there.
//
// Two differences stay, and neither is silent: a flag cannot be null, and the API refuses "" for an enum.
// Besides, a file has no earlier form of a provider, so it takes a missing gpt_api for converse; the API takes it for openai.

var ways = []string{"api", "apply", "cli", "file"}

// emptySetting is one such value.
type emptySetting struct {
	field, form string
	value       any
}

func emptySettings(of any) (all []emptySetting) {
	for _, f := range reflect.VisibleFields(reflect.TypeOf(of)) {
		if f.Tag.Get("readOnly") != "" {
			continue
		}
		kind := f.Type
		if kind.Kind() == reflect.Pointer {
			kind = kind.Elem()
		}
		zeros := map[reflect.Kind]any{reflect.Slice: []any{}, reflect.Map: change.Object{}, reflect.String: "", reflect.Bool: false}
		zero, known := zeros[kind.Kind()]
		if !known {
			zero = 0
		}
		field, _, _ := strings.Cut(f.Tag.Get("json"), ",")
		all = append(all, emptySetting{field, "zero", zero}, emptySetting{field, "null", nil}, emptySetting{field, "absent", nil})
	}
	return all
}

func (s emptySetting) in(usual change.Object) change.Object {
	usual[s.field] = s.value
	if s.form == "absent" {
		delete(usual, s.field)
	}
	return usual
}

// waysRig has an account for each way, and a server that is their provider and their sinks.
type waysRig struct {
	site
	gateway, server string
	keys            map[string]string
	cluster         *client.Client

	mu  sync.Mutex
	got map[string][]string // the requests' descriptions, by the first two segments of their paths
}

func newWaysRig(t *testing.T) *waysRig {
	e2e.NotShort(t)
	r := &waysRig{gateway: e2e.Loopback(e2e.FreePorts(t, 1)), keys: map[string]string{}, got: map[string][]string{}}
	key := saved(t, strings.Repeat("k", 32))
	r.Cluster = e2e.StartCluster(t, 1, func(n *e2e.Node) {
		n.ExtraArgs = append(n.ExtraArgs, "--master-key-file", key, "--outbound-allow", "127.0.0.0/8", "--gateway-addr", r.gateway)
	})
	server := httptest.NewServer(r)
	t.Cleanup(server.Close)
	r.server = server.URL
	r.must(`PUT /v1/prices/overrides/m {"input_cost_per_token":0.001,"output_cost_per_token":0.002}`)
	for _, r.account = range ways {
		r.keys[r.account] = change.Text(r.must(`PUT / {"name":"A"}`, `POST /keys {"name":"k","entity":"`+r.account+`"}`)["secret"])
	}
	cluster, err := client.New(client.Options{Endpoints: []string{"http://" + r.Nodes[0].HTTP}, Token: r.Token})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { cluster.Close() })
	r.cluster = cluster
	return r
}

func (r *waysRig) ServeHTTP(w http.ResponseWriter, q *http.Request) {
	body, _ := io.ReadAll(q.Body)
	parts := append(strings.SplitN(q.URL.Path[1:], "/", 3), "")
	r.mu.Lock()
	defer r.mu.Unlock()
	at := parts[0] + "/" + parts[1]
	hasText := strings.Contains(string(body), "Hello")
	r.got[at] = append(r.got[at], fmt.Sprint(parts[2], q.Header["Authorization"], q.Header["X-Own"], hasText))
	w.Header().Set("Content-Type", "application/json")
	fmt.Fprint(w, `{"model":"m","choices":[{"message":{"content":"Hi"},"finish_reason":"stop"}],"usage":{"prompt_tokens":5,"completion_tokens":1}}`)
}

func (r *waysRig) received(at string) []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.got[at])
}

// write stores a provider or a sink in a way other than the file, and reports whether it was taken.
func (r *waysRig) write(way, kind, id string, settings change.Object) bool {
	r.account = way
	switch way {
	case "api":
		_, err := r.try(fmt.Sprintf("PUT /%ss/%s %s", kind, id, change.Encode(settings)))
		return err == nil
	case "apply":
		settings["id"] = id
		file := change.Object{"accounts": []any{change.Object{"id": way, kind + "s": []any{settings}}}}
		_, _, status := r.run("apply", "-f", saved(r.T, string(change.Encode(file))))
		return status == 0
	}
	args := map[string][]string{"provider": {"provider", "set", id, "--account", way}, "sink": {"sink", "set", way, id}}[kind]
	for field, value := range settings {
		args = append(args, r.flags(field, value)...)
	}
	_, _, status := r.run(args...)
	return status == 0
}

func (r *waysRig) flags(field string, value any) (flags []string) {
	name := "--" + strings.ReplaceAll(field, "_", "-")
	switch v := value.(type) {
	case change.Object:
		name = strings.NewReplacer("aliases", "alias", "quirks", "quirk", "headers", "header").Replace(name)
		for key, entry := range v {
			flags = append(flags, fmt.Sprint(name, "=", key, "=", entry))
		}
		return flags
	case []any:
		for _, element := range v {
			flags = append(flags, fmt.Sprint(name, "=", element))
		}
		return flags
	}
	switch {
	case field == "privacy":
		return []string{fmt.Sprint("--content=", value == false)}
	case field == "credential" && value == "":
		return nil // an empty file is refused, because it is more likely a mistake
	case field == "credential":
		return []string{"--credential-file", saved(r.T, value.(string))}
	}
	return []string{fmt.Sprint(name, "=", value)}
}

// fromFile starts a gateway on a providers file. It returns "" if the file is refused.
func (r *waysRig) fromFile(t *testing.T, provider change.Object, sinks ...any) (address string) {
	log := slog.New(slog.DiscardHandler)
	provider["id"] = "p"
	text, _ := json.Marshal(change.Object{"providers": []any{provider}, "sinks": sinks})
	file, err := gateway.OpenFile(saved(t, string(text)), log)
	if err != nil {
		return ""
	}
	g, err := gateway.New(gateway.Options{Client: r.cluster, Dir: t.TempDir(), Providers: file, Sinks: file, Transport: &http.Transport{}, Logger: log})
	if err != nil {
		t.Fatal(err)
	}
	server := httptest.NewServer(g)
	t.Cleanup(func() {
		server.Close()
		file.Close()
		g.Close(r.T.Context())
	})
	return server.Listener.Addr().String()
}

func (r *waysRig) call(address, way, path, model string) string {
	body := fmt.Sprintf(`{"model":%q,"max_tokens":5,"messages":[{"role":"user","content":"Hello"}]}`, model)
	q, _ := http.NewRequest(http.MethodPost, "http://"+address+path, strings.NewReader(body))
	q.Header.Set("Authorization", "Bearer "+r.keys[way])
	resp, err := e2e.Send(r.HTTP, q)
	if err != nil {
		r.T.Fatal(err)
	}
	defer resp.Body.Close()
	return fmt.Sprint(resp.StatusCode, " $", r.cost(way, resp), "; ")
}

// cost returns what a call has cost, or "" if it has no price. A busy gateway leaves the header out.
func (r *waysRig) cost(account string, resp *http.Response) string {
	cost, event := resp.Header.Get(client.HeaderCost), resp.Header.Get(client.HeaderEvent)
	if cost != "" || event == "" || resp.StatusCode != http.StatusOK {
		return cost
	}
	e2e.Eventually(r.T, e2e.ReadyWithin, func() error {
		var lines client.List[client.LedgerLine]
		err := r.Get(0, "/v1/accounts/"+account+"/ledger?limit=20", &lines)
		i := slices.IndexFunc(lines.Items, func(l client.LedgerLine) bool { return l.EventID == event })
		if i < 0 {
			return fmt.Errorf("the ledger lacks the event %s: %v", event, err)
		}
		if line := lines.Items[i]; !line.Unpriced {
			cost = client.Dollars(line.Usage["usd"])
		}
		return nil
	})
	return cost
}

func (r *waysRig) provider(way, at string) change.Object {
	return change.Object{
		"kind": "openai", "base_url": r.server + "/" + way + "/" + at, "credential": "sk-own", "models": []any{"m"},
		"aliases": change.Object{"short": "m"}, "translate": true, "apis": []any{"chat"}, "headers": change.Object{"X-Own": "1"}, "price_factor": "0.5",
	}
}

func wantTheSame(t *testing.T, s emptySetting, byWay map[string]string) {
	t.Helper()
	if len(slices.Compact(slices.Sorted(maps.Values(byWay)))) != 1 {
		t.Errorf("%s, %s: %q", s.field, s.form, byWay)
	}
}

func TestAnEmptySettingOfAProviderMeansTheSameInEachWay(t *testing.T) {
	t.Parallel()
	r := newWaysRig(t)
	for i, s := range emptySettings(client.Provider{}) {
		if i%suite.Size(11, 1) != 0 {
			continue
		}
		byWay, at := map[string]string{}, fmt.Sprint(i)
		for _, way := range ways {
			if way == "cli" && s.form == "null" {
				continue
			}
			settings, address := s.in(r.provider(way, at)), r.gateway
			if way == "file" {
				address = r.fromFile(t, settings)
			} else if !r.write(way, "provider", "p", settings) {
				address = ""
			}
			if address == "" {
				byWay[way] = "refused"
				continue
			}
			for _, model := range []string{"m", "short", "other"} {
				byWay[way] += r.call(address, way, "/v1/chat/completions", model)
			}
			byWay[way] += r.call(address, way, "/v1/messages", "m") + fmt.Sprint(r.received(way+"/"+at))
			if way != "file" {
				r.must("DELETE /providers/p")
			}
		}
		isEnum := s.field == "on_hangup" || s.field == "gpt_api"
		if isEnum && s.form == "zero" && byWay["api"] == "refused" {
			delete(byWay, "api")
		}
		wantTheSame(t, s, byWay)
		if s.field == "weight" && !strings.HasPrefix(byWay["api"], "200 $0.0035; 200") {
			t.Errorf("an ordinary provider gives %s", byWay["api"])
		}
	}
}

func TestAnEmptySettingOfASinkMeansTheSameInEachWay(t *testing.T) {
	t.Parallel()
	r := newWaysRig(t)
	all := emptySettings(client.Sink{})
	refused, addresses := map[string]bool{}, map[string]string{}
	for _, way := range ways {
		var inFile []any
		for i, s := range all {
			at := fmt.Sprint(way, "/", i)
			settings := s.in(change.Object{"type": "http", "url": r.server + "/" + at, "headers": change.Object{"X-Own": "1"}, "privacy": false})
			if way != "file" {
				refused[at] = !r.write(way, "sink", fmt.Sprint("s", i), settings)
				continue
			}
			settings["id"] = fmt.Sprint("s", i)
			if refused[at] = r.fromFile(t, r.provider(way, "p"), settings) == ""; !refused[at] {
				inFile = append(inFile, settings)
			}
		}
		addresses[way] = r.gateway
		if way == "file" {
			addresses[way] = r.fromFile(t, r.provider(way, "p"), inFile...)
		} else if !r.write(way, "provider", "p", r.provider(way, "p")) {
			t.Fatal(way, "takes no provider")
		}
	}
	for round := 1; round <= 2; round++ { // once the second call's record has come, so have all of the first's
		for _, way := range ways {
			r.call(addresses[way], way, "/v1/chat/completions", "m")
		}
		for _, way := range ways {
			e2e.Eventually(t, 20*time.Second, func() error {
				if got := len(r.received(fmt.Sprint(way, "/", len(all)-1))); got < round {
					return fmt.Errorf("%s: %d of %d records have come", way, got, round)
				}
				return nil
			})
		}
	}
	for i, s := range all {
		byWay := map[string]string{}
		for _, way := range ways {
			at := fmt.Sprint(way, "/", i)
			if way != "cli" || s.form != "null" {
				byWay[way] = fmt.Sprint("refused: ", refused[at], slices.Compact(r.received(at)))
			}
		}
		isEnum := s.field == "encoding"
		if isEnum && s.form == "zero" && refused[fmt.Sprint("api/", i)] {
			delete(byWay, "api")
		}
		wantTheSame(t, s, byWay)
		if s.field == "sample" && s.form == "zero" && byWay["file"] != "refused: false []" {
			t.Errorf("a sample of zero gives %s", byWay["file"])
		}
	}
}
