package fsm

import "strings"

const byMetadataPrefix = "metadata:"

// maxGroupKeyBytes bounds the key in a dimension by metadata.
const maxGroupKeyBytes = 128

// Metadata returns the key of a dimension such as metadata:cost_center. ok is false for every other.
func (d Dimension) Metadata() (key string, ok bool) {
	return strings.CutPrefix(string(d), byMetadataPrefix)
}

// groupFault says what is wrong with a dimension by metadata or by a subject, or returns "".
func groupFault(d Dimension) string {
	if key, ok := d.Metadata(); ok {
		if key == "" || len(key) > maxGroupKeyBytes {
			return "needs a key of 1 to 128 bytes, as metadata:cost_center"
		}
		return textFault(key)
	}
	name, ok := d.Subject()
	switch {
	case !ok:
		return "is neither metadata:KEY nor subject:NAME; write it as metadata:cost_center"
	case name == SubjectMember:
		return "is subject:member, which is not a tag; choose another subject"
	}
	if err := CheckSubjectName(name); err != nil {
		return "has a subject, which " + err.Error()
	}
	return ""
}

// CostCenter is the value that an entity had for a statement's metadata key.
type CostCenter struct {
	Entity string `msgpack:"e"`
	Value  string `msgpack:"v"`
}
