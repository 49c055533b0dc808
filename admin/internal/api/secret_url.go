package api

import (
	"cmp"
	"context"
	"reflect"
	"strings"

	"github.com/bursar-dev/bursar/admin/change"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/secreturl"
)

// Whoever knows a webhook's URL can often write there. So API.register masks the marked URLs in every response, unless
// the caller could replace them anyway.

// returnsSecretURLs reports whether the body of an output is a resource with a marked URL, or a list of such.
func returnsSecretURLs(output reflect.Type) bool {
	body, hasBody := output.FieldByName("Body")
	if !hasBody || body.Type.Kind() != reflect.Struct {
		return false
	}
	if items, isList := body.Type.FieldByName("Items"); isList {
		return change.HasSecretURL(items.Type.Elem())
	}
	return change.HasSecretURL(body.Type)
}

// maskURLs changes the body of such an output in place.
func (a *API) maskURLs(ctx context.Context, rt *Route, account string, body reflect.Value) {
	if items := body.FieldByName("Items"); items.IsValid() {
		for i := range items.Len() {
			a.maskURLs(ctx, rt, account, items.Index(i))
		}
		return
	}
	resource := body.Addr().Interface()
	if a.mayChange(ctx, rt, account, resource) {
		return
	}
	for _, address := range change.SecretURLs(resource) {
		*address = secreturl.Mask(*address)
	}
}

// mayChange reports whether the caller may write a resource that a route has let them read.
func (a *API) mayChange(ctx context.Context, rt *Route, account string, resource any) (may bool) {
	who := Caller(ctx)
	cluster := cmp.Or(a.origin, a)
	if who.token != nil {
		return who.token.Role == schema.RoleAdmin || who.token.Role == schema.RoleRoot
	}
	if rt.Reach != OfAccount {
		cluster.machine.View(func(v *fsm.View) { may = who.Operates(v) })
		return may
	}
	place := account
	if isOfEntity := rt.At != ""; isOfEntity {
		place = cmp.Or(change.Text(change.ObjectOf(resource)["entity"]), account)
	}
	kind, _, _ := strings.Cut(string(rt.Needs), ":")
	return cluster.may(who.In(account), &Route{Needs: people.Write(kind)}, place)
}

// KeepURL replaces a mask in a write by the stored URL that it stands for. stored is empty for a new resource.
func KeepURL(given *string, stored string) error {
	if !secreturl.IsMasked(*given) {
		return nil
	}
	if *given != stored && *given != secreturl.Mask(stored) {
		return InvalidField("url", "This URL is incomplete: it ends with \"%s\", which Bursar shows in place of the hidden part. Enter the full original URL.", secreturl.Ellipsis)
	}
	*given = stored
	return nil
}
