package report

import (
	"cmp"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/grow"
	"github.com/bursar-dev/bursar/internal/modelname"
)

// The dimensions that have no sums of the whole account. Providers and spenders have breakdowns.
const (
	byCenter   ledger.SumDimension = 'c' // cost centers
	byProvider                     = ledger.SumByProvider
	bySpender  ledger.SumDimension = 'w'
	byFeature  ledger.SumDimension = 'f'
)

// What the values of bySpender begin with.
const (
	keySpender    = "k"
	memberSpender = "m"
)

func isStored(d ledger.SumDimension) bool { return !groupsTheRest(d) && d != bySpender }

// groupsTheRest reports whether lines without a value are a group of their own.
func groupsTheRest(d ledger.SumDimension) bool {
	return d == byCenter || d == byProvider || d == byFeature
}

// plan is a query as a walk over sums: those of one dimension, with one value or all of them.
type plan struct {
	q         *ledger.UsageQuery
	account   string
	dimension ledger.SumDimension
	value     string   // the only value, or "" for all
	forms     []string // the stored forms of value, ascending; see names.go
	stem      string   // what the values begin with: the name of a subject and a colon
	metadata  string   // the key of cost centers
	place     string   // whose breakdowns it reads, if any; see storedPlan
	byValue   bool     // each value is a group of its own
	selected  bool     // forms are the entities that pass the filters
}

func (p *plan) by(d schema.Dimension) bool { return slices.Contains(p.q.GroupBy, d) }

// reads reports whether the sums of a value belong to the plan.
func (p *plan) reads(value string) bool {
	_, isForm := slices.BinarySearch(p.forms, value)
	isWanted := p.value == "" || value == p.value || isForm
	return isWanted && strings.HasPrefix(value, p.stem)
}

// entityFilter returns the entities that are a query's groups. ok is false if all are, or if it has other groups.
func (p *plan) entityFilter() (root, kind string, ok bool) {
	if !p.byValue || p.dimension != ledger.SumByEntity {
		return "", "", false
	}
	if kind = p.q.EntityType; p.by(ledger.ByKey) {
		kind = schema.TypeKey
	}
	return p.q.Entity, kind, p.q.Entity != "" || kind != ""
}

// selectEntities makes a plan read the sums of only those entities that are its groups.
func (p *plan) selectEntities(m *fsm.Machine) {
	root, kind, ok := p.entityFilter()
	if !ok || len(p.q.Only) > 0 {
		return
	}
	m.EachEntity(fsm.EntityQuery{Account: p.account, Part: fsm.PartAt(root), Type: kind},
		func(_ *fsm.View, e *schema.Entity) bool {
			p.forms = grow.Append(p.forms, e.ID)
			return true
		})
	if p.selected = p.forms != nil; !p.selected {
		p.forms = []string{cmp.Or(root, p.account)} // it has sums even if it was never provisioned
	}
	p.value = p.forms[0]
}

// selectFewEntities is selectEntities for one page, which does not repay a walk through a large tree.
func (p *plan) selectFewEntities(m *fsm.Machine) {
	root, _, few := p.entityFilter()
	if few {
		m.View(func(v *fsm.View) { _, few = v.SmallPart(p.account, fsm.PartAt(root)) })
	}
	if few {
		p.selectEntities(m)
	}
}

// newPlan fails for a query whose filters cannot be told from the sums of its groups; see withoutFilters.
func newPlan(account string, q *ledger.UsageQuery) (*plan, error) {
	p := &plan{q: q, account: account, dimension: ledger.SumByEntity, value: account}
	if err := p.group(); err != nil {
		return nil, err
	}
	if err := p.filter(); err != nil {
		return nil, err
	}
	if q.From >= q.To {
		return nil, invalid("to", "The end date must be after the start date.")
	}
	return p, nil
}

func (p *plan) group() error {
	for _, d := range p.q.GroupBy {
		name, bySubject := d.Subject()
		key, byMetadata := d.Metadata()
		switch {
		case d == ledger.ByModel || d == ledger.ByCapability:
			continue
		case d == ledger.ByEntity || d == ledger.ByKey:
		case d == ledger.ByEntityType:
			p.dimension = ledger.SumByType
		case d == ledger.ByMember:
			p.dimension = ledger.SumByMember
		case d == ledger.ByProvider:
			p.dimension = byProvider
		case d == ledger.ByFeature:
			p.dimension = byFeature
		case d == ledger.BySpender:
			p.dimension = bySpender
		case name == schema.SubjectMember && bySubject:
			return invalid("group_by", "Members are not a tag, so %q cannot be used. Group by member instead.", d)
		case !bySubject && !byMetadata:
			return invalid("group_by", "Usage cannot be grouped by %q. Choose entity, entity_type, key, member, spender, provider, priced_feature, subject:NAME, metadata:KEY, model or capability.", d)
		case d.GroupFault() != nil:
			return invalid("group_by", "%s", d.GroupFault())
		case bySubject:
			p.dimension, p.stem = ledger.SumBySubject, name+":"
		default:
			p.dimension, p.metadata = byCenter, key
		}
		if p.byValue {
			return invalid("group_by", "You chose groupings that cannot be combined. Choose just one, plus model or metric if you need them.")
		}
		p.value, p.byValue = "", true
	}
	return nil
}

func (p *plan) filter() error {
	q := p.q
	if err := schema.CheckSubjectFilter(q.Subject); err != nil {
		return err
	}
	switch {
	case p.dimension == byCenter && q.EntityType != "":
		return invalid("entity_type", "Usage by metadata cannot be filtered by entity type. Remove that filter.")
	case p.dimension == byProvider && q.EntityType != "":
		return invalid("entity_type", "Usage by provider cannot be filtered by entity type. Remove that filter.")
	case p.dimension == byProvider && q.Provider != "":
		p.value = q.Provider
	case p.dimension == byFeature && q.EntityType != "":
		return invalid("entity_type", "Usage by feature cannot be filtered by entity type. Remove that filter.")
	case p.dimension == byFeature && q.Feature != "":
		p.value = q.Feature
	case p.dimension == bySpender && q.EntityType != "":
		return invalid("entity_type", "Usage by member or key (spender) cannot be filtered by entity type. Remove that filter.")
	case p.dimension == bySpender && q.Spender.IsKey:
		p.value = keySpender + q.Spender.ID
	case p.dimension == bySpender && q.Spender.ID != "":
		p.value = memberSpender + modelname.Fold(q.Spender.ID)
	case p.dimension == ledger.SumBySubject || q.Subject != "":
		if q.Entity != "" || q.EntityType != "" || q.Member != "" || p.byValue && p.dimension != ledger.SumBySubject ||
			q.Subject != "" && !strings.HasPrefix(q.Subject, p.stem) {
			return invalid("subject", "This report combines a tag with a team, member, entity type or second tag, which is not supported. Remove one of those filters or groupings, or look at the individual calls in the ledger.")
		}
		p.dimension = ledger.SumBySubject
		p.value = schema.FoldedSubject(q.Subject)
	case p.dimension == ledger.SumByMember:
		p.value = modelname.Fold(q.Member)
	case q.Member != "" && (p.byValue || q.Entity != ""):
		return invalid("member", "You filtered this report by member, so you cannot also filter or group it by team or entity type. Remove one of the two.")
	case q.Member != "":
		p.dimension, p.value = ledger.SumByMember, modelname.Fold(q.Member)
	case p.dimension == ledger.SumByType || q.EntityType != "" && !p.byValue:
		p.dimension, p.value = ledger.SumByType, q.EntityType
	case q.Entity != "" && !p.byValue:
		p.value = q.Entity
	case len(q.Only) > 0 && p.byValue:
		p.value, p.forms = q.Only[0], q.Only
	}
	switch {
	case q.Entity != "" && p.dimension != ledger.SumByEntity:
		return invalid("entity", "A report on one team or customer cannot be grouped by entity type or member. Remove the filter or the grouping.")
	case q.EntityType != "" && p.dimension == ledger.SumByMember:
		return invalid("entity_type", "Usage by member cannot be filtered by entity type. Remove that filter, or look at the calls in the ledger.")
	}
	return nil
}

// timeless returns a query for a plan, which does not depend on the time.
func timeless(q ledger.UsageQuery) ledger.UsageQuery {
	q.From, q.To = 0, 1
	return q
}

// withoutFilters returns a query for sums of lines that have passed the filters of another.
func withoutFilters(q ledger.UsageQuery, passed *ledger.UsageQuery) *ledger.UsageQuery {
	selectsGroups := slices.Contains(q.GroupBy, ledger.ByEntity) || slices.Contains(q.GroupBy, ledger.ByKey)
	if q.Entity == passed.Entity && !selectsGroups {
		q.Entity = ""
	}
	if q.Member == passed.Member {
		q.Member = ""
	}
	if q.Subject == passed.Subject {
		q.Subject = ""
	}
	return &q
}

func invalid(field, format string, args ...any) *schema.Error {
	return schema.Invalid(field, format, args...)
}

func conflict(format string, args ...any) *schema.Error {
	return schema.Refusal(schema.CodeConflict, format, args...)
}
