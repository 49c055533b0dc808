package api

import (
	"cmp"
	"reflect"
	"strings"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/people"
)

// The books know a member by their first address. A filter or a budget that names a later one would match no call, so each
// request's input is rewritten here, before any handler sees it.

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

// useFirstAddresses rewrites the fields Member, FromMember and Subject of an input, at any depth.
func (a *API) useFirstAddresses(account string, input any) {
	if account == "" {
		return
	}
	hasAny := false
	cmp.Or(a.origin, a).machine.View(func(v *fsm.View) { hasAny = people.Of(v).HasChangedAddresses(account) })
	if hasAny {
		a.rewriteAddresses(account, "", reflect.ValueOf(input))
	}
}

func (a *API) rewriteAddresses(account, field string, x reflect.Value) {
	switch x.Kind() {
	case reflect.Pointer:
		a.rewriteAddresses(account, field, x.Elem())
	case reflect.Slice:
		if x.Type().Elem().Kind() == reflect.Uint8 {
			return
		}
		for i := range x.Len() {
			a.rewriteAddresses(account, field, x.Index(i))
		}
	case reflect.Struct:
		for i := range x.NumField() {
			if f := x.Type().Field(i); f.IsExported() || f.Anonymous {
				a.rewriteAddresses(account, f.Name, x.Field(i))
			}
		}
	case reflect.String:
		if email, isMember := strings.CutPrefix(x.String(), MemberPrefix); isMember && field == "Subject" {
			x.SetString(MemberPrefix + a.FirstAddress(account, email))
		} else if field == "Member" || field == "FromMember" {
			x.SetString(a.FirstAddress(account, x.String()))
		}
	}
}
