package apply

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"

	"github.com/bursar-dev/bursar/admin/change"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
)

// dryRun is the HTTP transport of "bursar apply --dry-run". The command runs the same code as without the flag, but
// dryRun compares each write with the stored object and does not send the write.
//
// Invariant: only GET requests, previews and dry runs of imports reach the cluster.
type dryRun struct {
	sender   *cli.Conn // sender is the real connection to the cluster.
	writer   *cli.Conn // writer is the connection whose writes are intercepted.
	over     http.RoundTripper
	decimals func(capability string) int
	// declared registers a metric that the file defines, so that later amounts are shown with its decimal places.
	declared func(client.Capability)
	previews *cli.ChangeTransport // previews is nil if the command only reads, as an export does.

	mu      sync.Mutex
	stored  map[string]map[string]change.Object // stored caches objects by list URL and by name.
	assumed assumptions
	isNew   map[[2]string]bool // isNew marks new accounts and policies, by account and policy ID.
	// part maps the items of the bulk write being compared to their positions in the file's batch, from which unchanged
	// items were dropped. It is nil if there is no such mapping.
	part     *batchPart
	refusals map[string]bool // refusals holds the error messages already printed.
	changes  []plannedChange
	// members maps an account and email address to an index in changes, or to -1 for an unchanged member.
	members map[string]int
	// isReadOnly is true once the cluster has refused a preview for lack of permission.
	isReadOnly bool
	removals   []unlisted                 // removals lists the objects that --prune would remove.
	effects    map[string]*accountEffects // effects collects the writes of each account.
	same       int
	secrets    int // secrets counts the existing objects whose secrets could not be compared.
}

// compareWrites performs a dry run. It calls write with a connection that sends no writes, and returns the changes that
// the writes would make.
func compareWrites(ctx context.Context, s *cli.Conn, write func(*cli.Conn, *applied) error) (*dryRun, error) {
	d := &dryRun{
		sender: s, over: http.DefaultTransport, previews: s.Changes,
		stored: map[string]map[string]change.Object{}, members: map[string]int{}, refusals: map[string]bool{},
		effects: map[string]*accountEffects{}, isNew: map[[2]string]bool{},
		assumed: assumptions{reader: s.Quiet(), byAccount: map[string]*creations{}},
	}
	d.assumed.reader.MaxListed = maxOthersRead
	a, err := s.Reconnect(client.WithHTTPClient(&http.Client{Transport: d}))
	if err != nil {
		return nil, err
	}
	defer a.Close()
	dry := *s
	dry.Admin, dry.IsDryRun, dry.Comparison = a, true, d
	d.writer = &dry
	// Metrics are looked up on a separate connection, because an NDJSON file is read while its writes are compared.
	units := s.Quiet()
	d.decimals = func(capability string) int { return units.Decimals(ctx, capability).Decimals }
	d.declared = func(c client.Capability) { units.KnownCapabilities()[c.ID] = c }
	return d, write(&dry, &applied{})
}

// dryRunOf returns the dry run that intercepts a connection's writes, or nil if the connection really sends its writes.
func dryRunOf(s *cli.Conn) *dryRun {
	d, _ := s.Comparison.(*dryRun)
	return d
}

// RoundTrip forwards a GET request to the cluster. Any other request is compared with the stored objects, and is
// answered with its own body. A GET below an account or policy that the file would create yields an empty object.
func (d *dryRun) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.Method == http.MethodGet {
		resp, err := d.over.RoundTrip(r)
		// 403 counts as missing too, because a member gets 403 for an account that does not exist.
		isMissing := err == nil && (resp.StatusCode == http.StatusNotFound || resp.StatusCode == http.StatusForbidden)
		if isMissing && d.isBelowNew(r.URL.EscapedPath()) {
			resp.Body.Close()
			return cli.Respond(r, []byte("{}")), nil
		}
		return resp, err
	}
	defer r.Body.Close()
	body, err := io.ReadAll(r.Body)
	if err == nil {
		err = d.compare(r, body)
	}
	if refused, ok := err.(readRefused); ok { // A type assertion is enough, because readRefused is never wrapped.
		return refused.Response, nil
	}
	return cli.Respond(r, body), err
}

// resourceAt parses an API path, in which collection names and IDs alternate. It returns the resource type, the account
// and the last ID in the path. An unknown path yields an empty kind, never nil.
func resourceAt(path string) (k *kind, account, id string) {
	_, rest, _ := strings.Cut(path, "/v1/")
	segments := strings.Split(rest, "/")
	for i := 1; i < len(segments); i += 2 {
		if id, _ = url.PathUnescape(segments[i]); i == 1 && segments[0] == "accounts" {
			account = id
		}
	}
	route := segments[(len(segments)-1)/2*2]
	// A price's path is prices/overrides/MODEL, and MODEL may contain slashes, so take the second segment.
	if segments[0] == "prices" && len(segments) > 1 {
		route = segments[1]
	}
	for _, k := range Kinds() {
		if k.route == route {
			return k, account, id
		}
	}
	return new(kind), account, id
}

// isBulk reports whether a request writes a list of objects, as in {"entities": [...]}, and not a single object.
func isBulk(write *http.Request, k *kind) bool {
	_, rest, _ := strings.Cut(write.URL.EscapedPath(), "/v1/")
	endsWithCollection := strings.Count(rest, "/")%2 == 0
	return k.PutAll != nil && endsWithCollection
}

// isBelowNew reports whether a URL path lies inside an account that the file would create, or names the bindings of a
// policy that the file would create.
func (d *dryRun) isBelowNew(path string) bool {
	k, account, id := resourceAt(path)
	d.mu.Lock()
	defer d.mu.Unlock()
	isItsPolicy := k.key == "bindings" && d.isNew[[2]string{account, id}]
	return d.isNew[[2]string{account, ""}] || isItsPolicy
}

// readRefused holds the error response to a GET that a dry run needed. The intercepted write gets that response.
type readRefused struct{ *http.Response }

func (e readRefused) Error() string { return e.Status }

// read sends a GET to the URL of an intercepted write, and returns the response's object, or nil after a 404.
func (d *dryRun) read(write *http.Request, query url.Values) (change.Object, error) {
	r := write.Clone(write.Context())
	r.Method, r.Body, r.GetBody, r.ContentLength, r.URL.RawQuery = http.MethodGet, nil, nil, 0, query.Encode()
	resp, err := d.over.RoundTrip(r)
	if err != nil {
		return nil, err
	}
	if resp.StatusCode != http.StatusOK && resp.StatusCode != http.StatusNotFound {
		return nil, readRefused{resp}
	}
	defer resp.Body.Close()
	if resp.StatusCode == http.StatusNotFound {
		return nil, nil
	}
	var body json.RawMessage
	err = json.NewDecoder(resp.Body).Decode(&body)
	return change.Decode(body), err
}

// compare records what an intercepted write would change, and needs only read permission. If the cluster previews the
// write, compare uses the preview to ignore values that are merely spelled differently (1.5 and 1.50), and to avoid
// fetching objects that are new or unchanged.
func (d *dryRun) compare(write *http.Request, body []byte) error {
	k, account, id := resourceAt(write.URL.EscapedPath())
	planned := &plannedWrite{
		Write: cli.WriteOf(write, body), kind: k, account: account, id: id, isBulk: isBulk(write, k),
	}
	planned.items = []change.Object{change.Decode(body)}
	if planned.isBulk {
		planned.items = change.Objects(planned.items[0][k.key])
	}
	if k.key == "prices" { // Take the whole rest of the path as the ID, because a model's name may contain slashes.
		_, planned.id, _ = strings.Cut(write.URL.Path, "/overrides/")
	}
	planned.isStored = d.listed(k, id) != nil
	preview := d.preview(write, planned)
	if !k.previewed { // fileWriter.differs compares entries of this type, so use the preview only for its warnings.
		ofCallers := slices.DeleteFunc(preview.Warnings,
			func(w client.WriteWarning) bool { return !cli.IsOfCallers(w) })
		if len(ofCallers) > 0 {
			d.noteWrite(account, planned.Write, ofCallers)
		}
		if d.previews.Previewed() {
			d.assumed.add(write.Context(), planned)
		}
		return nil
	}
	setting, items := k.Declare(), planned.items
	isWhole := !preview.Sample && len(preview.Resources) >= len(items)
	// In an account or policy that the file would create, nothing is stored yet, so every object counts as new.
	isAssumed := d.isBelowNew(write.URL.EscapedPath())
	scope := change.Scope{Account: account, Decimals: d.decimals, Numbered: true}
	creates, changes := false, false
	for i, item := range items {
		c := plannedChange{Action: "change", Kind: k.Noun, Account: account, Name: cmp.Or(setting.NameOf(item), id)}
		switch k.Noun {
		case "key":
			c.Name = keyName(item)
		case "capability":
			var x client.Capability
			_ = json.Unmarshal(change.Encode(item), &x) // The item was encoded from a Capability, so it decodes.
			d.declared(x)
		}
		previewed := ""
		if isWhole && (!isAssumed || preview.Resources[i].Action == "create") {
			previewed = preview.Resources[i].Action
		}
		var stored change.Object
		if previewed != "create" && previewed != "none" && !isAssumed {
			var err error
			if stored, err = d.storedAt(write, k, setting, c.Name); err != nil {
				return err
			}
		}
		if previewed != "none" {
			c.Fields = fieldChanges(scope, setting, stored, item)
		}
		if previewed == "change" {
			c.Fields = slices.DeleteFunc(c.Fields, func(f fieldChange) bool { return !hasChange(&preview, preview.Resources[i], f.Field) })
		}
		if stored == nil && previewed != "none" {
			c.Action, creates = "create", true
		}
		changes = changes || len(c.Fields) > 0
		if k.key == "entities" && c.Action != "create" {
			isArchived, err := d.isArchived(write, planned, c.Name)
			if err != nil {
				return err
			}
			if isArchived {
				c.Fields = append(c.Fields, archivedChange)
				warnOfArchived(d.sender, account, c.Name)
			}
		}
		d.note(c, hasUncomparedSecret(setting, stored, item))
	}
	if creates || changes {
		d.noteWrite(account, planned.Write, preview.Warnings)
	}
	if creates && d.previews != nil {
		d.assumed.add(write.Context(), planned)
	}
	return nil
}

// hasChange reports whether a preview shows a change to a resource's field. Only the top-level field of path is
// compared, such as "models" for "models.block".
func hasChange(p *client.Preview, resource client.WriteResult, path string) bool {
	top := func(path string) string { return path[:strings.IndexAny(path+".", ".[")] }
	return slices.ContainsFunc(p.Changes, func(c client.FieldChange) bool { return c.ID == resource.ID && top(c.Field) == top(path) })
}

// listed returns the named object from the list that readList has fetched, or nil if that list lacks the object.
func (d *dryRun) listed(k *kind, name string) any {
	if l := d.writer.Listed; l != nil && l.Kind == k.key {
		return l.ByName[name]
	}
	return nil
}

// storedAt returns the stored object that a write would replace, or nil if the write would create the object.
func (d *dryRun) storedAt(write *http.Request, k *kind, setting *change.Setting, name string) (change.Object, error) {
	if write.Method != http.MethodPut {
		return nil, nil
	}
	// API keys can share a name, so a key is read by the ID in the write's path.
	if listed := d.listed(k, name); listed != nil && k.key != "keys" {
		return change.ObjectOf(listed), nil
	}
	if !isBulk(write, k) {
		return d.read(write, nil)
	}
	if l := d.writer.Listed; l != nil && l.IsWhole {
		return nil, nil
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if all, ok := d.stored[write.URL.Path]; ok {
		return all[name], nil
	}
	all, query := map[string]change.Object{}, url.Values{"limit": {"1000"}}
	for more := true; more; more = query.Get("after") != "" {
		page, err := d.read(write, query)
		if err != nil {
			return nil, err
		}
		for _, item := range change.Objects(page["items"]) {
			if item["policy"] == nil { // Skip the budgets that a policy created, which a file cannot name.
				all[setting.NameOf(item)] = item
			}
		}
		query.Set("after", change.Text(page["next"]))
	}
	d.stored[write.URL.Path] = all
	return all[name], nil
}

// preview asks the cluster what a write would do after the file's earlier writes, and prints the warnings. The preview
// is empty if the user has only read permission.
func (d *dryRun) preview(write *http.Request, planned *plannedWrite) client.Preview {
	if d.previews == nil {
		return client.Preview{}
	}
	earlier, isCut := d.assumed.before(write.Context(), planned)
	ask := client.PreviewRequest{Write: planned.Write, After: earlier}
	p := d.previews.Preview(write, ask)
	// Warnings about blocked or newly allowed calls are printed later, by warnOfEffects.
	d.previews.Print(slices.DeleteFunc(slices.Clone(p.Warnings), cli.IsOfCallers))
	if !isCut {
		d.warnOfRefusal(write, d.previews.Refusal)
	}
	return p
}

// warnOfRefusal prints why the cluster refused the preview of a write. The refusal is only a warning, because the real
// write may still succeed: a preview sees the objects that earlier entries create, but not their changes to existing
// objects.
func (d *dryRun) warnOfRefusal(write *http.Request, refusal client.Problem) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.part.renumber(&refusal)
	hasNoPreview := slices.ContainsFunc(refusal.Errors, func(e client.FieldError) bool { return e.Field == "path" })
	if refusal.Detail == "" || hasNoPreview || d.refusals[refusal.Detail] {
		return
	}
	// Print the message only once, because later previews that include the refused write fail in the same way.
	d.refusals[refusal.Detail] = true
	_, path, _ := strings.Cut(write.URL.Path, "/v1/")
	d.previews.Print([]client.WriteWarning{{Detail: "apply may fail at " + path + ": " + refusal.Error()}})
}

// plannedChange is an object that a file would create or change.
type plannedChange struct {
	Action  string        `json:"action"` // Action is "create" or "change".
	Kind    string        `json:"kind"`
	Account string        `json:"account,omitempty"`
	Name    string        `json:"name"`
	Fields  []fieldChange `json:"fields"`
}

func (d *dryRun) note(c plannedChange, hasSecret bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if hasSecret && c.Action == "change" {
		d.secrets++
	}
	if c.Action == "change" && len(c.Fields) == 0 {
		d.same++
		return
	}
	d.changes = append(d.changes, c)
	switch {
	case c.Action != "create":
	case c.Kind == "account":
		d.isNew[[2]string{c.Account, ""}] = true
	case c.Kind == "policy":
		d.isNew[[2]string{c.Account, c.Name}] = true
	}
}

// report prints the dry run's result, as a diff or as JSON.
func (d *dryRun) report(s *cli.Conn, others []*otherGroup) error {
	if s.Format == cli.OutputJSON {
		printRemovals(io.Discard, s.Warnings, d.removals)
		return cli.WriteJSON(s.Out, map[string]any{
			"changes": append([]plannedChange{}, d.changes...), "unchanged": d.same, "secrets_not_compared": d.secrets,
			"removals": append([]unlisted{}, d.removals...), "not_in_file": others,
		})
	}
	created := 0
	for _, c := range d.changes {
		sign, where := "~", ""
		if c.Action == "create" {
			sign, created = "+", created+1
		}
		if c.Account != "" && c.Account != c.Name {
			where = " in " + c.Account
		}
		fmt.Fprintf(s.Out, "%s %s %s\n", sign, c.Kind, cli.Visible(c.Name+where))
		for _, f := range c.Fields {
			if c.Action == "create" {
				fmt.Fprintf(s.Out, "    %s: %s\n", cli.Visible(f.Field), cli.Visible(f.To))
			} else {
				fmt.Fprintf(s.Out, "    %s: %s -> %s\n", cli.Visible(f.Field), cli.Visible(cmp.Or(f.From, "(default)")),
					cli.Visible(cmp.Or(f.To, "(default)")))
			}
		}
	}
	printRemovals(s.Out, s.Warnings, d.removals)
	printOthers(s.Warnings, others)
	if d.secrets > 0 {
		fmt.Fprintf(s.Out, "The secrets in the file (%d in total) were not checked for changes, because stored secrets cannot be read back.\n", d.secrets)
	}
	counts := fmt.Sprintf("%d to create, %d to change", created, len(d.changes)-created)
	if len(d.removals) > 0 {
		counts += fmt.Sprintf(", %d to remove", len(d.removals))
	}
	_, err := fmt.Fprintf(s.Out, "Dry run: %s, %d unchanged. Nothing was written.\n", counts, d.same)
	return err
}
