package fsm

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/fsm/schema"
)

// EntryInfo says what a log entry is, without applying it. It has no secret.
type EntryInfo struct {
	Index   uint64
	Kind    string // the command's type, such as PutAssignments or access.RevokeKey
	At      int64
	Actor   schema.Actor
	Targets string // the ids that it names, as Account="acme" ID="key_1"
	Event   string // the first event among its targets, as acme/e1; empty: none
}

// String implements fmt.Stringer.
func (e EntryInfo) String() string {
	text := fmt.Sprintf("%d %s %s %s", e.Index, schema.Timestamp(e.At), e.Kind, e.Targets)
	if e.Actor.Type != "" {
		text += fmt.Sprintf(" by %s %q", e.Actor.Type, e.Actor.ID)
	}
	return text
}

// CommandDecoder is a module that can say what its commands are. It must not read its state.
type CommandDecoder interface {
	DecodeCommand(command []byte) (any, *schema.Error)
}

// DecodeAs implements CommandDecoder for a module whose commands have one type.
func DecodeAs[T any](command []byte) (any, *schema.Error) {
	var c T
	err := DecodeModule(command, &c)
	return c, err
}

// Describe takes no lock, and reads no state.
func (m *Machine) Describe(e Entry) (info EntryInfo) {
	info = EntryInfo{Index: e.Index, Kind: "unreadable"}
	defer func() { _ = recover() }() // the decoder may be what has panicked in Apply
	cmd, err := Decode(e.Data)
	if err != nil {
		return info
	}
	var body any = cmd.Body
	if c, ok := body.(ModuleCommand); ok {
		if decoder, ok := m.emptyModules[c.Module].(CommandDecoder); ok {
			body, _ = decoder.DecodeCommand(c.Command)
		}
	}
	v := reflect.ValueOf(body)
	info.Kind, info.At, info.Actor = commandName(v), cmd.At, cmd.Actor
	info.Targets = strings.Join(info.appendTargets(nil, "", v), " ")
	return info
}

// commandName returns a command's type. A module's type Command stands for the one field that is set.
func commandName(v reflect.Value) string {
	pkg, name, _ := strings.Cut(v.Type().String(), ".")
	if strings.EqualFold(name, "Command") {
		for field, value := range v.Fields() {
			if !value.IsZero() {
				return pkg + "." + field.Name
			}
		}
	}
	return strings.TrimPrefix(pkg+"."+name, "fsm.")
}

// targetFields are the fields of commands that say what is changed. All others are left out, because they may be secret.
var targetFields = []string{"Account", "ID", "Entity", "Assignment", "Policy", "Key", "Member", "Person", "Frozen", "Suspended", "Paused"}

const maxTargets = 8

// appendTargets also sets info.Event.
func (info *EntryInfo) appendTargets(targets []string, name string, v reflect.Value) []string {
	if len(targets) >= maxTargets || name == "By" || name == "Author" {
		return targets
	}
	switch v = reflect.Indirect(v); v.Kind() {
	case reflect.Struct:
		if e, ok := reflect.TypeAssert[schema.Event](v); ok { // its Member is a person's name
			event := e.Account + "/" + e.ID
			info.Event = cmp.Or(info.Event, event)
			return append(targets, fmt.Sprintf("Event=%q", event))
		}
		for field, value := range v.Fields() {
			if field.IsExported() {
				targets = info.appendTargets(targets, field.Name, value)
			}
		}
	case reflect.Slice:
		for i := range min(v.Len(), maxTargets) {
			targets = info.appendTargets(targets, name, v.Index(i))
		}
	case reflect.String, reflect.Bool:
		target := fmt.Sprintf("%s=%#v", name, v)
		if slices.Contains(targetFields, name) && !v.IsZero() && !slices.Contains(targets, target) {
			targets = append(targets, target)
		}
	}
	return targets
}
