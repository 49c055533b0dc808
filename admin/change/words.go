package change

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/amount"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// Unlimited is how people write that there is no limit.
const Unlimited = "unlimited"

// maxShownItems bounds the items of a list that a text names.
const maxShownItems = 10

// Some names the first items of a list, and counts the rest.
func Some(items []string) string {
	if more := len(items) - maxShownItems; more > 0 {
		return fmt.Sprintf("%s and %d more", strings.Join(items[:maxShownItems], ", "), more)
	}
	return strings.Join(items, ", ")
}

// abbreviations are the words of names that are written in capitals.
var abbreviations = []string{"api", "id", "ip", "mcp", "url", "usd"}

// Noun returns what people call a field or a kind of resource: base URL, MCP server.
func Noun(name string) string {
	words := strings.Split(strings.TrimSuffix(name, "_ms"), "_")
	for i, word := range words {
		if slices.Contains(abbreviations, word) {
			words[i] = strings.ToUpper(word)
		}
	}
	return strings.Join(words, " ")
}

// Singular returns the noun for one item of a list: policy, for policies.
func Singular(plural string) string {
	if stem, ok := strings.CutSuffix(plural, "ies"); ok {
		return stem + "y"
	}
	return strings.TrimSuffix(plural, "s")
}

// label returns what people call the setting, in an object with a label.
func (s *Setting) label(around string) string {
	own := cmp.Or(s.Tag("label"), Noun(s.Name))
	if rule := s.Tag("rule"); rule != "" {
		own = rule + "ed %s"
	}
	if !strings.Contains(own, "%s") {
		own = "%s " + own
	}
	return strings.TrimSpace(strings.Replace(own, "%s", around, 1))
}

// Label returns what people call the setting, without the object that has it.
func (s *Setting) Label() string { return s.label("") }

func (c Scope) zone() *time.Location { return cmp.Or(c.Zone, time.UTC) }

func (c Scope) decimals(capability string) int {
	if c.Decimals == nil {
		return 0
	}
	return c.Decimals(capability)
}

func (c Scope) nameOf(id string) string {
	if c.NameOf == nil {
		return id
	}
	return cmp.Or(c.NameOf(id), id)
}

// Amount writes an amount for people.
func (c Scope) Amount(capability string, n int64) string {
	return amount.Words(capability, n, c.decimals(capability))
}

// Text writes a field as commands and files take it. It is empty if the field is.
func (c Scope) Text(f Field) string {
	switch value := f.Value.(type) {
	case []any:
		return "[" + Some(each(f, value, c.Text)) + "]"
	case json.Number:
		if n, err := value.Int64(); err == nil && f.Capability != "" {
			return amount.Decimal(n, c.decimals(f.Capability))
		}
	case string:
		if t, err := time.Parse(time.RFC3339, value); err == nil {
			return t.In(c.zone()).Format(time.RFC3339)
		}
	}
	if f.Unlimited {
		return Unlimited
	}
	return plain(f.Value)
}

// each writes the items of a field's list.
func each(f Field, items []any, write func(Field) string) []string {
	texts := make([]string, len(items))
	for i, item := range items {
		f.Value = item
		texts[i] = write(f)
	}
	return texts
}

// Words writes a field for people. It is empty if the field is, and has no default.
func (c Scope) Words(f Field) string {
	if !f.exists() && f.unset != "" {
		f.Value = Decode([]byte(`{"v":` + f.unset + `}`))["v"] // a number or a switch
		f.Value = cmp.Or(f.Value, any(f.unset))
	}
	switch value := f.Value.(type) {
	case bool:
		return map[bool]string{true: "on", false: "off"}[value]
	case []any:
		return Some(each(f, value, c.Words))
	case Object:
		return c.objectWords(f.Setting, value)
	case json.Number:
		n, err := value.Int64()
		switch unit := f.Setting.Tag("unit"); {
		case err != nil:
		case f.Capability != "":
			return c.Amount(f.Capability, n)
		case unit == "percent":
			return string(value) + "%"
		case unit == "ms":
			return duration(n)
		}
	case string:
		if t, err := time.Parse(time.RFC3339, value); err == nil {
			return moment(t, c.zone())
		}
		if strings.HasPrefix(value, "key_") {
			return c.nameOf(value)
		}
	}
	return c.Text(f)
}

// objectWords writes an object in a list: (from gpt-5, to gpt-5-mini).
func (c Scope) objectWords(s *Setting, o Object) string {
	var parts []string
	for _, name := range sorting.Keys(o) {
		if f := s.fieldOf(name, o[name]); f.Says(o[name]) {
			parts = append(parts, f.Label()+" "+c.Words(Field{Setting: f, Value: o[name]}))
		}
	}
	return "(" + strings.Join(parts, ", ") + ")"
}

func moment(t time.Time, zone *time.Location) string {
	return t.In(zone).Format("2 Jan 2006 15:04")
}

func duration(ms int64) string {
	switch {
	case ms%60_000 == 0 && ms != 0:
		return fmt.Sprintf("%d min", ms/60_000)
	case ms%1000 == 0:
		return fmt.Sprintf("%d s", ms/1000)
	}
	return fmt.Sprintf("%d ms", ms)
}

// Describe returns a difference as people read it.
func (c Scope) Describe(d Difference) client.ChangeWords {
	from, to := c.Words(d.From), c.Words(d.To)
	if d.From.Value == true || d.To.Value == true { // a switch that is left out is off
		from, to = cmp.Or(from, "off"), cmp.Or(to, "off")
	}
	return client.ChangeWords{Setting: d.To.Label, From: from, To: to}
}

// Sentence says what a resource loses. title names the resource: policy careful, or the daily budget of web.
func (c Scope) Sentence(title string, l Loss) string {
	words, reason := c.Describe(l.Difference), ""
	if l.Omitted {
		reason = " because it was left out"
	}
	switch l.Kind {
	case LostItem:
		return fmt.Sprintf("The %s of %s, with a limit of %s, is removed%s.", l.From.itemWords, title, words.From, reason)
	case LostEntry:
		return fmt.Sprintf("The %s of %s, which was %s, is removed%s.", words.Setting, title, words.From, reason)
	case LostMembers:
		gone := l.From
		gone.Value = l.Members
		return fmt.Sprintf("%s loses %s from its %s.", capitalized(title), c.Words(gone), words.Setting)
	}
	if lost := l.From.Setting.Tag("lost"); lost != "" {
		return fmt.Sprintf("%s %s.", capitalized(title), strings.Replace(lost, "%s", words.From, 1))
	}
	sentence := fmt.Sprintf("%s changes its %s from %s to %s%s.", capitalized(title), words.Setting, words.From, cmp.Or(words.To, "none"), reason)
	return strings.TrimSpace(sentence + " " + l.From.Setting.Tag("cleared"))
}

// capitalized begins a sentence with a resource's title.
func capitalized(title string) string { return strings.ToUpper(title[:1]) + title[1:] }

// periodAdjectives name the periods of budgets.
var periodAdjectives = map[string]string{
	"minute": "per-minute", "hour": "hourly", "day": "daily", "week": "weekly", "month": "monthly", "quarter": "quarterly", "year": "yearly", "never": "lifetime",
}

// BudgetWords names a budget for people: daily budget for claude-opus-* of ada@example.com in web. It names the time
// zone only if that is not the account's.
func (c Scope) BudgetWords(b Budget) string {
	words := cmp.Or(periodAdjectives[b.Cadence.Every], b.Cadence.Every)
	if b.Cadence.Count > 1 {
		words = fmt.Sprintf("%d-%s", b.Cadence.Count, b.Cadence.Every)
	}
	if b.Capability != schema.CapUSD {
		words += " " + strings.ReplaceAll(b.Capability, "_", " ")
	}
	words += " budget"
	if len(b.Models) > 0 {
		words += " for " + Some(b.Models)
	}
	var periods []string
	if b.zone() != c.zone().String() && b.Cadence.Every != string(schema.EveryNever) {
		periods = append(periods, b.zone())
	}
	if b.Cadence.Anchor != nil {
		periods = append(periods, "from "+moment(*b.Cadence.Anchor, Location(b.zone())))
	}
	if len(periods) > 0 {
		words += " (" + strings.Join(periods, ", ") + ")"
	}
	if b.Entity != "" {
		words += " of " + c.Spender(b.Entity, b.Subject)
	}
	if len(b.Scope) > 0 {
		words += " with " + Some(b.Scope)
	}
	return words
}

// Spender names whose budget it is: web, ada@example.com in web, or end user u-17.
func (c Scope) Spender(entity, subject string) string {
	name, value, _ := strings.Cut(subject, ":")
	if name == schema.SubjectProvider {
		name = "provider"
	}
	if name == schema.SubjectTool {
		name = "coding_tool"
	}
	if name != schema.SubjectMember {
		value = Noun(name) + " " + value
	}
	switch {
	case subject == "":
		return c.nameOf(entity)
	case entity == c.Account:
		return value
	}
	return value + " in " + c.nameOf(entity)
}

// itemWords names an item of a list: daily budget, or rate limit on requests/minute.
func (c Scope) itemWords(s *Setting, item Object) string {
	if s.IsBudget() {
		return strings.TrimSpace(s.Tag("item") + " " + c.BudgetWords(BudgetOf(item)))
	}
	return Singular(s.Label()) + " on " + s.NameOf(item)
}
