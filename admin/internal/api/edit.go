package api

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"reflect"
	"strconv"

	"github.com/bursar-dev/bursar/admin/change"
	"github.com/bursar-dev/bursar/fsm"
)

// This file keeps one write from undoing another: one that was made at the same time, or one by a newer program.

type revisionKey struct{}

// CallEdit is Call for a PUT whose body was made from what the caller has read. It fails with a problem for which IsStale
// is true if that has changed since.
func (a *API) CallEdit(ctx context.Context, read fsm.Revision, target string, body []byte) ([]byte, error) {
	return a.Call(WithAllFields(a.IfUnchanged(ctx, read)), http.MethodPut, target, body)
}

// IfUnchanged returns a context in which a command fails as CallEdit does, if what was read has changed since.
func (a *API) IfUnchanged(ctx context.Context, read fsm.Revision) context.Context {
	return context.WithValue(ctx, revisionKey{}, &read)
}

// revisionOf returns what the edit in progress has read, or nil.
func revisionOf(ctx context.Context) *fsm.Revision {
	read, _ := ctx.Value(revisionKey{}).(*fsm.Revision)
	return read
}

// IsStale reports whether an edit has failed only because another write came first.
func IsStale(err error) bool {
	p, ok := errors.AsType[*Problem](err)
	return ok && fsm.IsStaleRevision(p.Numbers)
}

// HeaderKnownVersion has the cluster version up to which a program knows the fields of settings.
const HeaderKnownVersion = "Bursar-Known-Version"

// unannouncedVersion is what a program without the header knows. No release up to this one has sent it, and their
// programs clear a field by leaving it out.
const unannouncedVersion = 7

type allFieldsKey struct{}

// WithAllFields returns a context whose writes have every field that is to be kept, whichever program has asked for them.
func WithAllFields(ctx context.Context) context.Context {
	return context.WithValue(ctx, allFieldsKey{}, true)
}

// knownVersion returns the cluster version that the caller's program knows, and whether the program has said so.
func knownVersion(ctx context.Context) (version int, announced bool, err error) {
	if ctx.Value(allFieldsKey{}) != nil {
		return int(fsm.LatestVersion), true, nil
	}
	text := Caller(ctx).sent.Header.Get(HeaderKnownVersion)
	if text == "" {
		return unannouncedVersion, false, nil
	}
	if version, err = strconv.Atoi(text); err != nil || version < 1 {
		return 0, false, InvalidField(HeaderKnownVersion, "is %.40q; give a cluster version, such as %d", text, fsm.LatestVersion)
	}
	return version, true, nil
}

// KeepUnknown gives the body of a PUT the stored fields that the caller's program cannot know. The PUT of each resource
// with the tag since must call it.
func KeepUnknown[T any](ctx context.Context, body *T, stored T) error {
	known, _, err := knownVersion(ctx)
	if err != nil {
		return err
	}
	sent := change.Decode(Caller(ctx).body)
	if !change.Of[T]().KeepUnknown(sent, change.ObjectOf(stored), known) {
		return nil
	}
	*body = *new(T)
	err = json.Unmarshal(change.Encode(sent), body)
	boundTimes(reflect.ValueOf(body))
	return err
}

// MayNotKnow is the end of the warnings of PossiblyUnknown.
const MayNotKnow = " is cleared, because the request left it out. If your program does not know this field, upgrade it"

// PossiblyUnknown returns a warning for each field that a PUT has cleared although its program may not know it. Requests
// of 0.5.0 look like those of 0.6.0, which know more.
func PossiblyUnknown[T any](ctx context.Context, before T) (warnings []string) {
	if _, announced, _ := knownVersion(ctx); announced {
		return nil
	}
	sent, stored := change.Decode(Caller(ctx).body), change.ObjectOf(before)
	for _, f := range change.Of[T]().Fields {
		if _, given := sent[f.Name]; f.Since == unannouncedVersion && !given && stored[f.Name] != nil {
			warnings = append(warnings, f.Name+MayNotKnow)
		}
	}
	return warnings
}

// DropMoved removes from the body of a PUT the stored items that have no effect, because their entity has moved away. A
// write that only repeats them must not fail. The PUT of each resource with the tag below must call it.
func DropMoved[T any](v *fsm.View, account string, body *T, stored T) error {
	setting, moved := change.Of[T](), map[string]bool{}
	isOutside := func(r change.Reference) bool { return r.Below != "" && !v.Within(account, r.ID, r.Below) }
	for _, r := range setting.References(change.ObjectOf(stored)) {
		if isOutside(r) {
			moved[string(change.Encode(r.Owner))] = true
		}
	}
	if len(moved) == 0 {
		return nil
	}
	sent := change.ObjectOf(*body)
	setting.DropReferences(sent, func(r change.Reference) bool { return isOutside(r) && moved[string(change.Encode(r.Owner))] })
	*body = *new(T)
	return json.Unmarshal(change.Encode(sent), body)
}
