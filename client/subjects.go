package client

// Subjects name who or what a call is for, with nothing provisioned: an end user, an agent's session,
// a tag. A name is 1 to 32 characters from a-z, 0-9 and _, and not "member". A value is 1 to 256 bytes
// of UTF-8 without control characters.
type Subjects map[string]string

// Limits of Subjects.
const (
	MaxSubjects          = 8
	MaxSubjectNameBytes  = 32
	MaxSubjectValueBytes = 256
)

// The subjects that a gateway finds in requests by itself.
const (
	SubjectEndUser = "end_user"
	SubjectSession = "session"
)
