package producttest

import (
	"encoding/json"
	"encoding/json/jsontext"
	"flag"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/tools/reference/example"
)

var recordExamples = flag.Bool("record-examples", false, "write the responses that the API reference shows")

// The story is played in virtual time, so its dates are the same on every day.
var storyBegins = time.Date(2027, 1, 12, 9, 0, 0, 0, time.UTC)

// storyStepGap is the time from one request to the next. Events settle meanwhile.
const storyStepGap = 5 * time.Second

func TestTheExamplesOfTheReferenceAreReal(t *testing.T) {
	const repository = "../../.."
	recorded, err := example.Read(os.DirFS(repository))
	if err != nil {
		t.Fatal(err)
	}
	var played []example.Step
	synctest.Test(t, func(t *testing.T) {
		story := &story{
			install:   newInstall(t, storyBegins.Add(-time.Minute), schema.LatestVersion),
			variables: map[string]string{example.RootToken: rootToken},
			standIns:  map[string]string{},
			counts:    map[string]int{},
		}
		for i, step := range recorded {
			time.Sleep(time.Until(storyBegins.Add(time.Duration(i) * storyStepGap)))
			played = append(played, story.play(step))
		}
	})
	if t.Failed() {
		return
	}
	if *recordExamples {
		must(0, os.WriteFile(filepath.Join(repository, example.File), []byte(must(example.Encode(played))), 0o644))
		return
	}
	for i, step := range recorded {
		want, got := must(example.Encode(recorded[i:i+1])), must(example.Encode(played[i:i+1]))
		if got != want {
			t.Errorf("%s: the response is not the recorded one (-recorded +real):\n%s", step.Request, cmp.Diff(want, got))
		}
	}
	if t.Failed() {
		t.Logf("If the changes are intended, run: %s && go generate ./cmd/bursar", example.RecordCommand)
	}
}

// story sends the requests of the reference to a node.
type story struct {
	*install
	variables map[string]string
	// standIns maps each random value to the text that the reference shows for it.
	standIns map[string]string
	// counts has the number of stand-ins for each prefix.
	counts map[string]int
}

// play returns the step with the node's response.
func (s *story) play(step example.Step) example.Step {
	call := httpCall{method: step.Method(), target: s.expand(step.Target()), header: http.Header{}}
	if step.IsDataPlane {
		call.plane = dataPlane
	}
	if step.Token == "" {
		call.cookies = []*http.Cookie{} // with these, send adds no token
	} else {
		call.token = s.expand("$" + step.Token)
	}
	for _, header := range step.Headers {
		name, value, _ := strings.Cut(s.expand(header), ": ")
		call.header.Set(name, value)
	}
	if step.Body != nil {
		call.body = json.RawMessage(s.expand(string(step.Body)))
	}
	reply := s.send(call)
	if reply.status != step.Status {
		s.t.Errorf("%s: the status is %d, want %d: %s", step.Request, reply.status, step.Status, reply.body)
	}
	for _, saved := range step.Saves {
		field := regexp.MustCompile(`"` + saved.Field + `":"([^"]+)"`).FindSubmatch(reply.body)
		if field == nil {
			s.t.Fatalf("%s: the response has no field %q: %s", step.Request, saved.Field, reply.body)
		}
		s.variables[saved.Variable] = string(field[1])
	}

	step.Response, step.Lines = nil, nil
	switch body := s.withStandIns(strings.TrimSpace(string(reply.body))); {
	case jsontext.Value(body).IsValid():
		step.Response = jsontext.Value(body)
	case body != "":
		step.Lines = strings.Split(strings.ReplaceAll(body, "\r", ""), "\n")
	}
	return step
}

func (s *story) expand(text string) string {
	return os.Expand(text, func(variable string) string {
		if s.variables[variable] == "" {
			s.t.Fatalf("no earlier step saves $%s", variable)
		}
		return s.variables[variable]
	})
}

// randomID matches a generated id or secret, such as key_01MC4J…, and some long names of fields.
var randomID = regexp.MustCompile(`\b([a-z]{2,6}_)[A-Za-z0-9_.+/=-]{20,}`)

// unstableFields have values that differ between runs. The reference shows a fixed value of the same form.
var unstableFields = []struct {
	pattern *regexp.Regexp
	standIn string
}{
	// The Raft log also has entries that no request causes.
	{regexp.MustCompile(`("index":)\d+`), "${1}100"},
	// The size of a node's lease follows the timing of its calls.
	{regexp.MustCompile(`("leased":\{"n1":)\d+`), "${1}2000"},
	// Hashes cover random ids, and a hint has the ends of a secret.
	{regexp.MustCompile(`(hash":")[0-9a-f]{64}"`), "${1}" + strings.Repeat("0123456789abcdef", 4) + `"`},
	{regexp.MustCompile(`("hint":"bk_)[\w-]{3}…[\w-]{4}"`), `${1}EXA…MPLE"`},
}

// withStandIns replaces what differs between runs. Equal ids get equal stand-ins throughout the story.
func (s *story) withStandIns(body string) string {
	body = randomID.ReplaceAllStringFunc(body, func(value string) string {
		if isName := !strings.ContainsAny(value, "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZ"); isName {
			return value
		}
		if s.standIns[value] == "" {
			prefix := randomID.FindStringSubmatch(value)[1]
			s.counts[prefix]++
			s.standIns[value] = fmt.Sprintf("%sEXAMPLE%d", prefix, s.counts[prefix])
		}
		return s.standIns[value]
	})
	for _, field := range unstableFields {
		body = field.pattern.ReplaceAllString(body, field.standIn)
	}
	return body
}
