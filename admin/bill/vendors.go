package bill

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode"
)

// Vendors that bill by person are named, not recognized, because their files are booked.
var vendors = map[string]Mapping{
	// The spend report of Team and Enterprise, which has no dates: https://code.claude.com/docs/en/costs
	"claude": {Member: "user_email|email", Model: "model?", Amounts: cost("total_net_spend_usd")},

	// A team's usage events, where rows that are not billed may have a cost, too:
	// https://cursor.com/docs/account/teams/admin-api and https://github.com/preloop/preloop/pull/137
	"cursor": {
		Member: "User|Email", Date: "Date", Model: "Model?", Amounts: cost("Cost"), kind: "Kind", monthFirst: true,
		billed:   regexp.MustCompile(`(?i)^(on.demand|usage.based)$`),
		unbilled: regexp.MustCompile(`(?i)included|free|api.key|no.charge|not.charged`),
	},

	// The AI usage report, or the detailed one, which also has Actions: https://docs.github.com/en/billing/reference/billing-reports
	"copilot": {
		Member: "username", Date: "date", Model: "model|sku?", Amounts: cost("net_amount"), kind: "product?", monthFirst: true,
		billed:   regexp.MustCompile(`(?i)copilot|^spark$|^models$|^$`),
		unbilled: regexp.MustCompile(`.`),
	},
}

// VendorMapping returns a vendor's columns, with those of pairs such as "member=Email" in their place.
func VendorMapping(vendor string, pairs []string) (*Mapping, error) {
	m := vendors[vendor]
	m.Format = vendor
	var amount string
	columns := map[string]*string{"member": &m.Member, keyDate: &m.Date, keyModel: &m.Model, keyCurrency: &m.Currency, keyCost: &amount}
	for _, pair := range pairs {
		key, column, _ := strings.Cut(pair, "=")
		if columns[key] == nil || column == "" {
			return nil, fmt.Errorf("%s is not a mapping: write KEY=COLUMN, once each for member, cost, date, model or currency", shown(pair))
		}
		*columns[key] = column
		delete(columns, key)
	}
	if strings.Count(amount, "+") >= maxTerms {
		return nil, fmt.Errorf("cost is a sum of more than %d columns: add them up in the file", maxTerms)
	}
	if amount != "" {
		m.Amounts = cost(amount)
	}
	if m.Member == "" || m.Amounts == nil {
		return nil, errors.New("only the columns of claude, cursor and copilot are known: name them, as in member=Email,cost=Amount,date=Day")
	}
	return &m, nil
}

// personRow reads a record of a bill by person. It returns nil for one that is not billed.
func (r *reader) personRow() (_ *Row, err error) {
	x := &Row{Line: r.line, Empty: true, Amounts: make([]Amount, len(r.at.amounts))}
	kind := r.field(r.at.kind)
	isChosen := r.at.kind < 0 || slices.Contains(r.where, r.at.kind)
	isBilled := isChosen || r.m.billed.MatchString(kind)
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
		return nil, r.wrong(r.at.amounts[0], "is no amount: write 0 if nothing was billed")
	}
	x.Member, x.Model = r.shownText(r.field(r.at.member)), r.shownText(r.field(r.at.model))
	return x, cmp.Or(r.checkName(r.at.member), r.checkName(r.at.model))
}

// skipUnbilled notes a row that is not known to be billed. It refuses one that may be.
func (r *reader) skipUnbilled(x *Row, kind string) error {
	hasCost := r.amounts(x) == nil && x.Amounts[0].Sign() != 0 // its cost may be a word, such as Included
	if hasCost && !r.m.unbilled.MatchString(kind) {
		const unknown = "does not say whether the row is billed: choose the billed rows with --where %s=VALUE"
		return r.wrong(r.at.kind, unknown, r.h.names[r.at.kind])
	}
	r.skip(skipUnbilled, r.line).cost.Add(&x.Amounts[0])
	return nil
}

func (r *reader) checkName(column int) error {
	switch name := r.field(column); {
	case len(name) > maxModel:
		return r.wrong(column, "has more than %d bytes", maxModel)
	case strings.ContainsFunc(name, unicode.IsControl):
		return r.wrong(column, "has a line break or another control character")
	case LacksValue(name):
		return r.wrong(column, "is a formula without a value")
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
