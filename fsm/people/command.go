package people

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

// Kinds of members and roles are below 32, those of persons and their sessions from 32 on.
const (
	kindPutRole kind = iota + 1
	kindDeleteRole
	kindInvite
	kindSetRoles
	kindSetStatus
	kindRemoveMember
	kindSignOut
)

const (
	kindSignIn kind = iota + 32
	kindEndSessions
	kindAcceptInvitation
	kindCountFailures
	kindSetPassword
	kindOfferTOTP
	kindConfirmTOTP
	kindDropTOTP
	kindAddPasskey
	kindDropPasskey
	kindMakeToken
	kindDropToken
	kindPutProvider
	kindDeleteProvider
	kindSignInOIDC
	kindRequireSignIn
	kindReset
)

// What directories say.
const (
	kindPutDirectory kind = iota + 64
	kindDeleteDirectory
	kindListMember
	kindPutGroup
)

// The first owner of a cluster.
const (
	kindOfferSetup kind = iota + 96
	kindFirstOwner
)

// kindMoveMember begins the kinds of teams.
const kindMoveMember kind = 112

// End dates of memberships.
const (
	kindSetEndDate kind = iota + 128
	kindEndMembership
)

// Addresses, and the mail to them.
const (
	kindChangeAddress kind = iota + 176
	kindRename
	kindNoteMailed
)

// commands decodes a command by its kind. Each new command gets a line here.
var commands = map[kind]func(*msgpack.Decoder) (Command, error){
	kindPutRole:      decode[PutRole],
	kindDeleteRole:   decode[DeleteRole],
	kindInvite:       decode[Invite],
	kindSetRoles:     decode[SetRoles],
	kindSetStatus:    decode[SetStatus],
	kindRemoveMember: decode[RemoveMember],
	kindSignOut:      decode[SignOut],

	kindSignIn:           decode[SignIn],
	kindEndSessions:      decode[EndSessions],
	kindAcceptInvitation: decode[AcceptInvitation],
	kindCountFailures:    decode[CountFailures],
	kindSetPassword:      decode[SetPassword],
	kindOfferTOTP:        decode[OfferTOTP],
	kindConfirmTOTP:      decode[ConfirmTOTP],
	kindDropTOTP:         decode[DropTOTP],
	kindAddPasskey:       decode[AddPasskey],
	kindDropPasskey:      decode[DropPasskey],
	kindMakeToken:        decode[MakeToken],
	kindDropToken:        decode[DropToken],
	kindPutProvider:      decode[PutProvider],
	kindDeleteProvider:   decode[DeleteProvider],
	kindSignInOIDC:       decode[SignInOIDC],
	kindRequireSignIn:    decode[RequireSignIn],
	kindReset:            decode[Reset],

	kindPutDirectory:    decode[PutDirectory],
	kindDeleteDirectory: decode[DeleteDirectory],
	kindListMember:      decode[ListMember],
	kindPutGroup:        decode[PutGroup],

	kindSetEndDate:    decode[SetEndDate],
	kindEndMembership: decode[EndMembership],

	kindChangeAddress: decode[ChangeAddress],
	kindRename:        decode[Rename],
	kindNoteMailed:    decode[NoteMailed],

	kindOfferSetup: decode[OfferSetup],
	kindFirstOwner: decode[FirstOwner],

	kindMoveMember: decode[MoveMember],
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
	if len(command) == 0 || commands[kind(command[0])] == nil {
		return nil, corrupt("its kind is unknown")
	}
	if err := unpack.CheckLengths(command[1:]); err != nil {
		return nil, &schema.Error{Code: schema.CodeCorrupt, Message: "the command cannot be read: " + err.Error()}
	}
	c, err := commands[kind(command[0])](msgpack.NewDecoder(bytes.NewReader(command[1:])))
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

func forbidden(format string, args ...any) *schema.Error {
	return schema.Refusal(schema.CodeForbidden, format, args...)
}
