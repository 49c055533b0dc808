package main

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"

	"golang.org/x/tools/go/packages"
)

// change replaces a text in a small API. want is a part of the break that it causes; empty: it causes none.
type change struct{ from, to, want string }

// plant makes each change to text, and checks what compare finds between before and after.
func plant(t *testing.T, text string, compare func(before, after string) []breakage, changes []change) {
	t.Helper()
	if found := compare(text, text); len(found) > 0 {
		t.Fatalf("without a change: %q", found)
	}
	for _, c := range changes {
		if !strings.Contains(text, c.from) {
			t.Fatalf("there is no %q to change", c.from)
		}
		found := compare(text, strings.ReplaceAll(text, c.from, c.to))
		if (found == nil) != (c.want == "") || !strings.Contains(fmt.Sprint(found), c.want) {
			t.Errorf("%q changed to %q: found %q, want %q", c.from, c.to, found, c.want)
		}
	}
}

// bySurface compares by way of the recorded text, as the guard does.
func bySurface(describe func(s surface, text string)) func(before, after string) []breakage {
	return func(before, after string) []breakage {
		was, recorded, now := surface{}, surface{}, surface{}
		describe(was, before)
		recorded.read(was.String())
		describe(now, after)
		return recorded.breaks(now)
	}
}

// clientOf returns a source whose package client is text. What it imports is left unresolved.
func clientOf(t *testing.T, text string) source {
	t.Helper()
	set := token.NewFileSet()
	file, err := parser.ParseFile(set, "client.go", "package client\n"+text, 0)
	if err != nil {
		t.Fatal(err)
	}
	p := &packages.Package{PkgPath: module + "/client", Syntax: []*ast.File{file}, TypesInfo: &types.Info{Types: map[ast.Expr]types.TypeAndValue{}}}
	p.Types, _ = (&types.Config{Error: func(error) {}}).Check(p.PkgPath, set, p.Syntax, p.TypesInfo)
	return source{p}
}

func TestBreaksOfTheGoAPIAreFound(t *testing.T) {
	const api = `
const Limit, Share = 10, 0.25
type Event struct { ID string; Amount int64; private int }
type Client struct { base; buffer []byte }
type base struct{}
func (base) Close() {}
func (*Client) Check(e Event, options ...any) error { return nil }
type Sink interface{ Send(Event) }
type List[T any] struct{ Items []T }
func First[T any](l List[T]) T { return l.Items[0] }`
	plant(t, api, bySurface(func(s surface, text string) { clientOf(t, text).describe(s) }), []change{
		{"Amount int64", "Amount int64; Note string", ""},
		{"private int", "other string", ""},
		{"e Event,", "event Event,", ""},
		{"Amount int64;", "", "Event.Amount: removed"},
		{"Amount int64", "Amount int32", "Event.Amount: lost int64"},
		{"e Event,", "e *Event,", "Client.Check: lost"},
		{"...any", "[]any", "Client.Check: lost"},
		{"Close", "Stop", "Client.Close: removed"},
		{"Send(Event)", "Send(Event); Flush()", "Sink: now requires Flush"},
		{"First", "Head", "First: removed"},
		{"Limit,", "Most,", "Limit: removed"},
	})
}

func TestOnlyTheGoNamesThatTheManualShowsAreRecorded(t *testing.T) {
	s := surface{}
	clientOf(t, `
type Client struct{}
type Decision struct{ Allowed, Hidden bool }
type Internal struct{ Allowed bool }
const Block, Other = 1, 2
func New() *Client
func (*Client) Check() Decision
func (*Client) Ask() Internal`).describe(s)
	m := manual{words: map[string]bool{}, qualified: map[string]bool{}}
	m.add("c := client.New(); Other(c.Check().Allowed)", false)
	m.add("It waits (Block).", true)
	m.keepShown(s)
	want := "[go client.Block go client.Client go client.Client.Check go client.Decision go client.Decision.Allowed go client.New]"
	if got := fmt.Sprint(slices.Sorted(maps.Keys(s))); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestABreakPassesOnlyWithItsNameInTheChangelog(t *testing.T) {
	for b, name := range map[breakage]string{
		{"go client.ClusterNode.Session", ""}:           "client.ClusterNode.Session",
		{"go gateway.NewWatcher", "func()()"}:           "gateway.NewWatcher",
		{"command bursar bench compare", ""}:            "bench compare",
		{"flag bursar gateway --stop-timeout", ""}:      "gateway --stop-timeout",
		{"flag bursar usage --every", "$BURSAR_EVERY"}:  "BURSAR_EVERY",
		{"flag bursar usage --every", "=hour"}:          "usage --every=hour",
		{"metric bursar_node_session", ""}:              "bursar_node_session",
		{"variable AWS_REGION", ""}:                     "AWS_REGION",
		{"route PUT /v1/keys", ""}:                      "PUT /v1/keys",
		{"route PUT /v1/keys", "200.json=Key"}:          "PUT /v1/keys",
		{"route PUT /v1/keys", "query.dry_run=boolean"}: "dry_run",
		{"request NewKey", "requires=mode"}:             "mode",
		{"response LedgerVerification", "chain_from!"}:  "chain_from",
		{"command-json .", "unchained=uint64"}:          "unchained",
		{"setting .accounts[].defaults[]", ""}:          "defaults",
		{"http check", "Bursar-Index"}:                  "Bursar-Index",
		{"admin ledger-csv", "02=usd"}:                  "usd",
	} {
		found := []breakage{b}
		if b.name() != name || len(unannounced(found, "`"+name+"` is gone.")) != 0 {
			t.Errorf("%s: its name is %q, want %q", b, b.name(), name)
		}
		if len(unannounced(found, name+", `"+name+"s`, `gateway`, `usage` and `client.ClusterNode`")) != 1 {
			t.Errorf("%s passes without its name in backticks", b)
		}
	}
	found := []breakage{
		{thing: "command bursar bench compare"}, {thing: "flag bursar bench compare --each"}, {thing: "flag bursar bench --each"},
		{thing: "go gateway.Sink"}, {thing: "go gateway.Sink.Sample"}, {thing: "go gateway.Sinks"},
	}
	left := fmt.Sprint(unannounced(found, "`bursar bench compare`, `gateway.Sink`"))
	if want := "[flag bursar bench --each: removed go gateway.Sinks: removed]"; left != want {
		t.Errorf("after the wholes are named: %s, want %s", left, want)
	}
}

func TestBreaksOfTagsSettingsAndMetricsAreFound(t *testing.T) {
	api := strings.ReplaceAll(`
type Event struct { ID string 'json:"id" parquet:"event_id"'; Amount int64 'json:"amount"' }
type file struct { Providers []entry 'yaml:"providers"' }
type entry struct { URL string 'yaml:"base_url"' }
var leader = prometheus.NewDesc("bursar_leader", "Who leads.", []string{"node"}, nil)
func counter(name, help string, labels ...string) any { return prometheus.NewDesc("bursar_"+name, help, labels, nil) }
var checks = counter("checks_total", "All checks.", "code")
var memory = os.Getenv("GOMEMLIMIT")
var token = os.Getenv("BURSAR_TOKEN")`, "'", "`")
	plant(t, api, bySurface(func(s surface, text string) { clientOf(t, text).describe(s) }), []change{
		{"entry", "provider", ""},
		{"Who leads.", "The leader.", ""},
		{`json:"id"`, `json:"event"`, "json client.Event: lost id=string"},
		{"Amount int64", "Amount string", "lost amount=int64"},
		{"event_id", "event", "parquet client.Event: lost event_id"},
		{"base_url", "url", "setting .providers[]: lost base_url"},
		{"bursar_leader", "bursar_chief", "metric bursar_leader: removed"},
		{`"node"`, `"name"`, "lost label=node"},
		{"checks_total", "decisions_total", "metric bursar_checks_total: removed"},
		{`, "code"`, "", "lost label=code"},
		{"BURSAR_TOKEN", "BURSAR_SECRET", "variable BURSAR_TOKEN: removed"},
		{`os.Getenv("GOMEMLIMIT")`, "debug.SetMemoryLimit(-1)", ""},
		{`os.Getenv("GOMEMLIMIT")`, "debug.SetMemoryLimit(1 << 30)", "variable GOMEMLIMIT: removed"},
	})
}

func TestBreaksOfTheOpenAPIDocumentAreFound(t *testing.T) {
	const document = `{"paths": {"/v1/keys": {"put": {
		"parameters": [{"in": "query", "name": "dry_run", "schema": {"type": "boolean"}}],
		"requestBody": {"content": {"application/json": {"schema": {"$ref": "#/components/schemas/NewKey"}}}},
		"responses": {"200": {"content": {"application/json": {"schema": {"$ref": "#/components/schemas/Key"}}}}}}}},
	"components": {"schemas": {
		"NewKey": {"required": ["name"], "properties": {"name": {"type": "string"}, "mode": {"enum": ["hard", "soft"]}}},
		"Key": {"required": ["used"], "properties": {"used": {"type": "integer"}, "tags": {"items": {"type": "number"}}}}}}}`
	plant(t, document, bySurface(func(s surface, text string) {
		if err := describeOpenAPI(s, []byte(text)); err != nil {
			t.Fatal(err)
		}
	}), []change{
		{`["name"]`, `[]`, ""},
		{`"soft"`, `"soft", "off"`, ""},
		{`"string"`, `["string", "null"]`, ""},
		{`["used"]`, `["used", "tags"]`, ""},
		{`"put"`, `"post"`, "route PUT /v1/keys: removed"},
		{`"200"`, `"201"`, "lost 200"},
		{"dry_run", "preview", "lost query.dry_run"},
		{`"in": "query"`, `"required": true, "in": "query"`, "now requires dry_run"},
		{`["name"]`, `["name", "mode"]`, "request NewKey: now requires mode"},
		{`, "soft"`, "", `lost mode="soft"`},
		{`"used"`, `"spent"`, "response Key: lost used=integer"},
		{`"integer"`, `["integer", "null"]`, "lost used=integer"},
		{`["used"]`, `[]`, "lost used!"},
		{`"number"`, `"string"`, "lost tags[]=number"},
	})
}

func TestBreaksOfResponsesAreFound(t *testing.T) {
	as := func(media string) func(before, after string) []breakage {
		return bySurface(func(s surface, text string) {
			header, body, _ := strings.Cut(text, "\n")
			m := &message{header: http.Header{"Content-Type": {media}, header: {"1"}}, body: []byte(body)}
			m.describe(s, "http check", func(_, _ string) {})
		})
	}
	plant(t, "Bursar-Index\n"+`{"allowed":true,"chain":[{"used":1}]}`, as("application/json"), []change{
		{"true", `false,"note":""`, ""},
		{"allowed", "ok", "lost .allowed=boolean"},
		{":1", `:"1"`, "lost .chain[].used=number"},
		{"Bursar-Index", "Bursar-Position", "lost Bursar-Index"},
	})
	plant(t, "Bursar-Index\nseq,usd\n1,2\n", as("text/csv"), []change{
		{"usd", "usd,note", ""},
		{"usd", "cost", "lost 02=usd"},
		{"seq,", "seq,note,", "lost 02=usd"},
	})
}

func TestBreaksOfTheCommandLineAreFound(t *testing.T) {
	const commands = "command bursar usage: requires=#1\nflag bursar usage --every: $BURSAR_EVERY -e =day =hour value\n"
	plant(t, commands, bySurface(surface.read), []change{
		{" requires=#1", "", ""},
		{"usage", "spend", "command bursar usage: removed"},
		{"--every", "--bucket", "flag bursar usage --every: removed"},
		{"$BURSAR_EVERY", "", "lost $BURSAR_EVERY"},
		{"=hour", "", "lost =hour"},
		{"#1", "#1 requires=--every", "now requires --every"},
	})
}
