package gateway

import (
	"net/http"
	"net/url"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/gateway/demo"
	"github.com/bursar-dev/bursar/enforcer/gateway/nodeapi"
)

// set changes the node while the gateway may be calling it.
func (n *node) set(change func(n *node)) {
	n.mu.Lock()
	defer n.mu.Unlock()
	change(n)
}

// lineOf returns the event of an answered call, once the ledger has so many lines.
func (r *rig) lineOf(h http.Header, lines int) client.Event {
	r.Helper()
	for _, e := range r.node.lines(r.T, lines) {
		if e.ID == h.Get(client.HeaderEvent) {
			return e
		}
	}
	r.Fatalf("no line has the id %q", h.Get(client.HeaderEvent))
	return client.Event{}
}

func TestSubjectsReachTheCheckAndTheLedger(t *testing.T) {
	t.Parallel()
	r := newRig(t, 0, demo.Options{}, nil)
	r.node.set(func(n *node) { n.settings = &nodeapi.Settings{Subjects: true, DetectSubjects: true} })
	long := strings.Repeat("x", 257)
	for i, tc := range []struct {
		body    string
		headers []string
		want    client.Subjects
	}{
		{},
		{body: `"user":"u-1",`, want: client.Subjects{"end_user": "u-1"}},
		{body: `"safety_identifier":"s-1","user":"u-1",`, want: client.Subjects{"end_user": "s-1"}},
		{body: `"user":null,"safety_identifier":"",`},
		{body: `"user":"a\nb",`, want: client.Subjects{"end_user": "sha256:7e18f737311b2dc3b2f269dd78396b03"}},
		{body: `"user":"` + long + `",`, headers: []string{"Session-Id", long + "y"}, want: client.Subjects{"end_user": asSubjectValue(long), "session": asSubjectValue(long + "y")}},
		{headers: []string{"X-Claude-Code-Session-Id", "c-1"}, want: client.Subjects{"session": "c-1"}},
		{headers: []string{"X-Opencode-Session-Id", "o-1", "X-Session-Id", "o-2"}, want: client.Subjects{"session": "o-1"}},
		{body: `"user":"u-1",`, headers: []string{"Session-Id", "s", headerSubjects, "task=a+b%2C%C3%A9, app=x=y"}, want: client.Subjects{"task": "a+b,é", "app": "x=y", "session": "s"}},
	} {
		status, h, body := r.post("/v1/chat/completions", `{"model":"m",`+tc.body+ask+`}`, tc.headers...)
		if status != 200 {
			t.Fatalf("%s %v: %d %s", tc.body, tc.headers, status, body)
		}
		e := r.lineOf(h, i+1)
		var checked client.Subjects
		r.node.set(func(n *node) { checked = n.checks[e.Reservation].Subjects })
		if !cmp.Equal(e.Subjects, tc.want) || !cmp.Equal(checked, tc.want) {
			t.Errorf("%s %v: checked with %v and recorded with %v, want %v", tc.body, tc.headers, checked, e.Subjects, tc.want)
		}
	}
}

func TestSubjectsFollowTheAccountsSettings(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		settings *nodeapi.Settings
		stated   int
	}{"detection off": {&nodeapi.Settings{Subjects: true}, 1}} {
		r := newRig(t, 0, demo.Options{}, nil)
		r.node.set(func(n *node) { n.settings = tc.settings })
		_, h, _ := r.post("/v1/chat/completions", `{"model":"m","user":"u-1",`+ask+`}`, "Session-Id", "s")
		if got := r.lineOf(h, 1).Subjects; got != nil {
			t.Errorf("%s: detected %v", name, got)
		}
		_, h, _ = r.post("/v1/chat/completions", `{"model":"m",`+ask+`}`, headerSubjects, "task=1", "Session-Id", "s")
		if got := r.lineOf(h, 2).Subjects; len(got) != tc.stated {
			t.Errorf("%s: stated %v", name, got)
		}
	}
}

func TestBadSubjectsAreRefusedByTheHeadersName(t *testing.T) {
	t.Parallel()
	r := newRig(t, 0, demo.Options{}, nil)
	secret := "bk_" + strings.Repeat("A1b", 17)
	for _, header := range []string{
		"task", "task=", "=1", "Task=1", "a-b=1", "task=%", "task=%0A", "task=%FF", "task=1,task=2", "member=ada", "task=" + strings.Repeat("x", 257),
		strings.Repeat("n", 33) + "=1", "a=1,b=1,c=1,d=1,e=1,f=1,g=1,h=1,i=1", "task=" + secret, secret,
	} {
		if status, _, body := r.post("/v1/chat/completions", `{"model":"m",`+ask+`}`, headerSubjects, header); status != 400 || !strings.Contains(body, headerSubjects) || strings.Contains(body, secret) {
			t.Errorf("%s: %d %s", header, status, body)
		}
	}
}

func FuzzStatedSubjects(f *testing.F) {
	f.Add("a=b,c=%2C")
	f.Add("a\x00")
	f.Fuzz(func(t *testing.T, text string) {
		subjects, _ := statedSubjects(http.Header{headerSubjects: {text}})
		for name, value := range subjects {
			if !isSubjectName(name) || !isSubjectValue(value) || len(subjects) > client.MaxSubjects {
				t.Fatalf("%q is read as %q", text, subjects)
			}
		}
		value := asSubjectValue(text)
		if got, err := statedSubjects(http.Header{headerSubjects: {"a=" + url.PathEscape(value)}}); got["a"] != value {
			t.Fatalf("%q comes back as %q: %v", value, got, err)
		}
	})
}

func TestALabelTakesNoCallPastTheBudgetOfItsEndUser(t *testing.T) {
	t.Parallel()
	r := newRig(t, 0, demo.Options{}, nil)
	r.node.set(func(n *node) {
		n.settings = &nodeapi.Settings{Subjects: true, DetectSubjects: true, LimitsEndUsers: true}
	})
	post := func(header string) (int, http.Header, string) {
		return r.post("/v1/chat/completions", `{"model":"m","user":"u-1",`+ask+`}`, "Session-Id", "s", headerSubjects, header)
	}
	for i, c := range []struct {
		header string
		want   client.Subjects
	}{
		{"task=1", client.Subjects{"task": "1", "end_user": "u-1", "session": "s"}},
		{"end_user=u-2,session=own", client.Subjects{"end_user": "u-2", "session": "own"}},
	} {
		_, h, _ := post(c.header)
		if got := r.lineOf(h, i+1).Subjects; !cmp.Equal(got, c.want) {
			t.Errorf("%s: recorded with %v, want %v", c.header, got, c.want)
		}
	}
	var full []string
	for i := range client.MaxSubjects {
		full = append(full, strings.Repeat("a", i+1)+"=1")
	}
	if status, _, body := post(strings.Join(full, ",")); status != http.StatusBadRequest {
		t.Errorf("a header that leaves no room for the end user: %d %s", status, body)
	}
}

func TestASessionWithoutABudgetGivesWayToOtherSubjects(t *testing.T) {
	t.Parallel()
	r := newRig(t, 0, demo.Options{}, nil)
	r.node.set(func(n *node) {
		n.settings = &nodeapi.Settings{Subjects: true, DetectSubjects: true, EndUserHeader: "X-User"}
	})
	_, h, _ := r.post("/v1/chat/completions", `{"model":"m",`+ask+`}`, "Session-Id", "s", "X-User", "u", headerSubjects, "a=1,b=1,c=1,d=1,e=1,f=1,g=1")
	if got := r.lineOf(h, 1).Subjects; len(got) != client.MaxSubjects || got["end_user"] != "u" {
		t.Errorf("recorded with %v", got)
	}
}

func TestTheFirstCallsSessionLeavesAPlaceForTheProvider(t *testing.T) {
	t.Parallel()
	r := newRig(t, 0, demo.Options{}, nil)
	r.node.set(func(n *node) {
		n.settings = &nodeapi.Settings{Subjects: true, DetectSubjects: true, LimitsProviders: true}
	})
	_, h, _ := r.post("/v1/chat/completions", `{"model":"m",`+ask+`}`, "Session-Id", "s", headerSubjects, "a=1,b=1,c=1,d=1,e=1,f=1,g=1")
	if got := r.lineOf(h, 1).Subjects; got["g"] != "1" || got[client.SubjectSession] != "" {
		t.Errorf("recorded with %v", got)
	}
}
