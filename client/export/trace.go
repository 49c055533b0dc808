package export

import (
	"regexp"
	"strings"

	"github.com/bursar-dev/bursar/internal/modelcall/secretscan"
)

// maxTraceState is the length of tracestate that W3C Trace Context asks to pass on. A longer one is dropped.
const maxTraceState = 512

// traceParent matches the header: version, trace, parent and flags. Later versions may add fields.
var traceParent = regexp.MustCompile(`^([0-9a-f]{2})-([0-9a-f]{32})-([0-9a-f]{16})-[0-9a-f]{2}(-.*)?$`)

// ContinueTrace places the call in its caller's trace. An invalid header is ignored, as the standard says.
// A state that has a secret is left out.
func (c *Call) ContinueTrace(parent, state string) {
	if secretscan.Contains([]byte(state)) {
		state = ""
	}
	if c == nil {
		return
	}
	m := traceParent.FindStringSubmatch(parent)
	if m == nil || m[1] == "ff" || m[1] == "00" && m[4] != "" || !isTraceID(m[2]) || strings.Trim(m[3], "0") == "" {
		return
	}
	c.record.TraceID, c.record.ParentSpanID = m[2], m[3]
	if len(state) <= maxTraceState {
		c.record.TraceState = state
	}
}

func isTraceID(id string) bool {
	return len(id) == 32 && strings.Trim(id, "0123456789abcdef") == "" && strings.Trim(id, "0") != ""
}
