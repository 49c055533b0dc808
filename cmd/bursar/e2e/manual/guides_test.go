package manual

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
	"github.com/bursar-dev/bursar/internal/test/suite"
)

const (
	docs       = "../../../../docs/"
	quickStart = "quick-start.md"
	embedding  = "embedding.md" // a feature's page that is written as a guide
)

// Each guide starts from an empty install, after only the quick start's first two steps. The small case has one.
// One more reader follows them all in one shell, where what a guide leaves behind must not change the next.
func TestTheGuidesWorkAsWritten(t *testing.T) {
	e2e.NotShort(t)
	for _, tool := range []string{"bash", "curl"} {
		if _, err := exec.LookPath(tool); err != nil {
			t.Skipf("there is no %s", tool)
		}
	}
	guides := append(pagesUnder(t, "Guides"), embedding)
	t.Run("all in order", func(t *testing.T) {
		t.Parallel()
		r := newReader(t)
		r.follow(quickStart, read(t, quickStart))
		for _, guide := range guides {
			if !lacksPython(read(t, guide)) {
				r.follow(guide, read(t, guide))
			}
		}
	})
	for _, guide := range suite.Size(guides[:1], guides) {
		t.Run(guide, func(t *testing.T) {
			t.Parallel()
			if lacksPython(read(t, guide)) {
				e2e.NotInstalled(t, "BURSAR_CLIENT_PYTHON does not name a Python with httpx")
			}
			r := newReader(t)
			r.install()
			r.follow(guide, read(t, guide))
		})
	}
}

// pagesUnder returns the pages that the index lists under a heading.
func pagesUnder(t *testing.T, heading string) (pages []string) {
	for _, row := range regexp.MustCompile(`(?m)^\| \[.*\]\((\S+\.md)\)`).FindAllStringSubmatch(section(read(t, "README.md"), heading), -1) {
		pages = append(pages, row[1])
	}
	if len(pages) == 0 {
		t.Fatalf("the index lists nothing under %s", heading)
	}
	return pages
}

// lacksPython reports whether a page runs Python, and there is none with what the client needs.
func lacksPython(page string) bool {
	return strings.Contains(page, "\n$ python3 ") && os.Getenv("BURSAR_CLIENT_PYTHON") == ""
}

func read(t *testing.T, page string) string {
	t.Helper()
	text, err := os.ReadFile(docs + page)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func section(page, heading string) string {
	_, rest, _ := strings.Cut(page, "\n## "+heading+"\n")
	text, _, _ := strings.Cut(rest, "\n## ")
	return text
}

// A reader has an empty directory and a shell. Its exported variables last from one command to the next.
type reader struct {
	t       *testing.T
	dir     string
	port    int
	node    *e2e.Process
	adapt   *strings.Replacer // puts this test's ports and a recent month in place of the pages'
	printed map[string]string // the latest secret or id that a command has printed, by its prefix
}

var (
	placeholder = regexp.MustCompile(`\b[a-z]{2,3}_…`)
	secretOrID  = regexp.MustCompile(`\b([a-z]{2,3}_)[\w-]{26,}`)
	// These may be repeated: a list can lag behind a call, and a check that a busy node cannot decide in time holds nothing.
	repeatable = regexp.MustCompile(`^(BURSAR_TOKEN=\S+ )?bursar (ledger list|alert list|usage|check|tree|entity summary|credit statement|refusals) |/v1/check `)
)

func newReader(t *testing.T) *reader {
	e2e.Program(t) // may take minutes, so before the look at the clock
	// The pages show what a daily budget has used, which midnight resets.
	const day, margin = 24 * time.Hour, 2 * time.Minute
	if left := time.Until(time.Now().Truncate(day).Add(day)); left < margin {
		time.Sleep(left)
	}
	port := e2e.FreeDevPorts(t)
	past := time.Now().UTC().AddDate(0, 0, -70)
	lastDay := past.AddDate(0, 0, 1-past.Day()).AddDate(0, 1, -1)
	return &reader{t: t, dir: e2e.DataDir(t), port: port, printed: map[string]string{}, adapt: strings.NewReplacer(
		":7060", fmt.Sprint(":", port+e2e.DevGatewayOffset), ":7070", fmt.Sprint(":", port), ":7080", fmt.Sprint(":", port+e2e.DevAdminOffset),
		"2026-10-31", lastDay.Format(time.DateOnly), "2026-10", past.Format("2006-01"))}
}

// install takes the steps with which every guide begins.
func (r *reader) install() {
	page := read(r.t, quickStart)
	r.follow(quickStart, section(page, "Start a node")+section(page, "Open the setup link"))
}

func (r *reader) follow(name, page string) {
	all := steps(r.adapt.Replace(page))
	if len(all) == 0 {
		r.t.Fatalf("%s has no commands", name)
	}
	for _, s := range all {
		var err error
		switch {
		case s.File != "":
			r.save(s.File, s.Content)
		case strings.HasPrefix(s.Command, "bursar serve "):
			err = r.serve(s)
		case strings.HasPrefix(s.Command, "bursar login "):
			err = r.setUpAndLogIn(s)
		case repeatable.MatchString(s.Command):
			err = e2e.Retry(r.t.Context(), e2e.CommandWithin, func() error { return r.run(s) })
		default:
			err = r.run(s)
		}
		if err != nil {
			r.t.Fatalf("%s:\n$ %s%v", name, s.Command, err)
		}
	}
}

// serve leaves the node running, as a reader does in another terminal.
func (r *reader) serve(s step) error {
	p := r.shell("exec " + s.Command)
	r.node = p
	return e2e.Retry(r.t.Context(), e2e.ReadyWithin, func() error {
		if !shows(p.Stdout.String(), s.Output) {
			return fmt.Errorf("printed\n%s\nbut the page shows\n%s%s", p.Stdout, s.Output, p.Tail())
		}
		// A reader is slower than the rest of the node's start.
		return r.run(step{Command: r.adapt.Replace(
			"curl -sSf http://127.0.0.1:7070/readyz && curl -sSf http://127.0.0.1:7060/readyz && test -s bursar-cluster/data/node-1/root-token")})
	})
}

func (r *reader) save(name, content string) {
	if err := os.WriteFile(filepath.Join(r.dir, name), []byte(content), 0o600); err != nil {
		r.t.Fatal(err)
	}
}

func (r *reader) run(s step) error {
	_, err := r.output(s)
	return err
}

// output runs a command, and returns what it has printed. The error says how that differs from the page.
func (r *reader) output(s step) (string, error) {
	command := placeholder.ReplaceAllStringFunc(s.Command, func(p string) string { return r.printed[strings.TrimSuffix(p, "…")] })
	p := r.shell("trap 'export -p >.variables' EXIT\n" + command)
	code, want := p.Wait(e2e.CommandWithin), e2e.ExitDone
	if strings.Contains(s.Command, "# exits with 1") {
		want = e2e.ExitFailed
	}
	output := p.Stdout.String() + p.Logged()
	if code != want || !shows(output, s.Output) {
		return output, fmt.Errorf("exited with %d and printed\n%s\nbut the page says %d and shows\n%s", code, output, want, s.Output)
	}
	for _, m := range secretOrID.FindAllStringSubmatch(output, -1) {
		r.printed[m[1]] = m[0]
	}
	return output, nil
}

func (r *reader) shell(script string) *e2e.Process {
	path := []string{filepath.Dir(e2e.Program(r.t)), os.Getenv("PATH")}
	if python := os.Getenv("BURSAR_CLIENT_PYTHON"); python != "" {
		path = slices.Insert(path, 1, filepath.Dir(python))
	}
	pythonClient, err := filepath.Abs(docs + "../client/python/src") // in place of the reader's pip install
	if err != nil {
		r.t.Fatal(err)
	}
	env := []string{
		"PATH=" + strings.Join(path, string(os.PathListSeparator)),
		"PYTHONPATH=" + pythonClient,
		"PYTHONDONTWRITEBYTECODE=1",
		suite.LessCollection,
		"BURSAR_CONFIG_DIR=" + filepath.Join(r.dir, "config"),
		fmt.Sprint("BURSAR_BASE_PORT=", r.port),
		"BURSAR_ENDPOINT=http://" + e2e.Loopback(r.port),
		fmt.Sprint("BURSAR_ADMIN=http://localhost:", r.port+e2e.DevAdminOffset), // as the login has it
	}
	script = "cd \"$1\" || exit\n[ ! -f .variables ] || . ./.variables\n" + script
	return e2e.LaunchProgram(r.t, "bash", filepath.Join(r.t.TempDir(), "log"), env, "-c", script, "bash", r.dir)
}
