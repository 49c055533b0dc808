package bill

import (
	"cmp"
	"io"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"github.com/bursar-dev/bursar/internal/message"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// vendors bill by person, and their files are booked.
var vendors = map[string]Mapping{
	// The credit usage report, which has no dollars. A public sample is tools/priority/__fixtures__/agent-cost-rollup/usage-export-sample.csv
	// in https://github.com/LabVIEW-Community-CI-CD/compare-vi-cli-action
	"chatgpt": {Member: "email", Date: "date_partition", Model: "usage_type?", Amounts: cost(creditsColumn), monthFirst: true},

	// The spend report of Team and Enterprise, which has no dates: https://code.claude.com/docs/en/costs
	"claude": {Member: "user_email|email", Model: "model?", Amounts: cost("total_net_spend_usd")},

	// A team's usage events, where rows that are not billed may have a cost, too:
	// https://cursor.com/docs/account/teams/admin-api and https://github.com/preloop/preloop/pull/137
	// The second names are those of its newer export, of which https://github.com/martinp0/martinp0-tokeny-monitor has a sample.
	"cursor": {
		Member: "User|User Email|Email", Date: "Date|Event Time", Model: "Model?", Amounts: cost("Cost|Pricing Contracted"),
		Currency: "Pricing Currency?", kind: "Kind|Usage Type", monthFirst: true,
		billed:   regexp.MustCompile(`(?i)^(on.demand|usage.based)$`),
		unbilled: regexp.MustCompile(`(?i)included|free|api.key|no.charge|not.charged`),
	},

	// The AI usage report, or the detailed one, which also has Actions: https://docs.github.com/en/billing/reference/billing-reports
	"copilot": {
		Member: "username", Date: "date", Model: "model|sku?", Amounts: cost("net_amount"), kind: "product?", monthFirst: true,
		billed:   regexp.MustCompile(`(?i)copilot|^spark$|^models$|^$`),
		unbilled: regexp.MustCompile(`.`),
		units:    []string{"unit_type", "sku"},
	},
}

const creditsColumn = "usage_credits"

// aiCredits matches GitHub's unit ai-credits, and SKUs such as code_quality_ai_credit.
var aiCredits = regexp.MustCompile(`(?i)(^|[ _-])ai[ _-]?credits?$`)

var errUnknownVendor = message.New("Bursar recognizes only the exports of ChatGPT, Claude, Copilot and Cursor. " +
	"For any other export, enter the vendor's name and a column mapping, such as member=Email,cost=Amount,date=Day.")

// IsVendor reports whether the columns of a vendor's usage are known.
func IsVendor(name string) bool { return vendors[name].Member != "" }

// VendorOf returns the vendor whose headings a file has.
func VendorOf(in io.Reader, o *Options) (vendor string, err error) {
	fits := func(h *header) error {
		for _, vendor = range sorting.Keys(vendors) {
			if vendors[vendor].in(h).missing(h) == "" {
				return nil
			}
		}
		return cmp.Or[error](checkNotPersonal(h), message.New("The file has the columns %s. %w", listed(h.names), errUnknownVendor))
	}
	err = findHeaderIn(in, o, fits)
	return vendor, err
}

// findHeaderIn returns nil if a file has a header that fits does not refuse.
func findHeaderIn(in io.Reader, o *Options, fits func(*header) error) error {
	_, _, err := openFile(in, o, func(r *reader, text io.Reader) error {
		_, err := r.openText(text, fits)
		return err
	})
	return err
}

// checkNotPersonal refuses what Cursor exports for one user.
func checkNotPersonal(h *header) error {
	team := vendors["cursor"].in(h)
	personal := *team
	personal.Member = ""
	if team.missing(h) != "" && personal.missing(h) == "" {
		return message.New("There is no column \"User\", so this looks like Cursor's export for one person. Export the team's usage instead.")
	}
	return nil
}

// CountsCredits reports whether the cost is ChatGPT's column of credits.
func (m *Mapping) CountsCredits() bool { return fold(m.Amounts[0].Name) == fold(creditsColumn) }

// VendorMapping returns the columns of a vendor's file: the vendor's own, with those of pairs such as "member=Email" in
// their place. If the pairs name the member and the cost, the file need not have the vendor's other columns.
func VendorMapping(in io.Reader, o *Options, vendor string, pairs []string) (*Mapping, error) {
	known := vendors[vendor]
	m, err := known.with(vendor, pairs)
	if err != nil || !IsVendor(vendor) {
		return m, err
	}
	// Where a sheet still says which rows are billed, the others stay out.
	optionalKind := strings.TrimSuffix(known.kind, "?") + "?"
	anySheet := Mapping{kind: optionalKind, billed: known.billed, unbilled: known.unbilled, units: known.units}
	sheet, err := anySheet.with(vendor, pairs)
	if err != nil { // the pairs lack the member or the cost
		return m, nil
	}
	fits := func(h *header) error {
		if m.in(h).missing(h) != "" {
			return errUnknownVendor
		}
		return nil
	}
	if findHeaderIn(in, o, fits) != nil { // Read reports what is wrong with the file itself
		return sheet, nil
	}
	return m, nil
}

// with returns a mapping with the columns of some pairs in place of its own.
func (m Mapping) with(vendor string, pairs []string) (*Mapping, error) {
	m.Format = vendor
	var amount string
	columns := map[string]*string{"member": &m.Member, keyDate: &m.Date, keyModel: &m.Model, keyCurrency: &m.Currency, keyCost: &amount}
	for _, pair := range pairs {
		key, column, _ := strings.Cut(pair, "=")
		if columns[key] == nil || column == "" {
			return nil, message.New("%s cannot be mapped. Write KEY=COLUMN, where KEY is member, cost, date, model or currency. Use each key only once.", shown(pair))
		}
		*columns[key] = column
		delete(columns, key)
	}
	if strings.Count(amount, "+") >= maxTerms {
		return nil, message.New("The mapping for the cost adds up more than %d columns, which is the limit. Put the total in a new column of the file, and map that column instead.", maxTerms)
	}
	if amount != "" {
		m.Amounts = cost(amount)
	}
	if m.Member == "" || m.Amounts == nil {
		return nil, errUnknownVendor
	}
	return &m, nil
}

// personRow reads a record of a bill by person. It returns nil for one that is not billed.
func (r *reader) personRow() (_ *Row, err error) {
	x := &Row{Line: r.line, Empty: true, Amounts: make([]Amount, len(r.at.amounts))}
	kind := r.field(r.at.kind)
	isChosen := r.at.kind < 0 || slices.Contains(r.where, r.at.kind)
	isAICredits := func(column string) bool { return aiCredits.MatchString(r.field(r.h.index(column))) }
	isBilled := isChosen || r.m.billed.MatchString(kind) || slices.ContainsFunc(r.m.units, isAICredits)
	if !isBilled {
		return nil, r.skipUnbilled(x, kind)
	}
	if r.at.date >= 0 {
		if x.Day, _, err = r.day(); err != nil {
			return nil, err
		}
	}
	if err := r.amounts(x); err != nil {
		return nil, err
	}
	if x.Empty {
		return nil, r.wrong(r.at.amounts[0], "The row has no amount. Write 0 if nothing was billed.")
	}
	x.Member, x.Model = r.shownText(r.field(r.at.member)), r.shownText(r.field(r.at.model))
	return x, cmp.Or(r.checkName(r.at.member), r.checkName(r.at.model))
}

// skipUnbilled notes a row that is not known to be billed. It refuses one that may be.
func (r *reader) skipUnbilled(x *Row, kind string) error {
	hasCost := r.amounts(x) == nil && x.Amounts[0].Sign() != 0 // its cost may be a word, such as Included
	if hasCost && !r.m.unbilled.MatchString(kind) {
		const unknown = "This value does not show whether the row was billed. Choose the billed rows with a filter such as %s=VALUE."
		return r.wrong(r.at.kind, unknown, r.h.names[r.at.kind])
	}
	r.skip(skipUnbilled, r.line).cost.Add(&x.Amounts[0])
	return nil
}

func (r *reader) checkName(column int) error {
	switch name := r.field(column); {
	case len(name) > maxModel:
		return r.wrong(column, "A name can have at most %d bytes. Shorten it.", maxModel)
	case strings.ContainsFunc(name, unicode.IsControl):
		return r.wrong(column, "A name cannot contain a line break or another control character. Remove it.")
	case LacksValue(name):
		return r.wrong(column, "The cell is a formula without a value. Open the file in a spreadsheet, and save it again.")
	}
	return nil
}

// notUndatedData is notData for a file without dates.
func (r *reader) notUndatedData() string {
	member, model := r.field(r.at.member), r.field(r.at.model)
	isAddress := strings.Contains(member, "@")
	switch {
	case IsTotal(member), slices.Contains(totalModels, strings.ToLower(model)):
		return skipTotal
	case isAddress && !strings.Contains(member, " "):
		return ""
	case r.isEmpty():
		return skipEmpty
	case r.repeatsHeader():
		return skipHeader
	case member == "" && slices.ContainsFunc(r.rec, IsTotal):
		return skipTotal
	case member == "" && model == "" && !r.isNote() && r.isSum():
		return skipTotal
	case r.isNote() && strings.TrimSpace(strings.Join(r.rec[1:], "")) == "":
		return skipNote
	}
	return ""
}
