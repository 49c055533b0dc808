package litellm

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/internal/input"
	"github.com/bursar-dev/bursar/internal/message"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// Export is what has been read of one installation. The zero value is ready.
type Export struct {
	configs []configText
	rows    map[kind]map[string]*row // by id
	totals  map[kind]int             // how many rows the pages of a list say that it has
	report
}

type kind string

const (
	kindKey     kind = "key"
	kindOrg     kind = "org"
	kindTeam    kind = "team"
	kindProject kind = "project"
	kindUser    kind = "user"
	kindEndUser kind = "end user"
	kindBudget  kind = "budget"
)

// limits are the columns that LiteLLM's tables share with its table of budgets. Amounts are dollars.
type limits struct {
	MaxBudget  *float64          `json:"max_budget"`
	SoftBudget *float64          `json:"soft_budget"`
	Duration   string            `json:"budget_duration"`
	ResetAt    moment            `json:"budget_reset_at"`
	Windows    []window          `json:"budget_limits"`
	PerModel   map[string]window `json:"model_max_budget"`
	RPM        *float64          `json:"rpm_limit"`
	TPM        *float64          `json:"tpm_limit"`
	TPD        *float64          `json:"tpd_limit"`
	Parallel   *float64          `json:"max_parallel_requests"`
}

// window is a further budget, whose spend LiteLLM's lists leave out. A model's has two spellings.
type window struct {
	MaxBudget *float64 `json:"max_budget"`
	Duration  string   `json:"budget_duration"`
	Limit     *float64 `json:"budget_limit"`
	Period    string   `json:"time_period"`
	ResetAt   moment   `json:"reset_at"`
}

// row is a row of any list. The tables use the same names for the same things.
type row struct {
	limits
	Token     string `json:"token"` // the SHA-256 of a key
	ProjectID string `json:"project_id"`
	UserID    string `json:"user_id"`
	TeamID    string `json:"team_id"`
	OrgID     string `json:"organization_id"`
	KeyOrgID  string `json:"org_id"`
	BudgetID  string `json:"budget_id"`

	KeyAlias     string `json:"key_alias"`
	KeyName      string `json:"key_name"` // sk-...abcd
	ProjectAlias string `json:"project_alias"`
	UserAlias    string `json:"user_alias"`
	Email        string `json:"user_email"`
	TeamAlias    string `json:"team_alias"`
	OrgAlias     string `json:"organization_alias"`

	Spend         float64        `json:"spend"`
	Models        []string       `json:"models"`
	AllowedModels []string       `json:"allowed_models"` // of a team member's budget
	Routes        []string       `json:"allowed_routes"`
	Blocked       bool           `json:"blocked"`
	Expires       moment         `json:"expires"`
	DeletedAt     moment         `json:"deleted_at"`
	Table         *row           `json:"litellm_budget_table"`
	Members       []*row         `json:"team_memberships"`
	Metadata      map[string]any `json:"metadata"`
	Permission    *permission    `json:"object_permission"`
	PermissionID  string         `json:"object_permission_id"`

	where  string   // file, position and name
	unused []string // the fields that are set and have no counterpart
}

// usedColumns are the fields of a row that are imported, or that decide no call. Any other that is set is reported.
var usedColumns = strings.Fields(`
	max_budget soft_budget budget_duration budget_reset_at budget_limits model_max_budget rpm_limit tpm_limit tpd_limit max_parallel_requests
	token project_id user_id team_id organization_id org_id budget_id key_alias key_name project_alias user_alias user_email team_alias
	organization_alias spend models allowed_models allowed_routes blocked expires deleted_at litellm_budget_table team_memberships metadata
	object_permission

	alias name description key_id key_type user_role sso_user_id password password_reset_required last_breach_check_at total_spend model_spend
	created_at created_by created_by_user updated_at updated_by settings_updated_at deleted_by last_active soft_budget_cooldown budget_reset_count
	rotation_count last_rotation_at key_count keys_count members_count admins members members_with_roles team_member_permissions teams users user keys
	projects organization_memberships litellm_organization_table litellm_project_table litellm_team_table`)

// usedPermissions are the same for a row's object_permission.
var usedPermissions = strings.Fields("object_permission_id mcp_servers mcp_access_groups mcp_tool_permissions")

// The keys of a row's metadata that are imported, and those that are known to change what LiteLLM does. The
// others may be the user's own, and are reported once for the whole export.
var (
	usedMetadata   = []string{"team_member_budget_id"}
	unusedMetadata = []string{
		"allowed_ips", "end_user_budget_id", "enforced_params", "guardrails", "logging", "model_rpm_limit", "model_tpm_limit", "tags", "temp_budget_increase",
	}
)

// moment is a time as LiteLLM writes it. Without a zone it is in UTC.
type moment struct{ time.Time }

// UnmarshalJSON implements json.Unmarshaler.
func (m *moment) UnmarshalJSON(b []byte) error {
	var text string
	if json.Unmarshal(b, &text) == nil {
		if text == "" {
			return nil
		}
		for _, zone := range []string{"Z07:00", "Z0700", "Z07", ""} {
			if t, err := time.Parse("2006-01-02T15:04:05"+zone, strings.Replace(text, " ", "T", 1)); err == nil {
				m.Time = t.UTC().Truncate(time.Millisecond)
				return nil
			}
		}
	}
	return message.New("%.40s is not a time like 2026-01-31T12:00:00Z.", b)
}

// Read adds one file: a config.yaml, or one or more responses of the management API. What is wrong
// with it becomes a problem of the plan.
func (e *Export) Read(name string, text []byte) {
	text = bytes.TrimSpace(text)
	if len(text) == 0 {
		e.problem(name, "%v", input.ErrEmpty)
		return
	}
	if text[0] != '{' && text[0] != '[' {
		e.readConfig(name, text)
		return
	}
	count := 0
	for d := json.NewDecoder(bytes.NewReader(text)); ; {
		var response json.RawMessage
		if err := d.Decode(&response); errors.Is(err, io.EOF) {
			return
		} else if err != nil {
			end := len(text)
			if syntax, ok := errors.AsType[*json.SyntaxError](err); ok {
				end = min(end, int(syntax.Offset))
			}
			e.problem(name, "The JSON is broken or cut off in line %d. Export the file again.", 1+bytes.Count(text[:end], []byte("\n")))
			return
		}
		for _, raw := range e.rowsOf(name, response) {
			count++
			e.readRow(fmt.Sprintf("%s, row %d", name, count), raw)
		}
	}
}

// rowsOf returns the rows of a list, of a page, or the one row that a value is.
func (e *Export) rowsOf(name string, response json.RawMessage) (rows []json.RawMessage) {
	var fields map[string]json.RawMessage
	if json.Unmarshal(response, &fields) != nil {
		if json.Unmarshal(response, &rows) != nil {
			e.problem(name, "This file has a JSON value that is neither a list nor an object. Export it again.")
		}
		return rows
	}
	if k := kindOf(fields); k != "" {
		return []json.RawMessage{response}
	}
	for _, k := range []kind{kindKey, kindTeam, kindUser} {
		if json.Unmarshal(fields[string(k)+"s"], &rows) != nil {
			continue
		}
		for _, field := range []string{"total_count", "total"} {
			if total := 0; json.Unmarshal(fields[field], &total) == nil {
				if e.totals == nil {
					e.totals = map[kind]int{}
				}
				e.totals[k] = max(e.totals[k], total)
			}
		}
		return rows
	}
	switch {
	case hasSettings(fields), fields["apiVersion"] != nil:
		e.readConfig(name, response)
	case fields["error"] != nil || fields["detail"] != nil:
		e.problem(name, "This file is an error response from LiteLLM. Export it again, using LiteLLM's master key.")
	default:
		e.problem(name, "This file is not a list of LiteLLM's keys, teams, users, organizations, projects, customers or budgets. Export it again, or leave it out of the import.")
	}
	return nil
}

// kindOf tells a row's table by its columns. A row also has the ids of what it belongs to, hence the order.
func kindOf(fields map[string]json.RawMessage) kind {
	has := func(name string) bool { return fields[name] != nil }
	switch {
	case has("token") || has("key_name"):
		return kindKey
	case has("project_id"):
		return kindProject
	case has("user_id") && has("blocked") && !has("user_role"):
		return kindEndUser
	case has("user_id"):
		return kindUser
	case has("team_id"):
		return kindTeam
	case has("organization_id"):
		return kindOrg
	case has("budget_id"):
		return kindBudget
	}
	return ""
}

func (e *Export) readRow(where string, raw json.RawMessage) {
	var fields map[string]json.RawMessage
	if raw[0] == '"' {
		e.problem(where, "This row has only a key's hash. Export /key/list again with return_full_object=true.")
		return
	}
	if json.Unmarshal(raw, &fields) != nil || kindOf(fields) == "" {
		e.problem(where, "This row is not a key, team, user, organization, project, customer or budget. Remove the row, or export the file again.")
		return
	}
	k, r := kindOf(fields), new(row)
	err := json.Unmarshal(raw, r)
	id, name := r.identity(k)
	if r.where = fmt.Sprintf("%s (%s %.60q)", where, k, name); k == kindKey && !isDigest(id) {
		err = message.New("This key's \"token\" field is not a SHA-256 hash (64 hex digits). Export /key/list again with return_full_object=true.")
	}
	if wrong, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		got, _, _ := strings.Cut(wrong.Value, " ")
		err = message.New("%s must be %s, but is a JSON %s.", strings.ReplaceAll(wrong.Field, "limits.", ""), wanted(wrong.Type), got)
	}
	if err == nil && id == "" {
		err = message.New("This row has no ID.")
	}
	if err != nil {
		e.problem(r.where, "%v", err)
		return
	}
	r.unused = unusedIn(fields, r.Metadata)
	e.keep(k, id, r)
}

func (e *Export) keep(k kind, id string, r *row) {
	if first := e.rows[k][id]; first != nil {
		same := *first
		if same.where = r.where; !reflect.DeepEqual(&same, r) {
			e.problem(r.where, "This row differs from %s, which has the same ID. Use files from a single export.", first.where)
		}
		return
	}
	if e.rows == nil {
		e.rows = map[kind]map[string]*row{}
	}
	if e.rows[k] == nil {
		e.rows[k] = map[string]*row{}
	}
	e.rows[k][id] = r
}

func (r *row) identity(k kind) (id, name string) {
	switch k {
	case kindKey:
		return strings.ToLower(r.Token), cmp.Or(r.KeyAlias, "sk-…"+r.end())
	case kindProject:
		id, name = r.ProjectID, r.ProjectAlias
	case kindUser, kindEndUser:
		id, name = r.UserID, cmp.Or(r.UserAlias, r.Email)
	case kindTeam:
		id, name = r.TeamID, r.TeamAlias
	case kindOrg:
		id, name = r.OrgID, r.OrgAlias
	case kindBudget:
		id = r.BudgetID
	}
	return id, cmp.Or(name, id)
}

// end returns the last characters of a key's secret, if LiteLLM has kept them.
func (r *row) end() string {
	end, ok := strings.CutPrefix(r.KeyName, "sk-...")
	if !ok || len(end) > 4 || strings.ContainsFunc(end, func(c rune) bool { return c <= ' ' || c > '~' }) {
		return ""
	}
	return end
}

func isDigest(s string) bool {
	return len(s) == 64 && strings.Trim(s, "0123456789abcdef") == "" && strings.Trim(s, "0") != ""
}

func wanted(t reflect.Type) string {
	switch t.Kind() {
	case reflect.Float64:
		return "a number"
	case reflect.String:
		return "a string"
	case reflect.Bool:
		return "true or false"
	case reflect.Slice:
		return "a list"
	}
	return "an object"
}

func unusedIn(fields map[string]json.RawMessage, metadata map[string]any) (unused []string) {
	var table map[string]json.RawMessage
	_ = json.Unmarshal(fields["litellm_budget_table"], &table) // most rows have none
	for _, columns := range []map[string]json.RawMessage{fields, table} {
		for _, name := range sorting.Keys(columns) {
			var value any
			if !slices.Contains(usedColumns, name) && json.Unmarshal(columns[name], &value) == nil && isSet(value) && !slices.Contains(unused, name) {
				unused = append(unused, name)
			}
		}
	}
	var granted map[string]any
	if json.Unmarshal(fields["object_permission"], &granted) == nil && granted != nil {
		unused = slices.DeleteFunc(unused, func(name string) bool { return name == "object_permission_id" })
	}
	for _, name := range sorting.Keys(granted) {
		if isSet(granted[name]) && !slices.Contains(usedPermissions, name) {
			unused = append(unused, "object_permission."+name)
		}
	}
	for _, name := range unusedMetadata {
		if isSet(metadata[name]) {
			unused = append(unused, "metadata."+name)
		}
	}
	return unused
}

func isSet(v any) bool {
	switch v := v.(type) {
	case []any:
		return len(v) > 0
	case map[string]any:
		return len(v) > 0
	case string:
		return v != "" && v != "{}"
	}
	return v != nil && v != false && v != 0.0
}

// sorted returns the ids of a kind's rows.
func (e *Export) sorted(k kind) []string { return sorting.Keys(e.rows[k]) }
