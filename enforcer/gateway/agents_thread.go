package gateway

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"net/http"

	"github.com/bursar-dev/bursar/client"
)

// metadataAgentThread tells a coding agent's calls from those of its subagents, which share its session but not its prompt.
const (
	metadataAgentThread = "bursar.thread"
	mainThread          = "main"
)

// agentThread returns the thread of a coding agent's call, or "" for any other application.
// Metadata gets no pseudonyms, so an id is kept only as a digest, and the session's own id not at all.
func agentThread(h http.Header) string {
	id := cmp.Or(h.Get("X-Claude-Code-Agent-Id"), h.Get("Thread-Id"))
	isAgent := id != "" || isClaudeCode(h) || isCodex(h) || isOpencode(h)
	switch {
	case !isAgent:
		return ""
	case id == "", id == agentSession(h):
		return mainThread
	}
	sum := sha256.Sum256([]byte(id))
	return hex.EncodeToString(sum[:8])
}

// noteAgentThread adds the thread to the metadata of a call with a session. It gives way to the caller's own metadata,
// because the ledger refuses a line with too much.
func (g *Gateway) noteAgentThread(c *call, noted map[string]string) {
	if c.who.Subjects[client.SubjectSession] == "" || noted[metadataAgentThread] != "" {
		return
	}
	thread := agentThread(c.r.Header)
	size := len(c.r.Header.Get(headerMetadata)) + len(metadataAgentThread) + len(thread)
	fits := len(noted) < maxCarriedPairs && size <= maxMetadataBytes
	if thread != "" && fits && g.settings.detects(c.who.Account) {
		noted[metadataAgentThread] = thread
	}
}
