package fsm

import (
	"cmp"
	"encoding/base64"
	"fmt"
	"slices"
	"strings"

	"github.com/cockroachdb/pebble/v2"

	"github.com/bursar-dev/bursar/fsm/period"
)

// Dimension is what usage can be grouped by.
type Dimension string

// The dimensions of a usage query. Only one of ByEntity, ByEntityType, ByMember and BySubject can be used
// at a time. ByModel and ByCapability go with each of them.
const (
	ByEntity     Dimension = "entity"
	ByEntityType Dimension = "entity_type"
	ByKey        Dimension = "key" // an entity whose type is TypeKey
	ByMember     Dimension = "member"
	ByModel      Dimension = "model"
	ByCapability Dimension = "capability"
)

const bySubjectPrefix = "subject:"

// BySubject is the dimension of the values of one subject.
func BySubject(name string) Dimension { return Dimension(bySubjectPrefix + name) }

// Subject returns the name that was given to BySubject. ok is false for every other dimension.
func (d Dimension) Subject() (name string, ok bool) {
	return strings.CutPrefix(string(d), bySubjectPrefix)
}

// UsageQuery asks for sums of an account's ledger lines. Zero fields match all.
type UsageQuery struct {
	Bucket     Bucket
	From, To   int64 // buckets that begin in [From, To), Unix milliseconds
	GroupBy    []Dimension
	Entity     string // only events with this entity in their chain; grouped by entity: only the entity and what is below it now
	EntityType string // grouped by entity: only entities of this type
	Member     string
	Subject    string // name:value
	Model      string
	Capability string
	After      string // next of the page before
	Limit      int    // at most MaxPage; the page ends after the group that reaches it
}

// UsageRow is one group in one bucket. The fields that the query did not group by are empty.
type UsageRow struct {
	Bucket     int64 // its start, Unix milliseconds
	Entity     string
	EntityType string
	Key        string
	Member     string
	Subject    string // its value
	Metadata   string // the value of the key
	Model      string
	Capability string
	Usage      []Quantity // ascending by capability
	Events     int64
}

// usageScan is a query as a walk over rollup rows: those of one dimension, with one value or all of
// them. Rows are sorted by bucket, value and model, so the rows of a group follow one another.
type usageScan struct {
	m         *Machine
	account   string
	q         *UsageQuery
	bucket    byte
	dimension byte
	value     string // the only value, or "" for all
	stem      string // what the values begin with: the name of a subject and a colon
	byValue   bool   // each value is a group of its own
	byModel   bool
	byCap     bool

	rows []UsageRow
	at   UsageRow // bucket, value and model of the present group
	sum  *rollup  // of the present group; nil: no row of it matched yet
}

// Usage sums an account's ledger lines from the rollups, sorted by bucket, group and model. next is
// empty at the end. The sums of one page are of one moment, so a later page may include lines that
// an earlier one does not. Errors: *Error with CodeInvalid for dimensions that exclude each other,
// CodeConflict for a sum beyond int64.
func (m *Machine) Usage(account string, q UsageQuery) (rows []UsageRow, next string, err error) {
	s := &usageScan{m: m, account: account, q: &q}
	for _, b := range buckets {
		if b.bucket == q.Bucket {
			s.bucket = b.code
		}
	}
	if s.bucket == 0 {
		return nil, "", invalid("bucket", "is %q; choose hour, day or month", q.Bucket)
	}
	if err := s.plan(); err != nil {
		return nil, "", err
	}
	prefix := rollupPrefix(nil, account, s.bucket, s.dimension)
	from := appendRollupRow(slices.Clone(prefix), max(q.From, period.MinTime), "", "")
	if q.After != "" {
		row, bad := base64.RawURLEncoding.DecodeString(q.After)
		if _, _, _, ok := splitRollupRow(row); bad != nil || !ok {
			return nil, "", invalid("after", "is not the next of a page of this query")
		}
		from = after(append(slices.Clone(prefix), row...))
	}
	to := appendRollupRow(slices.Clone(prefix), q.To, "", "")
	err = m.read(func(st *store) error {
		next, err = s.walk(st.db, prefix, from, to)
		return err
	})
	if err != nil {
		return nil, "", err
	}
	return s.rows, next, nil
}

// plan decides which rows answer the query.
func (s *usageScan) plan() error {
	q := s.q
	by := func(d Dimension) bool { return slices.Contains(q.GroupBy, d) }
	for _, d := range q.GroupBy {
		if name, ok := d.Subject(); ok {
			if name == SubjectMember {
				return invalid("group_by", "is %q, which is built in; choose member", d)
			}
			if err := CheckSubjectName(name); err != nil {
				return invalid("group_by", "has a subject, which %v", err)
			}
		} else if !slices.Contains([]Dimension{ByEntity, ByEntityType, ByKey, ByMember, ByModel, ByCapability}, d) {
			return invalid("group_by", "is %q; choose entity, entity_type, key, member, subject:NAME, metadata:KEY, model or capability", d)
		}
	}
	s.byModel, s.byCap = by(ByModel), by(ByCapability)
	s.dimension, s.value = dimEntity, s.account
	chosen := 0
	for _, d := range q.GroupBy {
		switch d {
		case ByEntity, ByKey:
			s.dimension = dimEntity
		case ByEntityType:
			s.dimension = dimType
		case ByMember:
			s.dimension = dimMember
		case ByModel, ByCapability:
			continue
		default:
			name, _ := d.Subject()
			s.dimension, s.stem = dimSubject, name+":"
		}
		s.value, s.byValue = "", true
		chosen++
	}
	switch {
	case chosen > 1:
		return invalid("group_by", "can have one of entity, entity_type, key, member and subject:NAME; drill down with the ledger")
	case s.dimension == dimSubject || q.Subject != "":
		if err := s.planSubject(); err != nil {
			return err
		}
	case s.byValue && by(ByMember):
		s.value = q.Member
	case q.Member != "" && (s.byValue || q.Entity != ""):
		return invalid("member", "does not go with sums by entity or entity type; drill down with the ledger")
	case q.Member != "":
		s.dimension, s.value = dimMember, q.Member
	case by(ByEntityType):
		s.value = q.EntityType
	case q.EntityType != "" && !s.byValue:
		s.dimension, s.value = dimType, q.EntityType
	case q.Entity != "" && !s.byValue:
		s.value = q.Entity
	}
	switch {
	case q.Entity != "" && (s.dimension != dimEntity):
		return invalid("entity", "does not go with sums by entity type or member; drill down with the ledger")
	case q.EntityType != "" && s.dimension == dimMember:
		return invalid("entity_type", "does not go with sums by member; drill down with the ledger")
	case q.From >= q.To:
		return invalid("to", "is not after from")
	}
	return nil
}

// planSubject is plan for a query that groups or filters by a subject.
func (s *usageScan) planSubject() error {
	q := s.q
	if err := CheckSubjectFilter(q.Subject); err != nil {
		return err
	}
	if q.Entity != "" || q.EntityType != "" || q.Member != "" || s.byValue && s.dimension != dimSubject || q.Subject != "" && !strings.HasPrefix(q.Subject, s.stem) {
		return invalid("subject", "does not go with an entity, entity type, key, member or another subject in sums; drill down with the ledger")
	}
	s.dimension, s.value = dimSubject, q.Subject
	return nil
}

// reads reports whether rows of a value belong to the scan.
func (s *usageScan) reads(value string) bool {
	return (s.value == "" || value == s.value) && strings.HasPrefix(value, s.stem)
}

// walk sums the rows in [from, to), group by group. It returns where the next page begins.
func (s *usageScan) walk(db pebble.Reader, prefix, from, to []byte) (next string, err error) {
	it, err := db.NewIter(&pebble.IterOptions{LowerBound: from, UpperBound: to})
	if err != nil {
		return "", err
	}
	defer func() {
		if failed := it.Close(); err == nil {
			err = failed
		}
	}()
	limit := pageSize(s.q.Limit)
	var last []byte // the row that was read last
	read := 0
	for ok := it.First(); ok; {
		row := it.Key()[len(prefix):]
		start, value, model, whole := splitRollupRow(row)
		if !whole {
			return "", fmt.Errorf("key %q: %w", it.Key(), errRollup)
		}
		if !s.reads(value) { // the next row that does, in this bucket or the next one
			first := cmp.Or(s.value, s.stem)
			if value > first {
				start++
			}
			ok = it.SeekGE(appendRollupRow(slices.Clone(prefix), start, first, ""))
			continue
		}
		if !s.sameGroup(start, value, model) {
			if err := s.close(); err != nil {
				return "", err
			}
			if len(s.rows) >= limit || read >= maxScan {
				return base64.RawURLEncoding.EncodeToString(last), nil
			}
			s.at = UsageRow{Bucket: start, Entity: value, Model: model}
		}
		read++
		last = append(last[:0], row...)
		if s.wants(value, model) {
			if err := s.add(it); err != nil {
				return "", fmt.Errorf("key %q: %w", it.Key(), err)
			}
		}
		ok = it.Next()
	}
	if err := it.Error(); err != nil {
		return "", err
	}
	return "", s.close()
}

func (s *usageScan) sameGroup(start int64, value, model string) bool {
	return s.at.Bucket == start && s.at.Entity == value && (!s.byModel || s.at.Model == model)
}

// add adds the iterator's row to the group.
func (s *usageScan) add(it *pebble.Iterator) error {
	v, err := it.ValueAndErr()
	if err != nil {
		return err
	}
	if s.sum == nil {
		s.sum = &rollup{}
	}
	return s.sum.mergeStored(v)
}

// wants reports whether a row passes the filters that its key does not decide.
func (s *usageScan) wants(value, model string) (ok bool) {
	q := s.q
	if q.Model != "" && q.Model != model {
		return false
	}
	if !s.byValue || s.dimension != dimEntity {
		return true
	}
	kind := q.EntityType
	if slices.Contains(q.GroupBy, ByKey) {
		kind = TypeKey
	}
	if q.Entity == "" && kind == "" {
		return true
	}
	s.m.View(func(v *View) {
		ok = v.Within(s.account, value, q.Entity) && (kind == "" || v.s.accounts[s.account].typeOf(value) == kind)
	})
	return ok
}

// close ends the present group and keeps its rows.
func (s *usageScan) close() error {
	sum := s.sum
	if sum == nil {
		return nil
	}
	s.sum = nil
	group := UsageRow{Bucket: s.at.Bucket, Events: sum.events}
	if s.byModel {
		group.Model = s.at.Model
	}
	if s.byValue {
		switch {
		case s.dimension == dimType:
			group.EntityType = s.at.Entity
		case s.dimension == dimMember:
			group.Member = s.at.Entity
		case s.dimension == dimSubject:
			group.Subject = s.at.Entity[len(s.stem):]
		case slices.Contains(s.q.GroupBy, ByKey):
			group.Key = s.at.Entity
		default:
			group.Entity = s.at.Entity
		}
	}
	for _, c := range sum.sums {
		if s.q.Capability != "" && s.q.Capability != c.capability {
			continue
		}
		amount, fits := c.amount()
		if !fits {
			return conflict("the sum of %s in the %s that begins at %s is beyond the largest integer; ask for shorter buckets or smaller groups",
				c.capability, s.q.Bucket, timestamp(s.at.Bucket))
		}
		q := Quantity{Capability: c.capability, Amount: amount}
		if !s.byCap {
			group.Usage = append(group.Usage, q)
			continue
		}
		row := group
		row.Capability, row.Events, row.Usage = c.capability, c.events, []Quantity{q}
		s.rows = append(s.rows, row)
	}
	if !s.byCap && (s.q.Capability == "" || len(group.Usage) > 0) {
		s.rows = append(s.rows, group)
	}
	return nil
}
