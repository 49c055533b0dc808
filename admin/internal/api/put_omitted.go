package api

import (
	"context"
	"encoding/json"
	"reflect"

	"github.com/danielgtaylor/huma/v2"

	"github.com/bursar-dev/bursar/admin/change"
)

// This file is about the fields that a PUT leaves out. Those with the tag omitted:"stays" keep their values. The others
// are cleared, and the response says so.

// maxClearedWarnings bounds the warnings of one resource.
const maxClearedWarnings = 100

// KeepOmitted gives the body of a PUT the stored fields that stay. The PUT of each resource with such a field calls it.
func KeepOmitted[T any](ctx context.Context, body *T, stored T) error {
	if p := putOf(ctx); p != nil {
		p.keepsFields = true
	}
	sent := change.Decode(Caller(ctx).body)
	if !change.Of[T]().KeepOmitted(sent, change.ObjectOf(stored)) {
		return nil
	}
	*body = *new(T)
	err := json.Unmarshal(change.Encode(sent), body)
	boundTimes(reflect.ValueOf(body))
	return err
}

// StatedBody returns the request's body, to tell a switch that is false from one that is left out.
func StatedBody(ctx context.Context) change.Object { return change.Decode(Caller(ctx).body) }

// warnOfCleared adds to each resource in a handler's output what the request has taken from it.
func (a *API) warnOfCleared(p *put, request []byte, output any) {
	body := reflect.ValueOf(output).Elem().FieldByName("Body")
	var scope change.Scope
	var given []change.Object
	for i, found := range p.replaced {
		if found.stored == nil {
			continue
		}
		resource := body
		if p.list != "" {
			resource = body.Field(0).Index(i)
		}
		warnings := resource.FieldByName("Warnings")
		if !warnings.IsValid() || reflect.DeepEqual(found.stored, resource.Interface()) {
			continue
		}
		if given == nil {
			scope = a.ScopeOf(p.read.Account)
			given = p.resourcesIn(request)
		}
		addWarnings(warnings, p.losses(scope, found, resource.Interface(), given[i]))
	}
}

// resourcesIn returns the resources in the body of a request.
func (p *put) resourcesIn(request []byte) []change.Object {
	if p.list != "" {
		return change.Objects(change.Decode(request)[p.list])
	}
	return []change.Object{change.Decode(request)}
}

// losses returns a sentence for each thing that a resource had before a write, and lacks after it.
func (p *put) losses(scope change.Scope, before replaced, after any, given change.Object) (sentences []string) {
	shown := func(resource any) change.Object {
		return p.setting.Masked(p.setting.Writable(change.ObjectOf(resource)))
	}
	scope.Capability = change.Text(change.ObjectOf(after)["capability"])
	for _, loss := range scope.Losses(p.setting, shown(before.stored), shown(after), given) {
		becomesException := loss.From.Of.IsBudget() && loss.From.Setting.Name == "default"
		if becomesException || isStated(change.At(given, loss.Path)) || len(sentences) == maxClearedWarnings {
			continue
		}
		isInObjectThatStays := loss.From.Of.Stays && loss.From.Of.Shape == change.Group
		if loss.From.Setting.Stays || isInObjectThatStays { // it was sent empty
			loss.Omitted = false
		}
		sentences = append(sentences, Shown(scope.Sentence(p.title(scope, before), loss)))
	}
	return sentences
}

// isStated reports whether a body's value is a switch or a number. False and 0 are values, and so no losses.
func isStated(value any) bool {
	switch value.(type) {
	case bool, json.Number:
		return true
	}
	return false
}

// addWarnings appends to a field Warnings, which is a pointer in the types that must stay comparable.
func addWarnings(field reflect.Value, sentences []string) {
	switch {
	case len(sentences) == 0:
	case field.Kind() == reflect.Pointer:
		if earlier := field.Interface().(*[]string); earlier != nil {
			sentences = append(sentences, *earlier...)
		}
		field.Set(reflect.ValueOf(&sentences))
	default:
		field.Set(reflect.AppendSlice(field, reflect.ValueOf(sentences)))
	}
}

// The extensions that mark a property in the OpenAPI document.
const (
	extensionStays      = "x-stays-if-omitted"
	extensionNullClears = "x-null-clears"
)

// describeOmitted marks the fields that stay.
func describeOmitted(schemas huma.Registry) {
	for name, schema := range schemas.Map() {
		t := schemas.TypeFromRef("#/components/schemas/" + name)
		if t == nil || t.Kind() != reflect.Struct {
			continue
		}
		for _, field := range reflect.VisibleFields(t) {
			key, _ := jsonName(field)
			property := schema.Properties[key]
			isStoredSecret := field.Tag.Get("shownBy") != ""
			stays := field.Tag.Get("omitted") != "" || isStoredSecret
			if property == nil || !stays {
				continue
			}
			property.Extensions = map[string]any{extensionStays: true}
			if change.NullClears(field.Tag) {
				property.Extensions[extensionNullClears] = true
			}
		}
	}
}
