package fsm

import (
	"iter"
	"slices"
	"strings"

	"github.com/oklog/ulid/v2"

	"github.com/bursar-dev/bursar/fsm/schema"
)

// assignmentRecord is an assignment in memory. An account may have millions of assignments, and most are like
// many others. So what they have in common is shared (Terms), an id that is a ULID takes 16 bytes,
// and an unused budget takes no memory of its own (seed). An Assignment is made from the record
// when a caller asks for it.
type assignmentRecord struct {
	num     uint64 // 0: no assignment has this place
	id      ulid.ULID
	of      *treeNode
	value   *subjectValue     // nil: it is the entity's
	next    *assignmentRecord // the next assignment of the spender, ascending by num
	terms   *Terms
	limit   int64
	created int64
	later   *amendment    // nil: unchanged since it was created
	budgets *cachedBudget // a list, ascending by start
	seed    *seed         // stands for the one stored budget that is unused and not in budgets, or nil
}

// Terms are what an assignment may have in common with millions of others. They are shared and
// never change. The fields are those of Assignment.
type Terms struct {
	Capability  string
	Scope       []string
	Cadence     schema.Cadence
	Unlimited   bool
	Enforcement schema.Enforcement
	Mode        schema.Mode
	Thresholds  []int
	Backfill    bool
	Policy      string
	CarryMax    int64
	CarryDebt   bool
	Models      schema.Models
	Default     string
	Guarantee   bool
	RestOf      uint64
	LowBalance  int64
	OfView      bool
	OfOperator  bool

	NoGuarantee   bool
	SharesCredits bool

	BackfillWithin string
	Count          schema.BackfillState
	CountsFrom     int64
}

// amendment is what a record needs in addition once its assignment has changed or was raised.
type amendment struct {
	birthFrom, updated int64
	raises             []schema.Raise
}

// leased is Assignment.Leased.
func (r *assignmentRecord) leased() bool {
	return r.terms.Enforcement == schema.Hard && !r.terms.Unlimited
}

func (r *assignmentRecord) account() string { return r.of.Account }

func (r *assignmentRecord) birthFrom() int64 {
	if r.later != nil {
		return r.later.birthFrom
	}
	return r.created
}

// measures is Assignment.MeasuresSame.
func (r *assignmentRecord) measures(a *schema.Assignment) bool {
	return r.terms.Capability == a.Capability && r.terms.Cadence == a.Cadence && slices.Equal(r.terms.Scope, a.Scope) && r.terms.Policy == a.Policy &&
		slices.Equal(r.terms.Models, a.Models)
}

// assignment makes the assignment of a record.
func (s *state) assignment(r *assignmentRecord) *schema.Assignment {
	a := &schema.Assignment{
		Num: r.num, Account: r.of.Account, Entity: r.of.ID,
		Capability: r.terms.Capability, Scope: r.terms.Scope, Cadence: r.terms.Cadence,
		Limit: r.limit, Unlimited: r.terms.Unlimited, Enforcement: r.terms.Enforcement, Mode: r.terms.Mode,
		Thresholds: r.terms.Thresholds, Backfill: r.terms.Backfill, Policy: r.terms.Policy, CarryMax: r.terms.CarryMax, CarryDebt: r.terms.CarryDebt,
		BirthFrom: r.birthFrom(), CreatedAt: r.created, UpdatedAt: r.created, Models: r.terms.Models, Default: r.terms.Default,
		Guarantee: r.terms.Guarantee, RestOf: r.terms.RestOf, LowBalance: r.terms.LowBalance, OfView: r.terms.OfView,
		BackfillWithin: r.terms.BackfillWithin, OfOperator: r.terms.OfOperator, Count: r.terms.Count, CountsFrom: r.terms.CountsFrom,
		NoGuarantee: r.terms.NoGuarantee, SharesCredits: r.terms.SharesCredits,
	}
	if r.value != nil {
		a.Subject = r.value.subject
	}
	if r.later != nil {
		a.UpdatedAt, a.Raises = r.later.updated, r.later.raises
	}
	a.ID = s.assignmentID(r)
	return a
}

func (s *state) assignmentID(r *assignmentRecord) string {
	if id := s.oddIDs[r.num]; id != "" {
		return id
	}
	var id [len(schema.AssignmentIDPrefix) + ulid.EncodedSize]byte
	_ = r.id.MarshalTextTo(id[copy(id[:], schema.AssignmentIDPrefix):]) // it has the size
	return string(id[:])
}

// newRecord returns a record of a, without id and entity, that is not part of the state yet.
func newRecord(a *schema.Assignment) *assignmentRecord {
	r := &assignmentRecord{terms: newTerms(a)}
	r.tell(a)
	return r
}

// tell copies the fields that a shares with no other assignment.
func (r *assignmentRecord) tell(a *schema.Assignment) {
	r.num, r.limit, r.created, r.later = a.Num, a.Limit, a.CreatedAt, nil
	if a.BirthFrom != a.CreatedAt || a.UpdatedAt != a.CreatedAt || len(a.Raises) > 0 {
		r.later = &amendment{birthFrom: a.BirthFrom, updated: a.UpdatedAt, raises: a.Raises}
	}
}

// set makes r the record of a, whose entity is of. r keeps its budgets.
func (s *state) set(r *assignmentRecord, a *schema.Assignment, of *treeNode) {
	r.tell(a)
	r.of = of
	r.terms = s.termsOf(a)
	delete(s.oddIDs, a.Num)
	var plain bool
	if r.id, plain = parseAssignmentID(a.ID); !plain {
		s.oddIDs[a.Num] = a.ID
	}
}

// parseAssignmentID returns the ULID in an id. ok is false if the id cannot be made from the ULID
// again.
func parseAssignmentID(id string) (u ulid.ULID, ok bool) {
	text, prefixed := strings.CutPrefix(id, schema.AssignmentIDPrefix)
	if !prefixed || len(text) != ulid.EncodedSize {
		return u, false
	}
	var again [ulid.EncodedSize]byte
	copy(again[:], text)
	err := u.UnmarshalText(again[:]) // accepts any letters; the comparison below finds invalid ones
	return u, err == nil && u.MarshalTextTo(again[:]) == nil && string(again[:]) == text
}

// termsKey identifies terms that may be shared.
type termsKey struct {
	capability, policy   string
	models, follows      string
	cadence              schema.Cadence
	unlimited, backfill  bool
	enforcement          schema.Enforcement
	mode                 schema.Mode
	thresholds           [schema.MaxThresholds]uint16
	carryMax, lowBalance int64
	carryDebt, guarantee bool
	ofView, ofOperator   bool
	noGuarantee          bool
	sharesCredits        bool
	backfillWithin       string
	count                schema.BackfillState
	countsFrom           int64
}

// newTermsKey returns the key of a's terms. ok is false if they are not shared.
func newTermsKey(a *schema.Assignment) (k termsKey, ok bool) {
	if len(a.Scope) > 0 || len(a.Thresholds) > schema.MaxThresholds || a.RestOf != 0 {
		return k, false
	}
	k = termsKey{capability: a.Capability, policy: a.Policy, cadence: a.Cadence, unlimited: a.Unlimited, backfill: a.Backfill, enforcement: a.Enforcement, mode: a.Mode, carryMax: a.CarryMax, carryDebt: a.CarryDebt}
	k.models, k.follows, k.guarantee, k.lowBalance = a.Models.Key(), a.Default, a.Guarantee, a.LowBalance
	k.ofView, k.backfillWithin = a.OfView, a.BackfillWithin
	k.ofOperator = a.OfOperator
	k.count = a.Count
	k.countsFrom = a.CountsFrom
	k.noGuarantee = a.NoGuarantee
	k.sharesCredits = a.SharesCredits
	for i, percent := range a.Thresholds {
		k.thresholds[i] = uint16(percent)
	}
	return k, true
}

// maxSharedTerms bounds the terms, and the seeds, that are kept for sharing. Beyond it, every
// assignment has its own.
const maxSharedTerms = 4_096

func newTerms(a *schema.Assignment) *Terms {
	return &Terms{
		Capability: a.Capability, Scope: a.Scope, Cadence: a.Cadence, Unlimited: a.Unlimited,
		Enforcement: a.Enforcement, Mode: a.Mode, Thresholds: a.Thresholds, Backfill: a.Backfill, Policy: a.Policy,
		CarryMax: a.CarryMax, CarryDebt: a.CarryDebt, Models: a.Models, Default: a.Default, Guarantee: a.Guarantee, RestOf: a.RestOf,
		LowBalance: a.LowBalance, OfView: a.OfView, OfOperator: a.OfOperator, BackfillWithin: a.BackfillWithin,
		Count: a.Count, CountsFrom: a.CountsFrom,
		NoGuarantee: a.NoGuarantee, SharesCredits: a.SharesCredits,
	}
}

// termsOf returns the terms of a, shared if they can be.
func (s *state) termsOf(a *schema.Assignment) *Terms {
	k, share := newTermsKey(a)
	if t := s.terms[k]; t != nil && share {
		return t
	}
	t := newTerms(a)
	if c := s.caps[a.Capability]; c != nil {
		t.Capability = c.ID
	}
	if share && len(s.terms) < maxSharedTerms {
		s.terms[k] = t
	}
	return t
}

// recordsPerPage is small, because one record that stays keeps its whole page. With the allocator's
// header, so many just fit its size class of 6 KB.
const recordsPerPage = 63

// assignmentRecords has all assignments by number. Numbers are given out in order and only once. So the
// records are in pages, and never move.
type assignmentRecords struct {
	pages []*recordPage
	used  []uint8 // number of records in each page
	count int
}

type recordPage [recordsPerPage]assignmentRecord

// get returns the record of a number, or nil.
func (rs *assignmentRecords) get(num uint64) *assignmentRecord {
	if page := num / recordsPerPage; page < uint64(len(rs.pages)) && rs.pages[page] != nil {
		if r := &rs.pages[page][num%recordsPerPage]; r.num != 0 {
			return r
		}
	}
	return nil
}

// place returns the place of a number, which is taken already or which the caller takes.
func (rs *assignmentRecords) place(num uint64) *assignmentRecord {
	page := num / recordsPerPage
	if n := page + 1; n > uint64(len(rs.pages)) {
		rs.grow(n)
	}
	if rs.pages[page] == nil {
		rs.pages[page] = new(recordPage)
	}
	r := &rs.pages[page][num%recordsPerPage]
	if r.num == 0 {
		rs.used[page]++
		rs.count++
	}
	return r
}

// grow makes room for n pages.
func (rs *assignmentRecords) grow(n uint64) {
	rs.pages = append(rs.pages, make([]*recordPage, n-uint64(len(rs.pages)))...)
	rs.used = append(rs.used, make([]uint8, n-uint64(len(rs.used)))...)
}

// remove empties the place of a number.
func (rs *assignmentRecords) remove(num uint64) {
	page := num / recordsPerPage
	rs.pages[page][num%recordsPerPage] = assignmentRecord{}
	rs.count--
	if rs.used[page]--; rs.used[page] == 0 {
		rs.pages[page] = nil
	}
}

// all yields every record, ascending by number.
func (rs *assignmentRecords) all() iter.Seq[*assignmentRecord] {
	return func(yield func(*assignmentRecord) bool) {
		for _, page := range rs.pages {
			for r := range page.all() {
				if !yield(r) {
					return
				}
			}
		}
	}
}

// all yields the records of a page, ascending by number. A nil page has none.
func (p *recordPage) all() iter.Seq[*assignmentRecord] {
	return func(yield func(*assignmentRecord) bool) {
		if p == nil {
			return
		}
		for i := range p {
			if p[i].num != 0 && !yield(&p[i]) {
				return
			}
		}
	}
}

// append adds a page with its records. A nil page is empty.
func (rs *assignmentRecords) append(p *recordPage) {
	used := 0
	for range p.all() {
		used++
	}
	rs.pages, rs.used = append(rs.pages, p), append(rs.used, uint8(used))
	rs.count += used
}

// addAssignment adds a to its entity, which exists, and under its number. It replaces an assignment
// with the same number.
func (s *state) addAssignment(a *schema.Assignment) *assignmentRecord {
	t := s.accounts[a.Account]
	of := t.entities[a.Entity]
	if old := s.records.get(a.Num); old != nil {
		t.carved.replace(s.assignment(old), a)
		was := old.terms
		s.set(old, a, of)
		t.noteTerms(old, was)
		s.noteCount(t, old)
		return old
	}
	r := s.records.place(a.Num)
	s.set(r, a, of)
	t.carved.replace(nil, a)
	switch {
	case a.RestOf != 0:
		t.keepRest(r)
	case a.Subject != "":
		t.hangValue(r, a.Subject)
	default:
		if of.first == nil {
			t.forgetNames(of.ID)
		}
		of.hang(r)
	}
	t.noteTerms(r, nil)
	s.noteCount(t, r)
	return r
}

// noteTerms keeps the account's indexes in line with a stored assignment. was are its former terms, or nil.
func (t *accountState) noteTerms(r *assignmentRecord, was *Terms) {
	t.defaults.countFollower(was, -1)
	t.defaults.countFollower(r.terms, 1)
	switch isRest := r.terms.RestOf != 0; {
	case isRest && was != nil:
		t.countRest(was, -1)
		t.countRest(r.terms, 1)
	case !isRest && r.value == nil:
		t.fileStored(r, was)
	}
}

// removeAssignment removes an assignment from the state, with its budgets in memory.
func (s *state) removeAssignment(r *assignmentRecord) {
	tn := s.accounts[r.account()]
	if r.terms.Mode == schema.Allocated {
		tn.carved.replace(s.assignment(r), nil)
	}
	delete(s.oddIDs, r.num)
	delete(s.plansAhead, r.num)
	delete(s.uncounted, r.num)
	if r.value != nil {
		tn.unhangValue(r)
	} else {
		r.of.unhang(r)
	}
	tn.unfile(r)
	tn.fileAll(tn.allocationsOf(r))
	tn.defaults.countFollower(r.terms, -1)
	s.records.remove(r.num)
}
