package example

import (
	"encoding/json/jsontext"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"strings"
	"testing"
)

// The recording test sends a step's fields to a node. This test shows that the printed command sends the same.
func TestEachCommandSendsTheRequestOfItsStep(t *testing.T) {
	if _, err := exec.LookPath("curl"); err != nil {
		t.Skip("needs curl")
	}
	steps, err := Read(os.DirFS("../../../.."))
	if err != nil {
		t.Fatal(err)
	}
	type request struct {
		*http.Request
		body jsontext.Value
	}
	received := make(chan request, len(steps))
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		received <- request{r, body}
	}))
	defer server.Close()

	valueOf := func(variable string) string { return "value-of-" + variable }
	toServer := strings.NewReplacer(ControlPlaneURL, server.URL+"/control", DataPlaneURL, server.URL+"/data")
	script := []string{RootToken + "=" + valueOf(RootToken)}
	for _, step := range steps {
		script = append(script, toServer.Replace(step.Curl()))
		for _, saved := range step.Saves {
			script = append(script, saved.Variable+"="+valueOf(saved.Variable))
		}
	}
	shell := exec.CommandContext(t.Context(), "sh", "-euc", strings.Join(script, "\n"))
	shell.Env = []string{"PATH=" + os.Getenv("PATH"), "CURL_HOME=" + t.TempDir()}
	if output, err := shell.CombinedOutput(); err != nil || len(received) != len(steps) {
		t.Fatalf("the commands sent %d of %d requests: %v\n%s", len(received), len(steps), err, output)
	}

	for _, step := range steps {
		got := <-received
		expect := func(what, got, want string) {
			if want = os.Expand(want, valueOf); got != want {
				t.Errorf("%s: the %s is %q, want %q", step.Title, what, got, want)
			}
		}
		plane := "/control"
		if step.IsDataPlane {
			plane = "/data"
		}
		expect("request", got.Method+" "+got.RequestURI, step.Method()+" "+plane+step.Target())
		expect("body", compact(got.body), compact(step.Body))
		if step.Token != "" {
			expect("token", got.Header.Get("Authorization"), "Bearer $"+step.Token)
		}
		for _, header := range step.Headers {
			name, value, _ := strings.Cut(header, ": ")
			expect("header "+name, got.Header.Get(name), value)
		}
	}
}

// compact removes the spaces from JSON, and leaves any other text as it is.
func compact(body jsontext.Value) string {
	body = body.Clone()
	_ = body.Compact()
	return string(body)
}

func TestFormatBreaksOnlyWhatIsLong(t *testing.T) {
	long := strings.Repeat("x", maxLineBytes)
	got := Format(jsontext.Value(`{"z":{"b":[1,2],"a":{}},"list":["` + long + `",9007199254740993],"a":"<é>"}`))
	want := `{
  "z": {"b": [1, 2], "a": {}},
  "list": [
    "` + long + `",
    9007199254740993
  ],
  "a": "<é>"
}`
	if got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}
