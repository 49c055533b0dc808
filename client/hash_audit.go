package client

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"time"
	"unicode/utf8"
)

// ChainHash computes the Hash that the entry has if the entry before it has the hash before; that is empty
// for the first. If the result differs from Hash, the entry or the order of the entries is not what the
// server wrote. docs/audit.md describes the hash for other languages.
func (e *AuditEntry) ChainHash(before string) (string, error) {
	hash, err := e.chain(before, e.Seq)
	if err == nil && hash != e.Hash && e.Hash != "" && e.legacyHash(before) == e.Hash {
		return e.Hash, nil
	}
	return hash, err
}

// AccountChainHash computes AccountHash as ChainHash does Hash, from the AccountHash of the account's entry
// before.
func (e *AuditEntry) AccountChainHash(before string) (string, error) {
	if e.AccountSeq == nil {
		return "", errors.New("the entry belongs to no account")
	}
	return e.chain(before, *e.AccountSeq)
}

func (e *AuditEntry) chain(before string, seq uint64) (string, error) {
	var t plainText
	t.text("[", before)
	t.printf(",%d", seq)
	for _, s := range []string{e.At.UTC().Format(time.RFC3339Nano), e.Actor.Type, e.Actor.ID, e.Actor.Name, e.IP, e.Agent, e.Action} {
		t.text(",", s)
	}
	if e.Account == nil {
		t.printf(",null")
	} else {
		t.text(",", *e.Account)
	}
	for _, s := range []string{e.Target, e.Outcome, e.Reason} {
		t.text(",", s)
	}
	t.printf(",%d", e.Count)
	for _, doc := range []json.RawMessage{e.From, e.To} {
		t.printf(",")
		if err := t.document(doc); err != nil {
			return "", fmt.Errorf("entry %d: %w", e.Seq, err)
		}
	}
	t.printf(",%d]", e.Index)
	sum := sha256.Sum256(t.Bytes())
	return hex.EncodeToString(sum[:]), nil
}

// plainText writes JSON without spaces, in the order in which it came, and with only the escapes that it must
// have.
type plainText struct{ bytes.Buffer }

func (t *plainText) printf(format string, args ...any) { fmt.Fprintf(t, format, args...) }

// text writes what comes before a string, and the string.
func (t *plainText) text(before, s string) {
	t.WriteString(before + `"`)
	for _, r := range s {
		switch short, ok := shortEscapes[r]; {
		case ok:
			t.WriteString(short)
		case r < ' ':
			t.printf(`\u%04x`, r)
		default:
			t.Write(utf8.AppendRune(t.AvailableBuffer(), r))
		}
	}
	t.WriteByte('"')
}

var shortEscapes = map[rune]string{'"': `\"`, '\\': `\\`, '\b': `\b`, '\f': `\f`, '\n': `\n`, '\r': `\r`, '\t': `\t`}

// maxDocumentDepth bounds the recursion into a document, which a server has sent.
const maxDocumentDepth = 100

func (t *plainText) document(doc json.RawMessage) error {
	if len(doc) == 0 {
		doc = json.RawMessage("null")
	}
	dec := json.NewDecoder(bytes.NewReader(doc))
	dec.UseNumber()
	return t.value(dec, maxDocumentDepth)
}

func (t *plainText) value(dec *json.Decoder, depth int) error {
	token, err := dec.Token()
	if err != nil {
		return err
	}
	switch v := token.(type) {
	case json.Delim:
		return t.list(dec, v, depth)
	case string:
		t.text("", v)
	case nil:
		t.printf("null")
	default: // a bool or a json.Number
		t.printf("%v", v)
	}
	return nil
}

// list writes the rest of an array or an object.
func (t *plainText) list(dec *json.Decoder, open json.Delim, depth int) error {
	if depth == 0 {
		return errors.New("a document is nested too deeply")
	}
	t.printf("%v", open)
	for first := true; dec.More(); first = false {
		if !first {
			t.printf(",")
		}
		if open == '{' {
			name, err := dec.Token()
			if err != nil {
				return err
			}
			t.text("", name.(string)) // the decoder allows nothing else
			t.printf(":")
		}
		if err := t.value(dec, depth-1); err != nil {
			return err
		}
	}
	end, err := dec.Token()
	t.printf("%v", end)
	return err
}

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
