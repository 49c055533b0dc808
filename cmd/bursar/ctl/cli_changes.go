package ctl

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"path"
	"slices"
	"strings"

	"github.com/alecthomas/kong"

	"github.com/bursar-dev/bursar/admin/change"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/node"
)

// keepFlag is the flag of each command that replaces a resource.
type keepFlag struct {
	Keep keep `env:"-" help:"Change only what the command names, and keep the rest. Bindings, budgets, rates and maps gain what is given; any other list is replaced."`
}

type keep bool

// BeforeApply implements kong's hook: what is kept need not be given again. A budget's period says which budget it is.
func (keep) BeforeApply(k *kong.Context) error {
	for _, f := range k.Selected().Flags {
		if f.Required && f.Name != "every" && !isGiven(k, f.Name) {
			f.Required, f.Enum = false, ""
		}
	}
	return nil
}

// ifGiven returns a flag's value, but not its default. The cluster has the same default, and warns if that replaces a value.
func ifGiven[T any](k *kong.Context, name string, value T) (given T) {
	if isGiven(k, name) {
		return value
	}
	return given
}

// zeroMeans says what a flag does with a zero that looks like the strictest value.
var zeroMeans = map[string]string{
	"concurrent": "sets no limit; to stop all calls, set a budget of 0",
	"expires-in": "sets no expiry; give a duration such as 24h",
}

// warnOfZeros warns of such zeros. With --keep, a zero is the way to remove a limit.
func warnOfZeros(k *kong.Context) {
	for _, f := range k.Selected().Flags {
		if means := zeroMeans[f.Name]; means != "" && !f.HasDefault && f.Target.IsZero() && isGiven(k, f.Name) && (f.Name != "concurrent" || !isGiven(k, "keep")) {
			fmt.Fprintf(k.Stderr, "warning: --%s 0 %s\n", f.Name, means)
		}
	}
}

// changeTransport carries the writes of the commands that change settings, and of apply. It asks the cluster what each
// write does, and prints that. A preview that fails never keeps a write from being sent.
// A nil one stands for a command that changes no setting.
type changeTransport struct {
	stderr   io.Writer
	terminal bool
	named    []string // the fields that the command names
	keep     bool     // only those are written
	mayAsk   bool     // before a write that clears something
	asking   []client.WriteWarning
	answered bool           // the latest write has had a preview
	refusal  client.Problem // of the latest preview; may be empty

	confirm func() error // is called once, between the first write's warnings and the write; may be nil
	printed map[string]bool

	// assumed lists writes of the command that a preview takes as done.
	assumed []client.Write

	appliesFile bool
	isRehearsed bool // what the writes mean for callers has been printed; see applyCmd.rehearse
}

// endingCommands can stop or free callers, and have nothing to keep.
var endingCommands = []string{
	"account freeze", "account unfreeze", "account sign-in", "entity move", "entity archive", "entity unarchive",
	"budget delete", "default delete", "default forget", "raise end", "credit void", "credit debit",
	"key move", "key disable", "key enable", "key revoke", "member roles", "member remove",
	"identity-provider delete", "scim connect", "scim disconnect",
	"policy delete", "trust delete", "provider delete", "mcp-server delete", "prices unset",
}

func newChangeTransport(k *kong.Context) *changeTransport {
	command := k.Selected().Name
	if parent := k.Selected().Parent; parent != k.Model.Node {
		command = parent.Name + " " + command
	}
	t := &changeTransport{stderr: k.Stderr, terminal: node.IsTerminal(os.Stdin) && node.IsTerminal(k.Stderr)}
	t.appliesFile = command == "apply"
	if slices.Contains(endingCommands, command) {
		return t
	}
	switch command {
	case "apply", "key create", "prices set", "prices import", "prices discount": // these keep by themselves, or have nothing to keep
		t.named = namedFields(k)
		return t
	case "key set", "account set": // these always keep the fields that they do not name
		t.keep, t.named = true, namedFields(k)
		if isGiven(k, "budget") && !isGiven(k, "keep") { // but not the options of the budgets that they list
			for _, f := range k.Selected().Flags {
				if f.Tag.Has("option") {
					t.named = append(t.named, fieldsOf(k.Selected(), f)...)
				}
			}
		}
		return t
	}
	for _, f := range k.Selected().Flags {
		if kept, ok := f.Target.Interface().(keep); ok {
			t.keep, t.named = bool(kept), namedFields(k)
			t.mayAsk = t.terminal && !t.keep && len(t.named) > 0
			return t
		}
	}
	return nil
}

// namesOptions reports whether the command names an option of its budgets.
func (t *changeTransport) namesOptions() bool {
	return t != nil && slices.ContainsFunc(t.named, func(path string) bool { return strings.HasPrefix(path, "budgets.") })
}

func (t *changeTransport) keeps() bool     { return t != nil && t.keep }
func (t *changeTransport) previewed() bool { return t != nil && t.answered }

func (t *changeTransport) options() []client.AdminOption {
	if t == nil {
		return nil
	}
	noRedirects := func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse } // the token must not follow one
	return []client.AdminOption{client.WithHTTPClient(&http.Client{Transport: t, CheckRedirect: noRedirects})}
}

// run calls a command. If its write was held back, run asks, outside of any request's timeout, and calls it again.
func (t *changeTransport) run(command func() error) error {
	err := command()
	if t == nil || t.asking == nil {
		return err
	}
	t.print(t.asking)
	if confirm := t.confirm; confirm != nil {
		t.confirm = nil
		if err := confirm(); err != nil {
			return err
		}
		return command()
	}
	fmt.Fprint(t.stderr, "Nothing is changed yet. Keep what the command leaves out? [Y]es, [n]o, [c]ancel: ")
	line, err := bufio.NewReader(os.Stdin).ReadString('\n')
	answer := strings.ToLower(strings.TrimSpace(line))
	if t.keep = strings.HasPrefix("yes", answer); err != nil || !t.keep && !strings.HasPrefix("no", answer) {
		return errors.New("canceled")
	}
	t.mayAsk, t.asking = false, nil
	return command()
}

// RoundTrip implements http.RoundTripper.
func (t *changeTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	hasOwnPreview := slices.Contains([]string{"member-imports", "preview", "edit"}, path.Base(r.URL.Path)) && r.Method == http.MethodPost
	isRehearsedRemoval := t.isRehearsed && r.Method == http.MethodDelete
	if r.Method == http.MethodGet || r.Body == nil || hasOwnPreview || isRehearsedRemoval {
		return http.DefaultTransport.RoundTrip(r)
	}
	body, err := io.ReadAll(r.Body)
	if err = errors.Join(err, r.Body.Close()); err != nil {
		return nil, err
	}
	w := writeOf(r, body)
	if t.keep {
		if w.Only = t.named; len(w.Only) == 0 {
			return refuse(r, "--keep changes only what is named, and nothing is"), nil
		}
	}
	preview := t.preview(r, client.PreviewRequest{Write: w, After: t.assumed})
	if t.appliesFile && isNeedless(r, body, preview) {
		return respond(r, body), nil
	}
	if t.isRehearsed {
		preview.Warnings = slices.DeleteFunc(preview.Warnings, isOfCallers)
	}
	for _, x := range preview.Resources {
		if t.keep && x.Action == "create" { // its name may be mistyped
			detail := fmt.Sprintf("There was no %s %s to keep anything of, so it is new.", change.Noun(x.Resource), x.Name)
			preview.Warnings = append(preview.Warnings, client.WriteWarning{Detail: detail})
		}
	}
	offersToKeep := t.mayAsk && slices.ContainsFunc(preview.Warnings, func(w client.WriteWarning) bool { return w.Keepable })
	if offersToKeep || t.confirm != nil {
		t.asking = append([]client.WriteWarning{}, preview.Warnings...)
		return refuse(r, "held back for a question"), nil
	}
	send := r.Clone(r.Context())
	if len(body) > 0 {
		send.Body = io.NopCloser(bytes.NewReader(body))
	}
	if t.keep {
		if send, err = post(r, "/v1/edit", client.PreviewRequest{Write: w}); err != nil {
			return nil, err
		}
	}
	resp, err := http.DefaultTransport.RoundTrip(send)
	if err == nil && resp.StatusCode < http.StatusMultipleChoices {
		t.print(preview.Warnings)
	}
	return resp, err
}

func writeOf(r *http.Request, body []byte) client.Write {
	_, path, _ := strings.Cut(r.URL.RequestURI(), "/v1/") // a proxy may have a prefix
	return client.Write{Method: r.Method, Path: "/v1/" + path, Body: body}
}

// post returns a request about a write, for the node that the write was meant for.
func post(write *http.Request, path string, w client.PreviewRequest) (*http.Request, error) {
	body, err := json.Marshal(w)
	if err != nil {
		return nil, err
	}
	r, err := http.NewRequestWithContext(write.Context(), http.MethodPost, strings.TrimSuffix(write.URL.String(), w.Path)+path, bytes.NewReader(body))
	if err == nil {
		r.Header = write.Header.Clone()
		r.Header.Set("Content-Type", "application/json") // a deletion has none
	}
	return r, err
}

// preview returns what a write would do, or nothing.
func (t *changeTransport) preview(write *http.Request, w client.PreviewRequest) (p client.Preview) {
	t.answered, t.refusal = false, client.Problem{}
	r, err := post(write, "/v1/preview", w)
	if err != nil {
		return p
	}
	resp, err := http.DefaultTransport.RoundTrip(r)
	if err != nil {
		return p
	}
	defer resp.Body.Close()
	t.answered = resp.StatusCode == http.StatusOK && json.NewDecoder(resp.Body).Decode(&p) == nil
	if resp.StatusCode == http.StatusBadRequest || resp.StatusCode == http.StatusConflict {
		_ = json.NewDecoder(resp.Body).Decode(&t.refusal) // a proxy's page says nothing about the write
	}
	p.Warnings = withSampleNote(p.Warnings, p.Sample)
	return p
}

func withSampleNote(warnings []client.WriteWarning, isSample bool) []client.WriteWarning {
	if !isSample || len(warnings) == 0 {
		return warnings
	}
	hasSurprise := slices.ContainsFunc(warnings, func(w client.WriteWarning) bool { return !w.Expected })
	return append(warnings, client.WriteWarning{Detail: "This is from a sample, so more may be affected.", Expected: !hasSurprise})
}

// print writes each warning once. What a write is usually for is said only at a terminal.
func (t *changeTransport) print(warnings []client.WriteWarning) {
	if t.printed == nil {
		t.printed = map[string]bool{}
	}
	for _, w := range warnings {
		if t.printed[w.Detail] {
			continue
		}
		t.printed[w.Detail] = !w.Expected || t.terminal
		if !w.Expected || w.Code == "no_spare" || w.Code == "stops_sign_ins" { // these two are expected, but a script must not hide them
			fmt.Fprintln(t.stderr, "warning:", visible(w.Detail))
		} else if t.terminal {
			fmt.Fprintln(t.stderr, "note:", visible(w.Detail))
		}
	}
}

// printWarnings writes the warnings of a write's response, unless its preview has had them.
func (s *Conn) printWarnings(warnings ...string) {
	for _, w := range warnings {
		if w != "" && !s.changes.previewed() {
			fmt.Fprintln(s.warnings, "warning:", w)
		}
	}
}

// refuse answers a request in the cluster's place, with an error that is not retried.
func refuse(r *http.Request, detail string) *http.Response {
	body, _ := json.Marshal(client.Problem{Status: http.StatusBadRequest, Code: "invalid_request", Detail: detail}) // it has only texts and numbers
	resp := respond(r, body)
	resp.StatusCode = http.StatusBadRequest
	return resp
}

// accountPath returns the path of something in an account.
func accountPath(account string, parts ...string) string {
	path := "/v1/accounts/" + url.PathEscape(account)
	for _, part := range parts {
		path += "/" + url.PathEscape(part)
	}
	return path
}

// warnOf previews a write, and prints what its author may not expect. A command that goes on to write ignores the error.
func (s *Conn) warnOf(ctx context.Context, w client.Write) (client.Preview, error) {
	preview, err := s.Preview(ctx, client.PreviewRequest{Write: w})
	(&changeTransport{stderr: s.warnings}).print(preview.Warnings)
	return preview, err
}
