package budgets

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/message"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// valueOf returns the spender that a value of a default's subject is, within a customer unless that is "".
func (h *Handlers) valueOf(d *schema.Default, customer, value string) (schema.Spender, error) {
	if d.Subject == "" {
		return schema.Spender{}, api.InvalidField("id", "This default budget applies to each %s, so it has no end users or tag values to list or change. To see the budgets that it created, open the budget tree.", d.Type)
	}
	place := cmp.Or(customer, d.Under)
	isCovered := place == d.Under
	h.Machine().View(func(v *fsm.View) { isCovered = isCovered || v.Inherits(place, d) })
	if !isCovered {
		const format = "There is no customer %q below %s, where this default budget is set. Check the customer's ID."
		return schema.Spender{}, api.InvalidField("customer", format, api.Shown(customer), message.Entity(d.Under))
	}
	subject := schema.NormalSubject(h.BookedSubject(d.Account, d.Subject+":"+value))
	return schema.Spender{Entity: place, Subject: subject}, nil
}

// listedPlaces returns the entities at which a default's list has values: its own, and then customers, ascending.
// A member is listed once.
func listedPlaces(v *fsm.View, d *schema.Default) []string {
	if d.Subject == schema.SubjectMember {
		return []string{d.Under}
	}
	return append([]string{d.Under}, v.CustomersWithValues(d)...)
}

// wireValue returns a value without its balances.
func wireValue(d *schema.Default, sp schema.Spender, value fsm.Value) client.SubjectValue {
	x := client.SubjectValue{
		Value: strings.TrimPrefix(sp.Subject, d.Subject+":"), Subject: sp.Subject,
		LastSeen: api.Moment(value.SeenAt), Balances: []client.Balance{},
	}
	if sp.Entity != d.Under {
		x.Customer = sp.Entity
	}
	return x
}

// listValuesAt lists the values at some entities, of which all but the first ascend. A cursor is a subject at the first
// entity, or else "@", an entity, a space and a subject.
func (h *Handlers) listValuesAt(
	ctx context.Context, account string, places []string, prefix, after string, limit int,
) ([]schema.Spender, string, error) {
	n := 0
	if rest, isFurther := strings.CutPrefix(after, "@"); isFurther {
		var place string
		var found bool
		place, after, _ = strings.Cut(rest, " ")
		n, found = slices.BinarySearch(places[1:], place)
		n++
		if !found { // its last value is gone
			after = ""
		}
	}
	if n == len(places) {
		return nil, "", nil
	}
	values, next, err := h.listValuesSeen(ctx, account, schema.Spender{Entity: places[n], Subject: prefix}, after, limit)
	if next == "" {
		n++
	}
	if n > 0 && n < len(places) {
		next = "@" + places[n] + " " + next
	}
	return values, next, err
}

// onlyPlaceOf returns the value that a request without a customer means: the one outside customers, or else the
// only one.
func onlyPlaceOf(v *fsm.View, d *schema.Default, sp schema.Spender) (schema.Spender, error) {
	if v.Value(d.Account, sp).Known {
		return sp, nil
	}
	customers := slices.DeleteFunc(v.CustomersWithValues(d), func(customer string) bool {
		return !v.Value(d.Account, schema.Spender{Entity: customer, Subject: sp.Subject}).Known
	})
	if len(customers) > 1 {
		const format = "%d customers each have this value. Choose the customer."
		return sp, api.InvalidField("customer", format, len(customers))
	}
	if len(customers) == 1 {
		sp.Entity = customers[0]
	}
	return sp, nil
}

type listValuesInput struct {
	Account  string `path:"account"`
	ID       string `path:"id"`
	Customer string `query:"customer" maxLength:"128" doc:"only the values within this customer"`
	Prefix   string `query:"prefix" maxLength:"256" doc:"only values that begin with this"`
	Limit    int    `query:"limit" minimum:"1" maximum:"1000" default:"100"`
	After    string `query:"after" doc:"the next cursor of the previous page"`
}

// withReaddressed merges into a page of members those whom the prefix finds by a later address than their first.
func (h *Handlers) withReaddressed(in *listValuesInput, d *schema.Default, page []schema.Spender, next string) ([]schema.Spender, string) {
	h.Machine().View(func(v *fsm.View) {
		for address, all := range people.Of(v).ChangedAddresses(d.Account) {
			sp := schema.Spender{Entity: d.Under, Subject: api.MemberPrefix + all[0]}
			isFound := strings.HasPrefix(address, strings.ToLower(in.Prefix)) && sp.Subject > in.After
			if isFound && len(v.BudgetsOf(d.Account, sp)) > 0 {
				page = append(page, sp)
			}
		}
	})
	sorting.By(page, func(a, b schema.Spender) int { return cmp.Compare(a.Subject, b.Subject) })
	page = slices.Compact(page)
	if len(page) > in.Limit {
		return page[:in.Limit], page[in.Limit-1].Subject
	}
	return page, next
}

func (h *Handlers) listValues(ctx context.Context, in *listValuesInput) (*api.Response[client.List[client.SubjectValue]], error) {
	d, err := h.defaultFor(ctx, in.Account, in.ID, "assignment:read")
	if err != nil {
		return nil, err
	}
	like, err := h.valueOf(d, in.Customer, in.Prefix)
	if err != nil {
		return nil, err
	}
	places := []string{like.Entity}
	if in.Customer == "" {
		h.Machine().View(func(v *fsm.View) { places = listedPlaces(v, d) })
	}
	spenders, next, err := api.FillPage(ctx, in.After, in.Limit, func(after string, limit int) ([]schema.Spender, string, error) {
		return h.listValuesAt(ctx, in.Account, places, like.Subject, after, limit)
	})
	if err != nil {
		return nil, err
	}
	if d.Subject == schema.SubjectMember && in.Prefix != "" && like.Entity == d.Under {
		spenders, next = h.withReaddressed(in, d, spenders, next)
	}
	items, place := make([]client.SubjectValue, len(spenders)), map[schema.Spender]int{}
	var budgets []schema.Assignment
	h.Machine().View(func(v *fsm.View) {
		for i, sp := range spenders {
			place[sp] = i
			items[i] = wireValue(d, sp, v.Value(in.Account, sp))
			for _, x := range v.BudgetsOf(in.Account, sp) {
				budgets = append(budgets, *x)
			}
		}
	})
	index, balances, err := h.BalancesOf(ctx, budgets)
	for _, b := range balances {
		item := &items[place[schema.Spender{Entity: b.Entity, Subject: b.Subject}]]
		item.Balances = append(item.Balances, b)
	}
	return &api.Response[client.List[client.SubjectValue]]{Index: index, Body: client.List[client.SubjectValue]{Items: items, Next: api.OrNull(next)}}, err
}

type forgetValueInput struct {
	Account  string `path:"account"`
	ID       string `path:"id"`
	Customer string `query:"customer" maxLength:"128" doc:"the customer within which to forget it; default: outside customers, or else the only customer that has it"`
	Value    string `query:"value" required:"true" maxLength:"256"`
}

func (h *Handlers) forgetValue(ctx context.Context, in *forgetValueInput) (*api.Done, error) {
	d, err := h.defaultFor(ctx, in.Account, in.ID, "assignment:write")
	if err != nil {
		return nil, err
	}
	sp, err := h.valueOf(d, in.Customer, in.Value)
	if err != nil {
		return nil, err
	}
	known := false
	h.Machine().View(func(v *fsm.View) {
		if in.Customer == "" {
			sp, err = onlyPlaceOf(v, d, sp)
		}
		known = v.Value(in.Account, sp).Known
	})
	if err != nil {
		return nil, err
	}
	if !known {
		return nil, api.NotFound("The default budget %q has not been applied to %q, so there is nothing to remove.", d.ID, api.Shown(in.Value))
	}
	if err := h.Propose(ctx, fsm.ForgetValues{Account: in.Account, Spenders: []schema.Spender{sp}, Force: true}); err != nil {
		return nil, err
	}
	return &api.Done{Index: h.Applied()}, nil
}

type putValueInput struct {
	Account  string `path:"account"`
	ID       string `path:"id"`
	Customer string `query:"customer" maxLength:"128" doc:"the customer within which it gets the budgets; default: outside customers"`
	Value    string `query:"value" required:"true" maxLength:"256"`
}

func (h *Handlers) putValue(ctx context.Context, in *putValueInput) (*api.Response[client.SubjectValue], error) {
	d, err := h.defaultFor(ctx, in.Account, in.ID, "assignment:write")
	if err != nil {
		return nil, err
	}
	sp, err := h.valueOf(d, in.Customer, in.Value)
	if err != nil {
		return nil, err
	}
	if err := schema.CheckSubjectValue([]byte(in.Value)); err != nil {
		return nil, api.InvalidField("value", "%v", err)
	}
	h.Machine().View(func(v *fsm.View) { api.Exists(ctx, v.Value(in.Account, sp).Known) })
	if err := h.Propose(ctx, fsm.ApplyDefaults{Account: in.Account, Spenders: []schema.Spender{sp}, Called: true}); err != nil {
		return nil, err
	}
	var value fsm.Value
	var budgets []schema.Assignment
	h.Machine().View(func(v *fsm.View) {
		value = v.Value(in.Account, sp)
		for _, x := range v.BudgetsOf(in.Account, sp) {
			budgets = append(budgets, *x)
		}
	})
	if !value.Known {
		return nil, api.Conflict("The default budget %q already covers its maximum of %d users or tag values. Raise the maximum, or remove a user or tag value that you no longer need.", d.ID, value.Max)
	}
	index, balances, err := h.BalancesOf(ctx, budgets)
	out := wireValue(d, sp, value)
	out.Balances = api.OrNone(balances)
	return &api.Response[client.SubjectValue]{Index: index, Body: out}, err
}
