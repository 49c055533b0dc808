package cli

import (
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

// IfGiven returns a flag's value, but not its default. The cluster has the same default, and warns if that replaces a value.
func IfGiven[T any](k *kong.Context, name string, value T) (given T) {
	if IsGiven(k, name) {
		return value
	}
	return given
}

// zeroMeans says what a flag does with a zero that looks like the strictest value.
var zeroMeans = map[string]string{
	"concurrent": "sets no limit; to stop all calls, set a budget of 0",
	"expires-in": "sets no expiry; give a duration such as 24h",
}

// warnOfZeros warns of such zeros. With an explicit --keep, a zero is a way to remove a limit.
func warnOfZeros(k *kong.Context) {
	for _, f := range k.Selected().Flags {
		if means := zeroMeans[f.Name]; means != "" && !f.HasDefault && f.Target.IsZero() && IsGiven(k, f.Name) &&
			(f.Name != "concurrent" || !IsGiven(k, "keep")) {
			fmt.Fprintf(k.Stderr, "warning: --%s 0 %s\n", f.Name, means)
		}
	}
}

// ChangeTransport carries the writes of the commands that change settings, and of apply. It asks the cluster what each
// write does, and prints that. A preview that fails never keeps a write from being sent.
// A nil one stands for a command that changes no setting.
type ChangeTransport struct {
	Stderr       io.Writer
	Terminal     bool
	Edit         *Edit // of a command with changeFlags, until its resource is written
	keep         bool  // the command changes only what it names
	isTaken      bool  // the cluster has refused to create the resource, because it exists
	NamesOptions bool  // the command names an option of its budgets
	failure      error // why the write was not sent
	Asking       []client.WriteWarning
	answered     bool           // the latest write has had a preview
	Refusal      client.Problem // of the latest preview; may be empty

	Confirm func() error // is called once, between the first write's warnings and the write; may be nil
	printed map[string]bool

	// Assumed lists writes of the command that a preview takes as done.
	Assumed []client.Write

	// IsNeedless reports whether a write can be left out, given its preview. With nil, every write is sent.
	IsNeedless func(write *http.Request, body []byte, preview client.Preview) bool

	lists       *listCache // of apply, which each write outdates
	IsRewriting bool       // see Conn.rewrite
	IsRehearsed bool       // what the writes mean for callers has been printed; see applyCmd.rehearse
}

// endingCommands can stop or free callers, and have nothing to keep.
var endingCommands = []string{
	"account freeze", "account unfreeze", "account sign-in", "entity move", "entity archive", "entity unarchive",
	"budget delete", "default delete", "default forget", "raise end", "credit void", "credit debit",
	"key move", "key disable", "key enable", "key revoke", "member remove",
	"identity-provider delete", "scim disconnect",
	"policy delete", "trust delete", "provider delete", "mcp-server delete", "prices unset",
}

func newChangeTransport(k *kong.Context) *ChangeTransport {
	command := k.Selected().Name
	if parent := k.Selected().Parent; parent != k.Model.Node {
		command = parent.Name + " " + command
	}
	t := &ChangeTransport{Stderr: k.Stderr, Terminal: node.IsTerminal(os.Stdin) && node.IsTerminal(k.Stderr)}
	if slices.Contains(endingCommands, command) {
		return t
	}
	t.NamesOptions = slices.ContainsFunc(namedFields(k),
		func(path string) bool { return strings.HasPrefix(path, "budgets.") })
	if slices.Contains([]string{"apply", "key create", "prices set", "prices import", "prices discount"}, command) {
		return t // these keep by themselves, or have nothing to keep
	}
	t.Edit = EditOf(k)
	if t.Edit == nil {
		return nil
	}
	t.keep = !Replaces(k)
	putKeepsFields := command == "key set" || command == "account set"
	if putKeepsFields && !t.keep {
		t.keep = true
		t.Edit.Resets = true
	}
	return t
}

func (t *ChangeTransport) Keeps() bool     { return t != nil && t.keep }
func (t *ChangeTransport) Previewed() bool { return t != nil && t.answered }

func (t *ChangeTransport) options() []client.AdminOption {
	if t == nil {
		return nil
	}
	noRedirects := func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse } // the token must not follow one
	return []client.AdminOption{client.WithHTTPClient(&http.Client{Transport: t, CheckRedirect: noRedirects})}
}

// run calls a command. If its write was held back, run asks, outside of any request's timeout, and calls it again.
func (t *ChangeTransport) run(command func() error) error {
	err := command()
	switch {
	case t == nil:
		return err
	case t.failure != nil:
		return t.failure
	case t.Asking == nil:
		return err
	}
	t.Print(t.Asking)
	confirm := t.Confirm
	t.Confirm = nil
	if err := confirm(); err != nil {
		return err
	}
	return command()
}

// RoundTrip implements http.RoundTripper.
func (t *ChangeTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	if t.IsRewriting {
		return http.DefaultTransport.RoundTrip(r)
	}
	hasOwnPreview := slices.Contains([]string{"member-imports", "preview", "edit"}, path.Base(r.URL.Path)) && r.Method == http.MethodPost
	isRehearsedRemoval := t.IsRehearsed && r.Method == http.MethodDelete
	if r.Method != http.MethodGet && path.Base(r.URL.Path) != "preview" {
		t.lists.Forget()
	}
	if r.Method == http.MethodGet || r.Body == nil || hasOwnPreview || isRehearsedRemoval {
		return http.DefaultTransport.RoundTrip(r)
	}
	body, err := io.ReadAll(r.Body)
	if err = errors.Join(err, r.Body.Close()); err != nil {
		return nil, err
	}
	w := WriteOf(r, body)
	if t.Edit != nil {
		if w, err = t.plan(r, w); err != nil {
			return t.fail(r, err)
		}
	}
	isEdit := len(w.Only) > 0 || len(w.From) > 0
	onlyCreates := t.keep && !isEdit
	preview := t.Preview(r, client.PreviewRequest{Write: w, After: t.Assumed})
	if t.IsNeedless != nil && t.IsNeedless(r, body, preview) {
		return Respond(r, body), nil
	}
	if t.IsRehearsed {
		preview.Warnings = slices.DeleteFunc(preview.Warnings, IsOfCallers)
	}
	for _, x := range preview.Resources {
		if onlyCreates && x.Action == "create" && IsGiven(t.Edit.k, "keep") { // its name may be mistyped
			detail := fmt.Sprintf("The %s %s does not exist yet, so this command creates it. If you meant to change an existing one, check the spelling.", change.Noun(x.Resource), x.Name)
			preview.Warnings = append(preview.Warnings, client.WriteWarning{Detail: detail})
		}
	}
	if t.Confirm != nil {
		t.Asking = append([]client.WriteWarning{}, preview.Warnings...)
		return refuse(r, "held back for a question"), nil
	}
	send := r.Clone(r.Context())
	if len(body) > 0 {
		send.Body = io.NopCloser(bytes.NewReader(body))
	}
	if onlyCreates {
		send.Header.Set("If-None-Match", "*")
	}
	if isEdit {
		if send, err = post(r, "/v1/edit", client.PreviewRequest{Write: w}); err != nil {
			return nil, err
		}
	}
	resp, err := http.DefaultTransport.RoundTrip(send)
	if err == nil && resp.StatusCode == http.StatusPreconditionFailed && onlyCreates && !t.isTaken {
		_ = resp.Body.Close() // somebody else has created it meanwhile, so the command changes it
		t.isTaken = true
		again := r.Clone(r.Context())
		again.Body = io.NopCloser(bytes.NewReader(body))
		return t.RoundTrip(again)
	}
	if err == nil && resp.StatusCode < http.StatusMultipleChoices {
		t.Print(preview.Warnings)
	}
	return resp, err
}

// fail answers a write that cannot be planned.
func (t *ChangeTransport) fail(r *http.Request, err error) (*http.Response, error) {
	if failed, ok := errors.AsType[failedRead](err); ok {
		return failed.Response, nil
	}
	if _, ok := errors.AsType[UsageError](err); ok {
		t.failure = err
		return refuse(r, err.Error()), nil
	}
	return nil, err
}

// EndEdit has the command's further writes, which are of other resources, sent as they are.
func (t *ChangeTransport) EndEdit() {
	t.Edit = nil
	t.keep = false
}

func WriteOf(r *http.Request, body []byte) client.Write {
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

// Preview returns what a write would do, or nothing.
func (t *ChangeTransport) Preview(write *http.Request, w client.PreviewRequest) (p client.Preview) {
	t.answered, t.Refusal = false, client.Problem{}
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
		_ = json.NewDecoder(resp.Body).Decode(&t.Refusal) // a proxy's page says nothing about the write
	}
	p.Warnings = WithSampleNote(p.Warnings, p.Sample)
	return p
}

func WithSampleNote(warnings []client.WriteWarning, isSample bool) []client.WriteWarning {
	if !isSample || len(warnings) == 0 {
		return warnings
	}
	hasSurprise := slices.ContainsFunc(warnings, func(w client.WriteWarning) bool { return !w.Expected })
	return append(warnings, client.WriteWarning{Detail: "This change affects too many items to check them all, so these warnings may be incomplete.", Expected: !hasSurprise})
}

// Print writes each warning once. What a write is usually for is said only at a terminal.
func (t *ChangeTransport) Print(warnings []client.WriteWarning) {
	if t.printed == nil {
		t.printed = map[string]bool{}
	}
	for _, w := range warnings {
		if t.printed[w.Detail] {
			continue
		}
		t.printed[w.Detail] = !w.Expected || t.Terminal
		if !w.Expected || w.Code == "no_spare" || w.Code == "stops_sign_ins" { // these two are expected, but a script must not hide them
			fmt.Fprintln(t.Stderr, "warning:", Visible(w.Detail))
		} else if t.Terminal {
			fmt.Fprintln(t.Stderr, "note:", Visible(w.Detail))
		}
	}
}

// PrintWarnings writes the warnings of a write's response, unless its preview has had them.
func (s *Conn) PrintWarnings(warnings ...string) {
	for _, w := range warnings {
		if w != "" && !s.Changes.Previewed() {
			fmt.Fprintln(s.Warnings, "warning:", w)
		}
	}
}

// refuse answers a request in the cluster's place, with an error that is not retried.
func refuse(r *http.Request, detail string) *http.Response {
	body, _ := json.Marshal(client.Problem{Status: http.StatusBadRequest, Code: "invalid_request", Detail: detail}) // it has only texts and numbers
	resp := Respond(r, body)
	resp.StatusCode = http.StatusBadRequest
	return resp
}

// AccountPath returns the path of something in an account.
func AccountPath(account string, parts ...string) string {
	var path strings.Builder
	path.WriteString("/v1/accounts/" + url.PathEscape(account))
	for _, part := range parts {
		path.WriteString("/" + url.PathEscape(part))
	}
	return path.String()
}

// WarnOf previews a write, and prints what its author may not expect. A command that goes on to write ignores the error.
func (s *Conn) WarnOf(ctx context.Context, w client.Write) (client.Preview, error) {
	preview, err := s.Preview(ctx, client.PreviewRequest{Write: w})
	(&ChangeTransport{Stderr: s.Warnings}).Print(preview.Warnings)
	return preview, err
}

func Respond(r *http.Request, body []byte) *http.Response {
	return &http.Response{Request: r, StatusCode: http.StatusOK, Header: http.Header{"Content-Type": {"application/json"}}, Body: io.NopCloser(bytes.NewReader(body)), ContentLength: int64(len(body))}
}

func IsOfCallers(w client.WriteWarning) bool { return w.OfCallers }
