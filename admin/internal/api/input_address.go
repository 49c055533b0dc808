package api

import (
	"cmp"
	"reflect"
	"strings"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// The books know a member by their first address, and an end user's address in one spelling. A filter or a budget that names
// another would match no call, so each request's input is rewritten here, before any handler sees it. A tag marks the fields:
//
//	address:"member"    an address
//	address:"subject"   a subject with its value, which may be an address after "member:" or "end_user:"

// LedgerEmail returns a member's first address if they now have another, or "".
func LedgerEmail(m *people.Member) string {
	if len(m.Addresses) == 0 || m.Addresses[0] == m.Address {
		return ""
	}
	return m.Addresses[0]
}

// BookedAs returns the address that a member has in budgets and in the ledger.
func BookedAs(o *client.Owner) string { return strings.ToLower(cmp.Or(o.LedgerEmail, o.Email)) }

// FirstAddress returns the address that the books have for any of a member's. Another text stays.
func (a *API) FirstAddress(account, email string) string {
	cmp.Or(a.origin, a).machine.View(func(v *fsm.View) {
		if all := people.Of(v).KnownAs(account, email); all != nil {
			email = all[0]
		}
	})
	return email
}

// BookedSubject returns a subject, given as "name:value", with the address that the books have.
func (a *API) BookedSubject(account, subject string) string {
	if email, isMember := strings.CutPrefix(subject, MemberPrefix); isMember {
		return MemberPrefix + a.FirstAddress(account, email)
	}
	if schema.IsEndUserAddress(subject) {
		cmp.Or(a.origin, a).machine.View(func(v *fsm.View) { subject = v.SpelledSubject(account, subject) })
	}
	return subject
}

// useBookedAddresses rewrites the marked fields of an input, at any depth.
func (a *API) useBookedAddresses(account string, input any) {
	if account != "" {
		a.rewriteAddresses(account, "", reflect.ValueOf(input))
	}
}

func (a *API) rewriteAddresses(account, mark string, x reflect.Value) {
	switch x.Kind() {
	case reflect.Pointer:
		a.rewriteAddresses(account, mark, x.Elem())
	case reflect.Slice:
		if x.Type().Elem().Kind() == reflect.Uint8 {
			return
		}
		for i := range x.Len() {
			a.rewriteAddresses(account, mark, x.Index(i))
		}
	case reflect.Struct:
		for i := range x.NumField() {
			if f := x.Type().Field(i); f.IsExported() || f.Anonymous {
				a.rewriteAddresses(account, f.Tag.Get("address"), x.Field(i))
			}
		}
	case reflect.String:
		switch {
		case x.Len() == 0:
		case mark == "subject":
			x.SetString(a.BookedSubject(account, x.String()))
		case mark == "member":
			x.SetString(a.FirstAddress(account, x.String()))
		}
	}
}
