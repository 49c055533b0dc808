package access

import (
	"bytes"
	"fmt"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/unpack"
)

// Command is one change of the module's state: one of the structs with a plan.
type Command interface {
	kind() kind
	plan(s *State, v fsm.ModuleView) (fsm.Plan, *schema.Error)
}

// kind is a command's tag in the log. Numbers are never reused.
type kind uint8

const (
	kindMakeKey kind = iota + 1
	kindChangeKey
	kindRotateKey
	kindRevokeKey
	kindPutPolicy
	kindDeletePolicy
	kindBindPolicy
	kindMakeChild
	kindSweepChildren
	kindHandOverKey
	kindRequestLogin
	kindDecideLogin
	kindBeginLogin
	kindRefreshLogin
	kindEndLogin
	kindSetPolicies
	kindMoveKey
	kindAnnounceExpiry
	kindNoteOldSecret
)

// commands decodes a command by its kind. Each new command gets a line here.
var commands = [...]func(*msgpack.Decoder) (Command, error){
	kindMakeKey:       decode[MakeKey],
	kindChangeKey:     decode[ChangeKey],
	kindRotateKey:     decode[RotateKey],
	kindRevokeKey:     decode[RevokeKey],
	kindPutPolicy:     decode[PutPolicy],
	kindDeletePolicy:  decode[DeletePolicy],
	kindBindPolicy:    decode[BindPolicy],
	kindMakeChild:     decode[MakeChild],
	kindSweepChildren: decode[SweepChildren],
	kindHandOverKey:   decode[HandOverKey],
	kindRequestLogin:  decode[RequestLogin],
	kindDecideLogin:   decode[DecideLogin],
	kindBeginLogin:    decode[BeginLogin],
	kindRefreshLogin:  decode[RefreshLogin],
	kindEndLogin:      decode[EndLogin],
	kindSetPolicies:   decode[SetPolicies],
	kindMoveKey:       decode[MoveKey],

	kindAnnounceExpiry: decode[AnnounceExpiry],
	kindNoteOldSecret:  decode[NoteOldSecret],
}

func decode[T Command](d *msgpack.Decoder) (Command, error) {
	var c T
	err := d.Decode(&c)
	return c, err
}

// Body returns a command in the form that the log has.
func Body(c Command) fsm.Body { return fsm.EncodeModule(ID, c, byte(c.kind())) }

// Plan implements fsm.Module.
func (s *State) Plan(v fsm.ModuleView, command []byte) (fsm.Plan, *schema.Error) {
	c, err := s.DecodeCommand(command)
	if err != nil {
		return fsm.Plan{}, err
	}
	return c.(Command).plan(s, v)
}

// DecodeCommand implements fsm.CommandDecoder.
func (*State) DecodeCommand(command []byte) (any, *schema.Error) {
	if len(command) == 0 || int(command[0]) >= len(commands) || commands[command[0]] == nil {
		return nil, corrupt("its kind is unknown")
	}
	if err := unpack.CheckLengths(command[1:]); err != nil {
		return nil, &schema.Error{Code: schema.CodeCorrupt, Message: "the command cannot be read: " + err.Error()}
	}
	c, err := commands[command[0]](msgpack.NewDecoder(bytes.NewReader(command[1:])))
	if err != nil {
		return nil, corrupt("%v", err)
	}
	return c, nil
}

func corrupt(format string, args ...any) *schema.Error {
	return &schema.Error{
		Code: schema.CodeCorrupt, Message: "the command cannot be read: " + fmt.Sprintf(format, args...),
	}
}

func notFound(format string, args ...any) *schema.Error {
	return schema.Refusal(schema.CodeNotFound, format, args...)
}

func conflict(format string, args ...any) *schema.Error {
	return schema.Refusal(schema.CodeConflict, format, args...)
}

// find returns the key that a command names, or the rejection.
func (s *State) find(account, id string) (*Key, *schema.Error) {
	if k := s.Key(account, id); k != nil {
		return k, nil
	}
	return nil, notFound("There is no key %[2]q.", account, id)
}
