package apply

import (
	"cmp"
	"errors"
	"fmt"
	"reflect"
	"strings"

	"github.com/bursar-dev/bursar/admin/change"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// applied is the result of "bursar apply": counts of the applied entries, in printing order, and any new secrets.
type applied struct {
	EntityTypes  int `json:"entity_types"`
	Capabilities int `json:"capabilities"`
	Accounts     int `json:"accounts"`
	Entities     int `json:"entities"`
	Assignments  int `json:"assignments" label:"budgets"`
	Policies     int `json:"policies"`
	Keys         int `json:"keys"`
	Defaults     int `json:"defaults,omitempty"`
	Trusts       int `json:"trusts,omitempty"`
	Invoices     int `json:"invoice_settings,omitempty"`
	Providers    int `json:"providers,omitempty"`
	MCPServers   int `json:"mcp_servers,omitempty"`
	Guardrails   int `json:"guardrails,omitempty"`
	CostReports  int `json:"cost_reports,omitempty"`
	Members      int `json:"members,omitempty"`

	// More counts the entries of resource types that have no field above, by the type's key in the file.
	More map[string]int `json:"more,omitempty"`

	Invitations  []newInvitation `json:"invitations,omitempty"`
	Secrets      []newSecret     `json:"secrets,omitempty"` // Secrets holds the secrets of new API keys.
	OtherSecrets []otherSecret   `json:"other_secrets,omitempty"`
	Removed      []unlisted      `json:"removed,omitempty"`
	Others       []*otherGroup   `json:"not_in_file,omitempty"`

	pruning *pruning
	invited map[[2]string]int // invited maps an account and an email address to an index in Invitations.
}

func (a *applied) count(k *kind, n int) {
	if f := change.Of[applied]().Field(cmp.Or(k.countAs, k.key)); f != nil {
		*reflect.ValueOf(a).Elem().FieldByIndex(f.Index).Addr().Interface().(*int) += n
		return
	}
	if a.More == nil {
		a.More = map[string]int{}
	}
	a.More[k.key] += n
}

// report prints the result of "bursar apply". After a failure, it adds the result so far to the returned error.
func (a *applied) report(s *cli.Conn, err error) error {
	// CI jobs log error messages, so with JSON output the new secrets go only into the JSON, and not into the error.
	if err != nil && s.Format == cli.OutputJSON {
		return errors.Join(fmt.Errorf("%w\n%s", err, a.counts()), cli.WriteJSON(s.Out, a))
	}
	if err != nil {
		return fmt.Errorf("%w\n%s", err, a)
	}
	if s.Format == cli.OutputJSON {
		return cli.WriteJSON(s.Out, a)
	}
	printOthers(s.Warnings, a.Others)
	_, err = fmt.Fprintln(s.Out, a)
	return err
}

func (a *applied) counts() string {
	var counts []string
	for _, f := range change.Of[applied]().Fields {
		n, isCount := reflect.ValueOf(a).Elem().FieldByIndex(f.Index).Interface().(int)
		isShown := n > 0 || f.Tag("json") == f.Name
		if f.Name == "policies" || f.Name == "keys" {
			isShown = a.Policies+a.Keys > 0
		}
		if isCount && isShown {
			counts = append(counts, fmt.Sprint(f.Label(), " ", n))
		}
	}
	for _, key := range sorting.Keys(a.More) {
		counts = append(counts, fmt.Sprint(change.Noun(key), " ", a.More[key]))
	}
	text := "Applied: " + strings.Join(counts, ", ") + "."
	if a.pruning != nil {
		text += fmt.Sprintf("\nRemoved: %d.", len(a.Removed))
	}
	return text
}

// String returns the counts, followed by the new invitation links and secrets in plain text.
func (a *applied) String() string {
	var text strings.Builder
	text.WriteString(a.counts())
	for _, i := range a.Invitations {
		fmt.Fprintf(&text, "\nInvitation of %s to %s: %s", i.Email, i.Account, i.Link)
	}
	for _, k := range a.Secrets {
		fmt.Fprintf(&text, "\nNew key %s of %s in %s: %s", k.Name, k.Entity, k.Account, k.Secret)
	}
	for _, x := range a.OtherSecrets {
		fmt.Fprintf(&text, "\nNew %s in %s: %s", x.Name, x.Account, x.Secret)
	}
	return text.String()
}
