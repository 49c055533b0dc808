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
// request's input is rewritten here, before any handler sees it. A tag marks the fields:
//
//	address:"member"    an address
//	address:"subject"   a subject with its value, which is an address after "member:"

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

// useFirstAddresses rewrites the marked fields of an input, at any depth.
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
		if email, isMember := strings.CutPrefix(x.String(), MemberPrefix); isMember && mark == "subject" {
			x.SetString(MemberPrefix + a.FirstAddress(account, email))
		} else if mark == "member" {
			x.SetString(a.FirstAddress(account, x.String()))
		}
	}
}
