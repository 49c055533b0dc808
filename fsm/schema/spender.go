package schema

import (
	"encoding/binary"
	"strings"

	"github.com/oklog/ulid/v2"

	"github.com/bursar-dev/bursar/internal/modelname"
)

// Spender has budgets of its own: an entity, or one value of a subject at an entity.
type Spender struct {
	Entity  string `msgpack:"e"`
	Subject string `msgpack:"s,omitempty"` // name, colon and value; empty: the entity itself
}

// SubjectName returns the name in a spender's Subject.
func (sp Spender) SubjectName() string {
	name, _, _ := strings.Cut(sp.Subject, ":")
	return name
}

// NormalSubject returns a value of a subject as a Spender has it: a member is known in lower case.
func NormalSubject(subject string) string {
	if strings.HasPrefix(subject, SubjectMember+":") {
		return modelname.Fold(subject)
	}
	return subject
}

// Detached returns an assignment as the spender's own, after its default has gone.
func (a Assignment) Detached(now int64) *Assignment {
	a.Default, a.UpdatedAt = "", now
	return &a
}

// FollowerID returns the id of an assignment that no request has named.
func FollowerID(now int64, num uint64) string {
	var u ulid.ULID
	_ = u.SetTime(uint64(now)) // MaxCommandTime keeps it in range
	binary.BigEndian.PutUint64(u[8:], num)
	return AssignmentIDPrefix + u.String()
}

// The subjects whose values are names without an entity.
const (
	// SubjectUnknownEntity gets the defaults of what may stand within a customer.
	SubjectUnknownEntity = "unknown_entity"
	// SubjectUnknownCustomer gets the defaults of customers. Only a call that names nothing that exists has it.
	SubjectUnknownCustomer = "unknown_customer"
)

// SharedUnknownName is the value of the names that find no place. It is admitted beyond the bound on values.
const SharedUnknownName = "*"

// IsUnknownSubject reports whether a subject's values are names without an entity.
func IsUnknownSubject(name string) bool {
	return name == SubjectUnknownEntity || name == SubjectUnknownCustomer
}

func (sp Spender) IsSharedByUnknownNames() bool {
	name, value, _ := strings.Cut(sp.Subject, ":")
	return IsUnknownSubject(name) && value == SharedUnknownName
}

// PoolKey names the values of one subject at one entity.
type PoolKey struct{ Entity, Name string }

const MsPerDay = 24 * HourMS

func (sp Spender) Pool() PoolKey { return PoolKey{sp.Entity, sp.SubjectName()} }
