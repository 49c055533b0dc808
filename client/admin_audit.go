package client

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"iter"
	"net/url"
	"strings"
	"time"
)

// AuditFilter narrows Audit, AccountAudit and ExportAudit. Zero fields match all. From is inclusive, To
// exclusive.
type AuditFilter struct {
	Account     string // only in Audit: AccountAudit and ExportAudit have an argument for it
	Action      string // "assignment.put", or a prefix that ends with "."
	Actor       string // id of a token, member, key or provider, or a node's name
	Target      string
	Outcome     string // "ok" or "refused"
	Search      string // words that an entry's sentence or target must all have
	From, To    time.Time
	OldestFirst bool
}

func (f AuditFilter) query() url.Values {
	q := url.Values{}
	setText(q, "action", f.Action)
	setText(q, "actor", f.Actor)
	setText(q, "target", f.Target)
	setText(q, "outcome", f.Outcome)
	setText(q, "search", f.Search)
	setTime(q, "from", f.From)
	setTime(q, "to", f.To)
	if f.OldestFirst {
		q.Set("order", "asc")
	}
	return q
}

const auditPath = "/v1/audit"

func accountAuditPath(account string) string { return accountPath(account) + "/audit" }

// Audit lists who changed what, newest first unless OldestFirst.
func (a *Admin) Audit(ctx context.Context, f AuditFilter) iter.Seq2[AuditEntry, error] {
	q := f.query()
	setText(q, "account", f.Account)
	return pages[AuditEntry](ctx, a, auditPath, q)
}

// AccountAudit lists an account's own trail, newest first unless OldestFirst.
func (a *Admin) AccountAudit(ctx context.Context, account string, f AuditFilter) iter.Seq2[AuditEntry, error] {
	return pages[AuditEntry](ctx, a, accountAuditPath(account), f.query())
}

// OCSF is a format of ExportAudit: an event of the Open Cybersecurity Schema Framework a line.
const OCSF = NDJSON + "; profile=ocsf"

// ExportAudit streams an account's trail into w, or the cluster's if account is empty, as NDJSON or OCSF. Only
// ctx bounds it. An error after the first byte leaves w with a part, and nothing is sent twice.
func (a *Admin) ExportAudit(ctx context.Context, account string, f AuditFilter, format string, w io.Writer) error {
	path := auditPath
	if account != "" {
		path = accountAuditPath(account)
	}
	return a.copy(ctx, path+a.query(f.query()), format, w)
}

// VerifyAudit recomputes all hash chains of the audit trail on the node that answers.
func (a *Admin) VerifyAudit(ctx context.Context) (AuditVerification, error) {
	return get[AuditVerification](ctx, a, auditPath+"/verify")
}

// VerifyAccountAudit recomputes the hash chain of an account's trail on the node that answers.
func (a *Admin) VerifyAccountAudit(ctx context.Context, account string) (AuditVerification, error) {
	return get[AuditVerification](ctx, a, accountAuditPath(account)+"/verify")
}

// AuditCheckpoint returns a signed note of how an account's trail ends now. Keep it where nobody who could
// change the trail can reach it. ReadCheckpoint verifies it.
func (a *Admin) AuditCheckpoint(ctx context.Context, account string) ([]byte, error) {
	var text bytes.Buffer
	err := a.copy(ctx, accountAuditPath(account)+"/checkpoint"+a.query(nil), "text/plain", &text)
	return text.Bytes(), err
}

// AuditKey returns the public key that verifies checkpoints.
func (a *Admin) AuditKey(ctx context.Context) (string, error) {
	var text bytes.Buffer
	err := a.copy(ctx, auditPath+"/key", "text/plain", &text)
	return strings.TrimSpace(text.String()), err
}

// AuditEntry is one change of the configuration, or something that changed nothing and has to be known:
// a refused write, a sign-in, an export. AccountSeq and AccountHash are null for what belongs to the whole
// cluster. ChainHash recomputes both hashes.
type AuditEntry struct {
	Seq         uint64          `json:"seq"`
	At          time.Time       `json:"at"`
	Actor       Actor           `json:"actor"`
	Action      string          `json:"action"`
	Account     *string         `json:"account"`
	Target      string          `json:"target"`
	From        json.RawMessage `json:"from" doc:"the state before; null: there was none, or nothing changed"`
	To          json.RawMessage `json:"to" doc:"the state after; null: it was deleted, or nothing changed"`
	IP          string          `json:"ip" doc:"empty: not an HTTP request"`
	Agent       string          `json:"agent" doc:"the client's User-Agent"`
	Outcome     string          `json:"outcome" enum:"ok,refused"`
	Reason      string          `json:"reason" doc:"why it was refused"`
	Count       uint64          `json:"count" doc:"number of identical attempts that the entry stands for"`
	Index       uint64          `json:"index"`
	Hash        string          `json:"hash" doc:"chains the entry to the one before it"`
	AccountSeq  *uint64         `json:"account_seq" doc:"its number among the account's entries"`
	AccountHash *string         `json:"account_hash" doc:"chains it to the account's entry before it"`

	Names map[string]string `json:"names,omitempty" doc:"the names behind the entry's pseudonyms and behind the id of an embed token, unless they were erased; the hashes do not cover them"`

	Sentence string        `json:"sentence,omitempty" doc:"in a page: who did what to whom, by their present names. It is for people, and its wording may change; the hashes do not cover it"`
	Author   string        `json:"author,omitempty" doc:"in a page: who has acted, as the sentence names them"`
	Title    string        `json:"title,omitempty" doc:"in a page: whose budget or raise the entry is about, such as daily budget of ada@example.com in Web; the hashes do not cover it"`
	Changes  []ChangeWords `json:"changes,omitempty" doc:"in a page: how from and to differ, for people; the hashes do not cover them"`
}

// Actor is who made a change.
type Actor struct {
	Type string `json:"type" enum:"token,member,key,node,provider"`
	ID   string `json:"id"`
	Name string `json:"name"`
}

// AuditVerification is the answer of GET /v1/audit/verify.
type AuditVerification struct {
	Valid    bool    `json:"valid"`
	Entries  uint64  `json:"entries" doc:"length of the trail"`
	BrokenAt *uint64 `json:"broken_at" doc:"sequence number of the first entry whose hash does not follow; null: none"`
}
