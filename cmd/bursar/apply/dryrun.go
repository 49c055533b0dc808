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

// dryRun is the transport of apply --dry-run. The same code runs as without the flag, and each of its writes
// is compared with what is stored instead of being sent.
//
// Invariant: only GET requests, previews and dry runs of imports reach the cluster.
type dryRun struct {
	sender   *cli.Conn // whose requests are sent
	writer   *cli.Conn // whose writes are compared
	over     http.RoundTripper
	decimals func(capability string) int
	declared func(client.Capability) // that the file would write
	previews *cli.ChangeTransport    // nil: the command only reads, as an export does

	mu         sync.Mutex
	stored     map[string]map[string]change.Object // the items of a list by name, by the list's path
	assumed    assumptions
	isNew      map[[2]string]bool // the accounts and policies that the file would create, by account and policy
	part       *batchPart         // that is being written; may be nil
	refusals   map[string]bool    // that have been printed
	changes    []plannedChange
	members    map[string]int             // see noteMember
	isReadOnly bool                       // a preview was forbidden
	removals   []unlisted                 // of --prune
	effects    map[string]*accountEffects // by account
	same       int
	secrets    int // objects with a secret, which cannot be compared
}

// dryRunOf returns the dry run to which a connection belongs, or nil if the connection sends its writes.
func dryRunOf(s *cli.Conn) *dryRun {
	d, _ := s.Comparison.(*dryRun)
	return d
}

// plannedChange is an object that a file would create or change.
type plannedChange struct {
	Action  string        `json:"action"` // create or change
	Kind    string        `json:"kind"`
	Account string        `json:"account,omitempty"`
	Name    string        `json:"name"`
	Fields  []fieldChange `json:"fields"`
}

// resourceAt returns the kind at a path, in which collections and ids alternate, with its account and last id.
func resourceAt(path string) (k *kind, account, id string) {
	_, rest, _ := strings.Cut(path, "/v1/")
	segments := strings.Split(rest, "/")
	for i := 1; i < len(segments); i += 2 {
		if id, _ = url.PathUnescape(segments[i]); i == 1 && segments[0] == "accounts" {
			account = id
		}
	}
	route := segments[(len(segments)-1)/2*2]
	if segments[0] == "prices" && len(segments) > 1 { // a model's name may have slashes
		route = segments[1]
	}
	for _, k := range Kinds() {
		if k.route == route {
			return k, account, id
		}
	}
	return new(kind), account, id
}

// RoundTrip implements http.RoundTripper.
func (d *dryRun) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.Method == http.MethodGet {
		resp, err := d.over.RoundTrip(r)
		isMissing := err == nil && (resp.StatusCode == http.StatusNotFound || resp.StatusCode == http.StatusForbidden) // as it is for a member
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
	if refused, ok := err.(readRefused); ok { // as it is: nobody wraps it
		return refused.Response, nil
	}
	return cli.Respond(r, body), err
}

// isBelowNew reports whether a path is in an account, or of the bindings of a policy, that the file would create.
func (d *dryRun) isBelowNew(path string) bool {
	r, account, id := resourceAt(path)
	d.mu.Lock()
	defer d.mu.Unlock()
	isItsPolicy := r.key == "bindings" && d.isNew[[2]string{account, id}]
	return d.isNew[[2]string{account, ""}] || isItsPolicy
}

// readRefused is the response to a read that a comparison needs. It becomes the response to the write.
type readRefused struct{ *http.Response }

func (e readRefused) Error() string { return e.Status }

// read gets the path of a write. It returns nil after a 404.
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

// compare notes what a write would change. The comparison needs only the right to read. Where there is a preview, that
// rules out what differs only in spelling, and spares reading what is new or unchanged.
func (d *dryRun) compare(write *http.Request, body []byte) error {
	r, account, id := resourceAt(write.URL.EscapedPath())
	planned := &plannedWrite{
		Write: cli.WriteOf(write, body), kind: r, account: account, id: id, isBulk: isBulk(write, r),
	}
	planned.items = []change.Object{change.Decode(body)}
	if planned.isBulk {
		planned.items = change.Objects(planned.items[0][r.key])
	}
	if r.key == "prices" { // a model's name may have slashes
		_, planned.id, _ = strings.Cut(write.URL.Path, "/overrides/")
	}
	planned.isStored = d.listed(r, id) != nil
	preview := d.preview(write, planned)
	if !r.previewed { // fileWriter.differs has compared it, so this is for the warnings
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
	setting, items := r.Declare(), planned.items
	isWhole := !preview.Sample && len(preview.Resources) >= len(items)
	isAssumed := d.isBelowNew(write.URL.EscapedPath()) // there, the preview compares with what is only assumed
	scope := change.Scope{Account: account, Decimals: d.decimals, Numbered: true}
	creates, changes := false, false
	for i, item := range items {
		c := plannedChange{Action: "change", Kind: r.Noun, Account: account, Name: cmp.Or(setting.NameOf(item), id)}
		switch r.Noun {
		case "key":
			c.Name = keyName(item)
		case "capability":
			var x client.Capability
			_ = json.Unmarshal(change.Encode(item), &x) // it was written from one
			d.declared(x)
		}
		previewed := ""
		if isWhole && (!isAssumed || preview.Resources[i].Action == "create") {
			previewed = preview.Resources[i].Action
		}
		var stored change.Object
		if previewed != "create" && previewed != "none" && !isAssumed {
			var err error
			if stored, err = d.storedAt(write, r, setting, c.Name); err != nil {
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

// isBulk reports whether a write's body lists objects under their kind's key.
func isBulk(write *http.Request, k *kind) bool {
	_, rest, _ := strings.Cut(write.URL.EscapedPath(), "/v1/")
	endsWithCollection := strings.Count(rest, "/")%2 == 0
	return k.PutAll != nil && endsWithCollection
}

// hasChange reports whether a preview has a change of a resource in the field with which a path begins.
func hasChange(p *client.Preview, of client.WriteResult, path string) bool {
	top := func(path string) string { return path[:strings.IndexAny(path+".", ".[")] }
	return slices.ContainsFunc(p.Changes, func(c client.FieldChange) bool { return c.ID == of.ID && top(c.Field) == top(path) })
}

// listed returns an object from the list that the file is being compared with, or nil.
func (d *dryRun) listed(k *kind, name string) any {
	if l := d.writer.Listed; l != nil && l.Kind == k.key {
		return l.ByName[name]
	}
	return nil
}

// storedAt returns the object that a write would replace, or nil.
func (d *dryRun) storedAt(write *http.Request, r *kind, setting *change.Setting, name string) (change.Object, error) {
	if write.Method != http.MethodPut {
		return nil, nil
	}
	if listed := d.listed(r, name); listed != nil && r.key != "keys" { // a key's path says which one it is
		return change.ObjectOf(listed), nil
	}
	if !isBulk(write, r) {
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
			if item["policy"] == nil { // a file cannot name a policy's budget
				all[setting.NameOf(item)] = item
			}
		}
		query.Set("after", change.Text(page["next"]))
	}
	d.stored[write.URL.Path] = all
	return all[name], nil
}

// preview asks the cluster what a write would do after the earlier ones, and prints its warnings. The preview is empty
// if the caller may only read.
func (d *dryRun) preview(write *http.Request, planned *plannedWrite) client.Preview {
	if d.previews == nil {
		return client.Preview{}
	}
	earlier, isCut := d.assumed.before(write.Context(), planned)
	ask := client.PreviewRequest{Write: planned.Write, After: earlier}
	p := d.previews.Preview(write, ask)
	d.previews.Print(slices.DeleteFunc(slices.Clone(p.Warnings), cli.IsOfCallers)) // see warnOfEffects
	if !isCut {
		d.warnOfRefusal(write, d.previews.Refusal)
	}
	return p
}

// warnOfRefusal prints why a write's preview was refused. It is no error, because a preview assumes only what the file
// creates, and not what it changes.
func (d *dryRun) warnOfRefusal(write *http.Request, refusal client.Problem) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.part.renumber(&refusal)
	hasNoPreview := slices.ContainsFunc(refusal.Errors, func(e client.FieldError) bool { return e.Field == "path" })
	if refusal.Detail == "" || hasNoPreview || d.refusals[refusal.Detail] {
		return
	}
	d.refusals[refusal.Detail] = true // each write that assumes this one fails alike
	_, path, _ := strings.Cut(write.URL.Path, "/v1/")
	d.previews.Print([]client.WriteWarning{{Detail: "apply may fail at " + path + ": " + refusal.Error()}})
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

// report prints the changes, as a diff or as JSON.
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

// compareWrites calls write with a connection that sends no writes, and returns what they would change.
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
	units := s.Quiet() // a file of lines is read while its writes are compared
	d.decimals = func(capability string) int { return units.Decimals(ctx, capability).Decimals }
	d.declared = func(c client.Capability) { units.KnownCapabilities()[c.ID] = c }
	return d, write(&dry, &applied{})
}
