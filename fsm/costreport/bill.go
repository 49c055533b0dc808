package costreport

import (
	"cmp"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// The ledger alone says what a vendor's bill has booked. An import reads those lines, and writes what differs, in steps.
//
// The hazard: two imports read the same lines, and both write the difference.
//
// Invariant: a step applies only if the step before it was the bill's last. An import that is overtaken or interrupted
// leaves whole rows, so the next one finishes its work.

// Limits of one account.
const (
	MaxBills  = 100
	MaxLogins = 100_000
)

// Bill is a report whose files are booked. It is never changed in place.
type Bill struct {
	Name       Name        `msgpack:"n"` // its id is the provider of its lines
	Vendor     string      `msgpack:"v"`
	Known      schema.Days `msgpack:"k"` // zero: no day
	Digest     uint64      `msgpack:"h"` // of the last file's rows
	Step       string      `msgpack:"s"` // unique
	Unfinished schema.Days `msgpack:"u"` // of imports that have begun and not ended; zero: none
	ImportedAt int64       `msgpack:"t"`

	// Both are of the last file.
	Exempt bool `msgpack:"x,omitempty"` // see schema.Booking
	Mapped bool `msgpack:"m,omitempty"` // its columns were named by hand, so it may have fees in place of usage
}

// ImportStep books some lines of a bill.
type ImportStep struct {
	After  string            `msgpack:"a"` // the bill's Step; empty: there is no such bill
	Bill   Bill              `msgpack:"b"` // as it is afterwards; with no known or unfinished day, it is deleted
	Lines  []schema.Booking  `msgpack:"l,omitempty"`
	Logins map[string]string `msgpack:"g,omitempty"` // to remember, with their members' ids; an empty id forgets one
	Audit  *ImportDocument   `msgpack:"d,omitempty"` // in the first step
}

// ImportDocument is what the audit trail keeps of an import.
type ImportDocument struct {
	Vendor string `msgpack:"v" json:"vendor"`
	First  string `msgpack:"f" json:"first_day"`
	Last   string `msgpack:"l" json:"last_day"`
	Total  string `msgpack:"t" json:"total"`
	Before string `msgpack:"b" json:"booked_before"`
	Clear  bool   `msgpack:"c" json:"clear,omitempty"`
	Logins int    `msgpack:"g" json:"changed_logins,omitempty"`
	Exempt bool   `msgpack:"x,omitempty" json:"exempt,omitempty"`
}

// login says whose a vendor's user name is.
type login struct {
	Name   Name   `msgpack:"n"`
	Member string `msgpack:"m"`
}

func (s *State) importStep(v fsm.ModuleView, x *ImportStep) (fsm.Plan, *schema.Error) {
	next := &x.Bill
	name := next.Name
	if err := s.CheckImport(v, next, x.Logins); err != nil {
		return fsm.Plan{}, err
	}
	if s.Bill(name).Step != x.After {
		return fsm.Plan{}, conflict("Another import into the report %q ran at the same time. Import this file again.", name.ID)
	}
	return fsm.Plan{Account: name.Account, Bookings: x.Lines, Do: func(t *fsm.Txn) {
		next.ImportedAt = t.Now()
		s.storeBill(t, next)
		for _, id := range sorting.Keys(x.Logins) {
			s.storeLogin(t, &login{Name{name.Account, id}, x.Logins[id]})
		}
		if x.Audit != nil {
			t.Audit("bill.import", name.Account, name.ID, nil, x.Audit)
		}
	}}, nil
}

// CheckImport refuses an import that does not fit the account's reports.
func (s *State) CheckImport(v fsm.ModuleView, b *Bill, logins map[string]string) *schema.Error {
	var f schema.Faults
	f.ID("vendor", "vendor's ID", b.Vendor)
	f.ID("report", "cost report's ID", b.Name.ID)
	account, old := b.Name.Account, s.bills[b.Name]
	count := len(s.logins[account])
	for id, member := range logins {
		if member != "" && s.logins[account][id] == "" {
			count++
		}
	}
	switch {
	case v.Account(account) == nil:
		return schema.Refusal(schema.CodeNotFound, "There is no account %q.", account)
	case s.reports[b.Name] != nil:
		return conflict("The cost report %q checks calls that Bursar has already recorded, so importing a bill into it would count them twice. If your bill is for other spend, import it under another report name.", b.Name.ID)
	case old != nil && old.Vendor != b.Vendor:
		return conflict("The report %q holds bills from %s. Choose another report name for %s.", b.Name.ID, old.Vendor, b.Vendor)
	case old == nil && len(s.Bills(account)) >= MaxBills:
		return conflict("The account already has the maximum of %d reports for imported bills. Use one report for all months of the same bill. An import replaces what its report has for the same days.", MaxBills)
	case count > MaxLogins:
		f.Add("logins", "The account would have %d vendor logins linked to members, and the limit is %d. Unlink the logins that you no longer need by sending each with an empty email address.", count, MaxLogins)
	}
	return f.Err()
}

func conflict(format string, args ...any) *schema.Error {
	return schema.Refusal(schema.CodeConflict, format, args...)
}

func (s *State) storeBill(t *fsm.Txn, b *Bill) {
	if b.Known.First == "" && b.Unfinished.First == "" {
		delete(s.bills, b.Name)
		t.Delete(b.Name.key(rowBill))
		return
	}
	s.bills[b.Name] = b
	t.Put(b.Name.key(rowBill), b)
}

func (s *State) storeLogin(t *fsm.Txn, l *login) {
	if l.Member == "" {
		s.dropLogin(l)
		t.Delete(l.Name.key(rowLogin))
		return
	}
	s.addLogin(l)
	t.Put(l.Name.key(rowLogin), l)
}

func (s *State) addLogin(l *login) {
	if s.logins[l.Name.Account] == nil {
		s.logins[l.Name.Account] = map[string]string{}
	}
	s.logins[l.Name.Account][l.Name.ID] = l.Member
}

func (s *State) dropLogin(l *login) {
	delete(s.logins[l.Name.Account], l.Name.ID)
	if len(s.logins[l.Name.Account]) == 0 {
		delete(s.logins, l.Name.Account)
	}
}

// Bill returns a bill. One that does not exist has only its name.
func (s *State) Bill(n Name) Bill { return *cmp.Or(s.bills[n], &Bill{Name: n}) }

// Bills returns an account's bills by id.
func (s *State) Bills(account string) (all []*Bill) {
	for n, b := range s.bills {
		if n.Account == account {
			all = append(all, b)
		}
	}
	sorting.By(all, func(a, b *Bill) int { return cmp.Compare(a.Name.ID, b.Name.ID) })
	return all
}

// MemberOfLogin returns the id of the member who has a login, which is in lower case, or "".
func (s *State) MemberOfLogin(account, login string) string { return s.logins[account][login] }

// PlanErasure implements fsm.Eraser. Package people has planned before it, and has found the member.
func (s *State) PlanErasure(_ fsm.ModuleView, x *fsm.Erasure) *schema.Error {
	logins := s.logins[x.Account]
	for _, id := range sorting.Keys(logins) {
		if logins[id] == x.Member || x.Is(id) {
			x.Remove("vendor_logins", func(t *fsm.Txn) { s.storeLogin(t, &login{Name: Name{x.Account, id}}) })
		}
	}
	return nil
}
