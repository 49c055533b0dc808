package routetest

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"strings"
	"sync"
	"testing"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
)

// putCall is a PUT, as every client can make it.
type putCall struct {
	Endpoint   string          `json:"endpoint"`
	Token      string          `json:"token"`
	Operation  string          `json:"operation"`
	IDs        []string        `json:"ids"`
	Body       json.RawMessage `json:"body"`
	CreateOnly bool            `json:"create_only"`

	path string
}

// putOutcome has one of its fields.
type putOutcome struct {
	Body    json.RawMessage `json:"body"`
	Exists  bool            `json:"exists"`
	Refusal string          `json:"refusal"`
}

// putter makes a PUT in one way. It is safe for concurrent use.
type putter func(t *testing.T, p plane, call putCall) putOutcome

// eachPutter runs a test with plain HTTP and with each client. It skips a client whose tools are missing.
func eachPutter(t *testing.T, test func(t *testing.T, put putter)) {
	for name, start := range map[string]func(*testing.T) putter{
		"http":       func(*testing.T) putter { return putByHTTP },
		"go":         func(*testing.T) putter { return putByGo },
		"python":     startPython,
		"typescript": startTypeScript,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, start(t))
		})
	}
}

// call returns the PUT of a body at a path below /v1.
func (p plane) call(t *testing.T, path, body string) putCall {
	call := putCall{Endpoint: p.Server.URL, Token: p.Root, Body: json.RawMessage(body), IDs: []string{}, path: "/v1/" + path}
	given := strings.Split(call.path, "/")
	for route, op := range putOperations(t) {
		declared := strings.Split(route, "/")
		ids, fits := []string{}, len(declared) == len(given)
		for i := 0; fits && i < len(given); i++ {
			if strings.HasPrefix(declared[i], "{") {
				ids = append(ids, given[i])
			} else {
				fits = declared[i] == given[i]
			}
		}
		if fits {
			call.Operation = op
			call.IDs = ids
		}
	}
	return call
}

var knownPuts struct {
	sync.Once
	byPath map[string]string
}

// putOperations returns the id of each PUT, by its path.
func putOperations(t *testing.T) map[string]string {
	knownPuts.Do(func() {
		knownPuts.byPath = map[string]string{}
		for route, item := range admintest.FetchDocument(t)["paths"].(object) {
			if op, ok := item.(object)["put"].(object); ok {
				knownPuts.byPath[route] = op["operationId"].(string)
			}
		}
	})
	return knownPuts.byPath
}

func putByHTTP(_ *testing.T, p plane, call putCall) putOutcome {
	header := map[string]string{}
	if call.CreateOnly {
		header[api.HeaderIfNoneMatch] = "*"
	}
	switch r := p.CallWith(call.Token, "PUT", call.path, string(call.Body), header); r.Status {
	case http.StatusOK:
		return putOutcome{Body: r.Body}
	case http.StatusPreconditionFailed:
		return putOutcome{Exists: true}
	default:
		return putOutcome{Refusal: string(r.Body)}
	}
}

// goMethods has the methods that are not named after their operation.
var goMethods = map[string]string{
	"put-guarantee": "SetGuarantee", "put-retention": "SetRetention", "put-policy-bindings": "BindPolicy",
	"put-mcp-server": "PutMCPServer", "put-account-mcp-server": "PutMCPServer",
}

func goMethod(admin *client.Admin, operation string) reflect.Value {
	name := cmp.Or(goMethods[operation], strings.ReplaceAll(strings.Replace(operation, "-account-", "-", 1), "-", ""))
	for i := range reflect.TypeOf(admin).NumMethod() {
		if strings.EqualFold(reflect.TypeOf(admin).Method(i).Name, name) {
			return reflect.ValueOf(admin).Method(i)
		}
	}
	panic("the Go client has no method for " + operation)
}

// putByGo fills the method's typed argument from the body. A body with an empty value goes through ClearOmitted.
func putByGo(t *testing.T, _ plane, call putCall) putOutcome {
	admin, err := client.NewAdmin([]string{call.Endpoint}, call.Token, client.WithHTTPClient(http.DefaultClient))
	if err != nil {
		t.Fatal(err)
	}
	if call.CreateOnly {
		admin = admin.CreateOnly()
	}
	if bytes.Contains(call.Body, []byte(":null")) || bytes.Contains(call.Body, []byte(":{}")) {
		admin = admin.ClearOmitted()
	}
	method := goMethod(admin, call.Operation)
	value := reflect.New(method.Type().In(method.Type().NumIn() - 1))
	body, soleField := call.Body, ""
	if value.Elem().Kind() != reflect.Struct {
		body = json.RawMessage("null")
		for name, field := range admintest.Decoded[map[string]json.RawMessage](t, call.Body) {
			soleField, body = name, field
		}
	}
	if err := json.Unmarshal(body, value.Interface()); err != nil {
		return putOutcome{Refusal: err.Error()}
	}
	ids := call.IDs
	hasID := value.Elem().Kind() == reflect.Struct && value.Elem().FieldByName("ID").IsValid()
	if hasID {
		value.Elem().FieldByName("ID").SetString(ids[len(ids)-1])
		ids = ids[:len(ids)-1]
	}
	args := []reflect.Value{reflect.ValueOf(t.Context())}
	if len(ids) < method.Type().NumIn()-2 { // the account of what is the cluster's
		args = append(args, reflect.ValueOf(""))
	}
	for _, id := range ids {
		args = append(args, reflect.ValueOf(id))
	}
	results := method.Call(append(args, value.Elem()))
	stored := results[0].Interface()
	switch err, _ := results[1].Interface().(error); {
	case errors.Is(err, client.ErrAlreadyExists):
		return putOutcome{Exists: true}
	case err != nil:
		return putOutcome{Refusal: err.Error()}
	case results[0].Kind() == reflect.Slice:
		stored = object{soleField: stored}
	}
	return putOutcome{Body: admintest.MustJSON(t, stored)}
}

const clientsFolder = "../../../client/"

func startPython(t *testing.T) putter {
	python := os.Getenv("BURSAR_CLIENT_PYTHON")
	if python == "" {
		lacksTool(t, "BURSAR_CLIENT_PYTHON does not name a Python with httpx")
	}
	return startProgram(t, []string{"PYTHONPATH=" + clientsFolder + "python/src", "PYTHONDONTWRITEBYTECODE=1"}, python, "testdata/put.py")
}

func startTypeScript(t *testing.T) putter {
	const tsc = clientsFolder + "typescript/node_modules/typescript/bin/tsc"
	node, err := exec.LookPath("node")
	if _, missing := os.Stat(tsc); err != nil || missing != nil {
		lacksTool(t, "Node is missing, or `npm ci` has not run in client/typescript")
	}
	out := t.TempDir()
	if text, err := exec.Command(node, tsc, "-p", clientsFolder+"typescript", "--noCheck", "--outDir", out).CombinedOutput(); err != nil {
		t.Fatalf("tsc: %v\n%s", err, text)
	}
	if err := os.WriteFile(filepath.Join(out, "package.json"), []byte(`{"type":"module"}`), 0o644); err != nil {
		t.Fatal(err)
	}
	return startProgram(t, nil, node, "testdata/put.mjs", filepath.Join(out, "index.js"))
}

// lacksTool skips a test, but not in CI, where that would pass for a green one.
func lacksTool(t *testing.T, why string) {
	if os.Getenv("BURSAR_REQUIRE_TOOLS") != "" {
		t.Fatal(why)
	}
	t.Skip(why)
}

// startProgram starts a program that answers each call with its outcome. It gets none of the test's environment, so no
// proxy setting leads it away from loopback.
func startProgram(t *testing.T, env []string, program string, args ...string) putter {
	cmd := exec.Command(program, args...)
	cmd.Env = append(env, "PATH="+os.Getenv("PATH"))
	cmd.Stderr = os.Stderr
	stdin, errIn := cmd.StdinPipe()
	stdout, errOut := cmd.StdoutPipe()
	if err := errors.Join(errIn, errOut, cmd.Start()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := errors.Join(stdin.Close(), cmd.Wait()); err != nil {
			t.Error(err)
		}
	})
	var turn sync.Mutex
	calls, outcomes := json.NewEncoder(stdin), json.NewDecoder(stdout)
	return func(t *testing.T, _ plane, call putCall) (outcome putOutcome) {
		turn.Lock()
		defer turn.Unlock()
		if err := errors.Join(calls.Encode(call), outcomes.Decode(&outcome)); err != nil {
			t.Fatal(err)
		}
		return outcome
	}
}
