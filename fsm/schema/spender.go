package schema

import (
	"encoding/binary"
	"strings"

	"github.com/oklog/ulid/v2"

	"github.com/bursar-dev/bursar/internal/modelname"
)

// Spender identifies who a budget belongs to: an entity, or one value of a subject at an entity. A subject is a tag on
// a call, such as end_user.
type Spender struct {
	Entity string `msgpack:"e"`
	// Subject is the tag in the format "name:value". It is empty if the spender is the entity itself.
	Subject string `msgpack:"s,omitempty"`
}

// SubjectName returns the name of the spender's tag, such as end_user, or "" if the spender is an entity.
func (sp Spender) SubjectName() string {
	name, _, _ := strings.Cut(sp.Subject, ":")
	return name
}

// MemberEmail returns the email address of a spender that is a member. For other spenders, isMember is false.
func (sp Spender) MemberEmail() (email string, isMember bool) {
	return strings.CutPrefix(sp.Subject, SubjectMember+":")
}

// Folded returns the spender with its tag value in lower case if the value is a member's or an end user's email
// address. Other spenders are returned unchanged.
func (sp Spender) Folded() Spender { return Spender{sp.Entity, FoldedSubject(sp.Subject)} }

// Pool returns the spender's entity and tag name, which together identify all values of that tag at that entity.
func (sp Spender) Pool() PoolKey { return PoolKey{sp.Entity, sp.SubjectName()} }

// IsSharedByUnknownNames reports whether the spender is the catch-all for calls that name a nonexistent entity, and
// whose name cannot have a budget of its own; see SharedUnknownName.
func (sp Spender) IsSharedByUnknownNames() bool {
	name, value, _ := strings.Cut(sp.Subject, ":")
	return IsUnknownSubject(name) && value == SharedUnknownName
}

// PoolKey identifies the set of all values of one tag at one entity. It is unrelated to budgets that are called pools.
type PoolKey struct{ Entity, Name string }

// NormalSubject returns a "name:value" tag as Spender.Subject stores the tag. A member's email address is converted to
// lower case, and other tags are unchanged.
func NormalSubject(subject string) string {
	if strings.HasPrefix(subject, SubjectMember+":") {
		return modelname.Fold(subject)
	}
	return subject
}

// A call may name an entity that does not exist. The name then counts as a value of one of these built-in tags, so that
// default budgets still limit the call.
const (
	// SubjectUnknownEntity is the tag for a nonexistent entity that is limited by the default budgets for entities
	// within a customer.
	SubjectUnknownEntity = "unknown_entity"
	// SubjectUnknownCustomer is the tag for a nonexistent entity that is limited by the default budgets for customers.
	// A call has this tag only if the call names no existing entity at all.
	SubjectUnknownCustomer = "unknown_customer"
)

// SharedUnknownName is the tag value for calls that name a nonexistent entity, if that name cannot have budgets of its
// own because it is invalid or the tag has reached Default.Max values. These calls share the budgets of this one value,
// which is accepted even beyond Default.Max.
const SharedUnknownName = "*"

// IsUnknownSubject reports whether a tag is one of the built-in tags whose values are names of entities that do not
// exist.
func IsUnknownSubject(name string) bool {
	return name == SubjectUnknownEntity || name == SubjectUnknownCustomer
}

// IsCallersSubject reports whether a tag is one that callers make up, such as end_user, and not a built-in one. Each
// customer has its own values of such a tag.
func IsCallersSubject(name string) bool {
	isGateways := name == SubjectProvider || name == SubjectTool
	return name != "" && name != SubjectMember && !isGateways && !IsUnknownSubject(name)
}

// Detached returns a copy of the assignment that no longer follows a default budget. The spender keeps the copy after
// the default is gone.
func (a Assignment) Detached(now int64) *Assignment {
	a.Default, a.UpdatedAt = "", now
	return &a
}

// GeneratedAssignmentID returns a deterministic ID for an assignment that the state machine creates by itself, such as
// from a default or a policy. The ID is built from the log's time and the assignment's number.
func GeneratedAssignmentID(now int64, num uint64) string {
	var u ulid.ULID
	// SetTime cannot fail, because MaxCommandTime keeps the log's time within the range of a ULID.
	_ = u.SetTime(uint64(now))
	binary.BigEndian.PutUint64(u[8:], num)
	return AssignmentIDPrefix + u.String()
}
