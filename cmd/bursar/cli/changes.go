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

// ChangeTransport is the http.RoundTripper of commands that change settings; other commands have a nil ChangeTransport.
// Before each write it asks the cluster for a preview of the effects, whose warnings it prints. A failed preview never
// blocks the write.
type ChangeTransport struct {
	Stderr   io.Writer
	Terminal bool
	// Edit is the change to one resource that the command line asks for. It is nil if the command's writes are not
	// merged with stored settings, and after EndEdit.
	Edit         *Edit
	keep         bool  // keep is true if settings without a flag keep their stored values.
	isTaken      bool  // isTaken is true once an attempt to create the resource found that it already exists.
	NamesOptions bool  // NamesOptions is true if a flag sets a budget option, such as the enforcement mode.
	failure      error // failure is the usage error that kept the write from being sent, or nil.
	// Asking holds the warnings to show before the user confirms a write. It is nil until a write needs confirming.
	Asking   []client.WriteWarning
	answered bool           // answered is true if the cluster returned a preview of the latest write.
	Refusal  client.Problem // Refusal is the cluster's error for the latest preview, if any.

	// Confirm, if not nil, is called once, after the first write's warnings are printed and before that write is sent.
	Confirm func() error
	printed map[string]bool

	// Assumed lists writes that the command will send later. Previews treat the listed writes as already applied.
	Assumed []client.Write

	// IsNeedless reports whether a previewed write can be skipped. If IsNeedless is nil, every write is sent.
	IsNeedless func(write *http.Request, body []byte, preview client.Preview) bool

	lists *listCache // lists caches the resources that bursar apply has listed, or is nil. Every write clears it.
	// IsRewriting disables previews. It is true during a write that can change only a resource's recorded author.
	IsRewriting bool
	// IsRehearsed is true once bursar apply has previewed a configuration file as a whole, and warned whose AI calls
	// the file blocks or unblocks. The previews of the file's individual writes then omit warnings about callers.
	IsRehearsed bool
}

// endingCommands lists commands that can block or unblock AI calls or sign-ins by deleting, moving or switching
// something. Their requests are previewed for warnings, and are sent without merging in stored settings.
var endingCommands = []string{
	"account freeze", "account unfreeze", "account sign-in", "entity move", "entity archive", "entity unarchive",
	"budget delete", "default delete", "default forget", "raise end", "credit void", "credit debit",
	"key move", "key disable", "key enable", "key revoke", "member remove",
	"identity-provider delete", "scim disconnect",
	"policy delete", "trust delete", "provider delete", "mcp-server delete", "prices unset",
}

// newChangeTransport returns the transport for the selected command, or nil if the command changes no setting.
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
		// These commands need no Edit: each either keeps stored settings by itself, or has none to keep.
		return t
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

// Keeps reports whether settings that the command line does not mention keep their stored values.
func (t *ChangeTransport) Keeps() bool { return t != nil && t.keep }

// Previewed reports whether the cluster returned a preview of the latest write.
func (t *ChangeTransport) Previewed() bool { return t != nil && t.answered }

// EndEdit stops merging writes with the stored resource. A command calls EndEdit before it writes other resources.
func (t *ChangeTransport) EndEdit() {
	t.Edit = nil
	t.keep = false
}

func (t *ChangeTransport) options() []client.AdminOption {
	if t == nil {
		return nil
	}
	// Redirects are not followed, so that the access token is never sent to another address.
	noRedirects := func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	return []client.AdminOption{client.WithHTTPClient(&http.Client{Transport: t, CheckRedirect: noRedirects})}
}

// run calls a command. If the command's write was held back for confirmation, run prints the warnings, asks the user,
// and calls the command again. Asking here keeps the user's delay out of any request's timeout.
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

// RoundTrip implements http.RoundTripper. It previews a write, sends the write, and prints the warnings on success.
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
	write := WriteOf(r, body)
	if t.Edit != nil {
		if write, err = t.plan(r, write); err != nil {
			return t.fail(r, err)
		}
	}
	isEdit := len(write.Only) > 0 || len(write.From) > 0
	onlyCreates := t.keep && !isEdit
	preview := t.Preview(r, client.PreviewRequest{Write: write, After: t.Assumed})
	if t.IsNeedless != nil && t.IsNeedless(r, body, preview) {
		return Respond(r, body), nil
	}
	if t.IsRehearsed {
		preview.Warnings = slices.DeleteFunc(preview.Warnings, IsOfCallers)
	}
	for _, resource := range preview.Resources {
		// A user who types --keep expects the resource to exist. If the write would create it, warn of a possible typo.
		if onlyCreates && resource.Action == "create" && IsGiven(t.Edit.k, "keep") {
			detail := fmt.Sprintf("The %s %s does not exist yet, so this command creates it. If you meant to change an existing one, check the spelling.", change.Noun(resource.Resource), resource.Name)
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
		if send, err = post(r, "/v1/edit", client.PreviewRequest{Write: write}); err != nil {
			return nil, err
		}
	}
	resp, err := http.DefaultTransport.RoundTrip(send)
	if err == nil && resp.StatusCode == http.StatusPreconditionFailed && onlyCreates && !t.isTaken {
		_ = resp.Body.Close() // Another client has just created the resource, so the write is retried as an edit.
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

// fail converts an error from preparing an edit into a result for RoundTrip. A usage error or a failed read becomes an
// HTTP response, so that the client does not mistake it for a network failure.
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

// Preview asks the cluster what a write would do. It returns an empty preview if the request fails.
func (t *ChangeTransport) Preview(write *http.Request, request client.PreviewRequest) (preview client.Preview) {
	t.answered, t.Refusal = false, client.Problem{}
	r, err := post(write, "/v1/preview", request)
	if err != nil {
		return preview
	}
	resp, err := http.DefaultTransport.RoundTrip(r)
	if err != nil {
		return preview
	}
	defer resp.Body.Close()
	t.answered = resp.StatusCode == http.StatusOK && json.NewDecoder(resp.Body).Decode(&preview) == nil
	if resp.StatusCode == http.StatusBadRequest || resp.StatusCode == http.StatusConflict {
		_ = json.NewDecoder(resp.Body).Decode(&t.Refusal) // A proxy's error page is not JSON, and is ignored.
	}
	preview.Warnings = WithSampleNote(preview.Warnings, preview.Sample)
	return preview
}

// Print prints each warning once. A warning about a write's expected effect is printed only at a terminal, as a note.
func (t *ChangeTransport) Print(warnings []client.WriteWarning) {
	if t.printed == nil {
		t.printed = map[string]bool{}
	}
	for _, w := range warnings {
		if t.printed[w.Detail] {
			continue
		}
		t.printed[w.Detail] = !w.Expected || t.Terminal
		// A warning about a write's intended effect is normally shown only at a terminal. Scripts see two codes anyway:
		// no_spare (a model alias has no failover provider) and stops_sign_ins (someone loses access).
		if !w.Expected || w.Code == "no_spare" || w.Code == "stops_sign_ins" {
			fmt.Fprintln(t.Stderr, "warning:", Visible(w.Detail))
		} else if t.Terminal {
			fmt.Fprintln(t.Stderr, "note:", Visible(w.Detail))
		}
	}
}

// PrintWarnings prints the warnings in a write's response, unless a preview of the write has already reported them.
func (s *Conn) PrintWarnings(warnings ...string) {
	for _, w := range warnings {
		if w != "" && !s.Changes.Previewed() {
			fmt.Fprintln(s.Warnings, "warning:", w)
		}
	}
}

// WarnOf previews a write and prints warnings about effects that the user may not expect. A command that goes on to
// send the write ignores the error, because a failed preview must not block a write.
func (s *Conn) WarnOf(ctx context.Context, write client.Write) (client.Preview, error) {
	preview, err := s.Preview(ctx, client.PreviewRequest{Write: write})
	(&ChangeTransport{Stderr: s.Warnings}).Print(preview.Warnings)
	return preview, err
}

// WithSampleNote adds a note that the warnings may be incomplete, if the cluster checked only a sample of the items
// that a write affects.
func WithSampleNote(warnings []client.WriteWarning, isSample bool) []client.WriteWarning {
	if !isSample || len(warnings) == 0 {
		return warnings
	}
	hasSurprise := slices.ContainsFunc(warnings, func(w client.WriteWarning) bool { return !w.Expected })
	return append(warnings, client.WriteWarning{Detail: "This change affects too many items to check them all, so these warnings may be incomplete.", Expected: !hasSurprise})
}

// IsOfCallers reports whether a warning says whose AI calls a write blocks or unblocks.
func IsOfCallers(w client.WriteWarning) bool { return w.OfCallers }

// zeroMeans holds a warning for each flag where 0 looks like the strictest value but in fact means no restriction.
var zeroMeans = map[string]string{
	"concurrent": "sets no limit; to stop all calls, set a budget of 0",
	"expires-in": "sets no expiry; give a duration such as 24h",
}

// warnOfZeros warns if the user gave 0 for a flag where 0 means no restriction. The exception is --concurrent 0
// together with --keep, because that pair is a deliberate way to remove a stored concurrency limit.
func warnOfZeros(k *kong.Context) {
	for _, f := range k.Selected().Flags {
		if means := zeroMeans[f.Name]; means != "" && !f.HasDefault && f.Target.IsZero() && IsGiven(k, f.Name) &&
			(f.Name != "concurrent" || !IsGiven(k, "keep")) {
			fmt.Fprintf(k.Stderr, "warning: --%s 0 %s\n", f.Name, means)
		}
	}
}

// WriteOf converts an HTTP request and its body to the client.Write that previews and edits take.
func WriteOf(r *http.Request, body []byte) client.Write {
	_, path, _ := strings.Cut(r.URL.RequestURI(), "/v1/") // A proxy may put a path prefix before /v1/.
	return client.Write{Method: r.Method, Path: "/v1/" + path, Body: body}
}

// AccountPath returns the API path of a resource in an account, such as /v1/accounts/acme/policies/careful.
func AccountPath(account string, parts ...string) string {
	var path strings.Builder
	path.WriteString("/v1/accounts/" + url.PathEscape(account))
	for _, part := range parts {
		path.WriteString("/" + url.PathEscape(part))
	}
	return path.String()
}

// post wraps a write in a POST to path (/v1/preview or /v1/edit), with the same node address and headers.
func post(write *http.Request, path string, request client.PreviewRequest) (*http.Request, error) {
	body, err := json.Marshal(request)
	if err != nil {
		return nil, err
	}
	r, err := http.NewRequestWithContext(write.Context(), http.MethodPost, strings.TrimSuffix(write.URL.String(), request.Path)+path, bytes.NewReader(body))
	if err == nil {
		r.Header = write.Header.Clone()
		r.Header.Set("Content-Type", "application/json") // Headers copied from a DELETE lack a content type.
	}
	return r, err
}

// Respond builds a 200 response with a JSON body, to answer a request without contacting the cluster.
func Respond(r *http.Request, body []byte) *http.Response {
	return &http.Response{Request: r, StatusCode: http.StatusOK, Header: http.Header{"Content-Type": {"application/json"}}, Body: io.NopCloser(bytes.NewReader(body)), ContentLength: int64(len(body))}
}

// refuse builds a 400 response without contacting the cluster. The client does not retry that status.
func refuse(r *http.Request, detail string) *http.Response {
	// A Problem holds only strings and numbers, so encoding cannot fail.
	body, _ := json.Marshal(client.Problem{Status: http.StatusBadRequest, Code: "invalid_request", Detail: detail})
	resp := Respond(r, body)
	resp.StatusCode = http.StatusBadRequest
	return resp
}
