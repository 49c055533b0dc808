package client

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
)

// legacyHash returns the hash that the first release (d183be8) gave an entry in the cluster's chain.
// It is empty if that release cannot have written the entry.
func (e *AuditEntry) legacyHash(before string) string {
	c := make(content, sha256.Size)
	if before != "" {
		var err error
		if c, err = decodeHash(before); err != nil {
			return ""
		}
	}
	if e.Count > 1 || e.Agent != "" || e.Reason != "" || e.Outcome != "" && e.Outcome != "ok" {
		return ""
	}
	c.number(int64(e.Seq))
	c.time(e.At)
	for _, s := range []string{e.Actor.Type, e.Actor.ID, e.Actor.Name, e.IP, e.Action} {
		c.text(s)
	}
	c.optional(e.Account)
	c.text(e.Target)
	for _, doc := range []json.RawMessage{e.From, e.To} {
		var plain plainText
		if plain.document(doc) != nil {
			return ""
		}
		var escaped bytes.Buffer
		if plain.String() != "null" {
			json.HTMLEscape(&escaped, plain.Bytes())
		}
		c.text(escaped.String())
	}
	c.number(int64(e.Index))
	sum := sha256.Sum256(c)
	return hex.EncodeToString(sum[:])
}
