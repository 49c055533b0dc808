package schema

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"strconv"
	"strings"

	"github.com/bursar-dev/bursar/internal/jsonescape"
)

// AuditEntry records one accepted change of the configuration, or a Note.
type AuditEntry struct {
	Seq     uint64 `msgpack:"seq"`
	At      int64  `msgpack:"at"` // Unix milliseconds
	Actor   Actor  `msgpack:"actor"`
	Action  string `msgpack:"action"` // "assignment.put", "entity.move", …
	Account string `msgpack:"account,omitempty"`
	Target  string `msgpack:"target"`
	// From and To are JSON documents in the form of the API, without secrets, as jsonescape.Plain
	// writes them.
	From   []byte   `msgpack:"from,omitempty"`
	To     []byte   `msgpack:"to,omitempty"`
	Reason string   `msgpack:"reason,omitempty"` // why it was refused; empty: it was not
	Count  uint64   `msgpack:"count"`            // how many equal attempts it stands for
	Index  uint64   `msgpack:"index"`
	Hash   [32]byte `msgpack:"hash"` // see chain

	AccountSeq  uint64   `msgpack:"account_seq,omitempty"` // its number among the account's entries
	AccountHash [32]byte `msgpack:"account_hash,omitempty"`
}

// Text returns the part of the hashed array that both chains have.
func (e *AuditEntry) Text() []byte {
	if e.Legacy() {
		current := e.Current()
		return current.Text()
	}
	b := make([]byte, 0, 512+len(e.From)+len(e.To))
	for _, s := range []string{Timestamp(e.At), e.Actor.Type, e.Actor.ID, e.Actor.Name, e.Actor.IP, e.Actor.Agent, e.Action} {
		b = jsonescape.AppendString(append(b, ','), s)
	}
	if e.Account == "" {
		b = append(b, ",null"...)
	} else {
		b = jsonescape.AppendString(append(b, ','), e.Account)
	}
	for _, s := range []string{e.Target, e.Outcome(), e.Reason} {
		b = jsonescape.AppendString(append(b, ','), s)
	}
	b = strconv.AppendUint(append(b, ','), e.Count, 10)
	for _, doc := range [][]byte{e.From, e.To} {
		if b = append(b, ','); doc == nil {
			doc = []byte("null")
		}
		b = append(b, doc...)
	}
	return append(strconv.AppendUint(append(b, ','), e.Index, 10), ']')
}

// Outcome says whether the entry is about something that was done or refused.
func (e *AuditEntry) Outcome() string {
	if e.Reason != "" {
		return OutcomeRefused
	}
	return OutcomeOK
}

// The actions of the audit trail.
const (
	ActionAccountPut       = "account.put"
	ActionAccountFreeze    = "account.freeze"
	ActionAccountUnfreeze  = "account.unfreeze"
	ActionEntityTypePut    = "entity_type.put"
	ActionCapabilityPut    = "capability.put"
	ActionEntityPut        = "entity.put"
	ActionEntityArchive    = "entity.archive"
	ActionEntityUnarchive  = "entity.unarchive"
	ActionEntityMove       = "entity.move"
	ActionAssignmentPut    = "assignment.put"
	ActionAssignmentDelete = "assignment.delete"
	ActionDefaultPut       = "default.put"
	ActionDefaultDelete    = "default.delete"
	ActionSubjectDelete    = "subject.delete"
	ActionRaiseCreate      = "raise.create"
	ActionRaiseMerge       = "raise.merge"
	ActionRaiseEnd         = "raise.end"
	ActionTokenCreate      = "token.create"
	ActionTokenDelete      = "token.delete"
	ActionPricesPut        = "prices.put"
	ActionOverridePut      = "price_override.put"
	ActionDiscountPut      = "price_discount.put"
	ActionDiscountDelete   = "price_discount.delete"
	ActionRefreshPut       = "price_refresh.put"
	ActionOverrideDelete   = "price_override.delete"
	ActionCatalogPut       = "price_catalog.put"
	ActionLedgerPrefix     = "ledger." // followed by the kind of the correction
	ActionFinalize         = "statement.finalize"
	ActionInvoicePut       = "invoice.put"
	ActionNodeAdmit        = "node.admit"
	ActionNodeRemove       = "node.remove"
	ActionNodeForfeit      = "node.forfeit"
	ActionNodeFreeLeases   = "node.free_leases"
	ActionClusterBackup    = "cluster.backup"
	ActionClusterRestore   = "cluster.restore"
	ActionClusterResetTime = "cluster.reset_time"
	ActionClusterUpgrade   = "cluster.upgrade"
	ActionClusterDrill     = "cluster.drill"
	ActionClusterDiscard   = "cluster.discard_secrets"
	ActionClusterEndDoubt  = "cluster.end_doubt"
)

// Actor is the person or program that asked for a change. It goes into the audit trail.
type Actor struct {
	Type  string `msgpack:"t"` // one of the constants below
	ID    string `msgpack:"i"` // of the token, member, key or provider; name of the node
	Name  string `msgpack:"n,omitempty"`
	IP    string `msgpack:"p,omitempty"`
	Agent string `msgpack:"g,omitempty"` // the program that the request came from, as it calls itself; at most MaxAgentBytes
	// Basis is when the actor's rights were last changed, as the node saw it that judged them. If they have
	// changed since, the command is refused. So nothing that somebody asked for takes effect after the
	// change that took his right away. Zero: nobody was judged.
	Basis int64 `msgpack:"b,omitempty"`
	// Revision is what the actor has read to make the command. If that has changed since, the command is refused.
	Revision *Revision `msgpack:"r,omitempty"`
	// Operates says that the actor operates the cluster. Entries from before cluster version 13 lack it.
	Operates bool `msgpack:"o,omitempty"`
}

// TrailEnd is the last entry of an account's own chain.
type TrailEnd struct {
	Seq  uint64
	Hash [32]byte
}

// ChainAuditEntry returns the hash of an entry: SHA-256 of a JSON array with the hash of the entry before (hex,
// empty for the first), the entry's number, and its text. docs/audit.md describes it to outsiders, who
// have to compute the same from the API's answer.
func ChainAuditEntry(before [32]byte, seq uint64, text []byte) [32]byte {
	b := append(make([]byte, 0, 100+len(text)), `["`...)
	if before != ([32]byte{}) {
		b = hex.AppendEncode(b, before[:])
	}
	b = append(strconv.AppendUint(append(b, `",`...), seq, 10), text...)
	return sha256.Sum256(b)
}

// The outcomes of what is on the trail.
const (
	OutcomeOK      = "ok"
	OutcomeRefused = "refused"
)

// sharedActions begin the actions that change the cluster. Its other entries, such as sign-ins, may be about any account's people.
var sharedActions = []string{
	"provider.", "price", "mcp_server.", "guardrail.", "sink.", "cost_report.", "capability.", "entity_type.",
	"node.", "cluster.", "backup.", "token.", "signer.",
}

// ChangesShared reports whether an entry is a change of what all accounts share.
func (e *AuditEntry) ChangesShared() bool {
	begins := func(prefix string) bool { return strings.HasPrefix(e.Action, prefix) }
	return e.Account == "" && e.Reason == "" && slices.ContainsFunc(sharedActions, begins)
}

// Follows reports whether the entry is the next one of its account's chain.
func (e *AuditEntry) Follows(end TrailEnd, text []byte) bool {
	if e.Account == "" {
		return e.AccountSeq == 0
	}
	if e.Legacy() && e.AccountSeq == 0 { // see chainLegacyAudit
		return end.Seq == 0
	}
	return e.AccountSeq == end.Seq+1 && e.AccountHash == ChainAuditEntry(end.Hash, e.AccountSeq, text)
}

// Revision names what an edit has read, and when.
type Revision struct {
	Index   uint64   `msgpack:"i"`           // that was applied before the reading began
	Account string   `msgpack:"a,omitempty"` // empty: the resources are the cluster's
	Targets []string `msgpack:"t,omitempty"` // ids of the resources, as the trail has them

	// Mentions are ids whose mention in a change of anything counts, too. A sign-up is a change of its entity, but it
	// names the policy whose bindings it changes.
	Mentions []string `msgpack:"m,omitempty"`
}

// Changes reports whether an entry is a change of one of the targets, or a change with one of the JSON strings.
func (e *AuditEntry) Changes(targets []string, mentions [][]byte) bool {
	if e.Outcome() == OutcomeRefused {
		return false
	}
	if e.Action == ActionErase { // it does not list what it has changed
		return true
	}
	isMentioned := func(text []byte) bool { return bytes.Contains(e.From, text) || bytes.Contains(e.To, text) }
	return slices.Contains(targets, e.Target) || slices.ContainsFunc(mentions, isMentioned)
}

// Legacy reports whether the first release wrote the entry. It had no counts, agents or refusals.
func (e *AuditEntry) Legacy() bool { return e.Count == 0 && e.Actor.Agent == "" && e.Reason == "" }

// LegacyHash returns the hash of a legacy entry in the cluster's chain.
func (e *AuditEntry) LegacyHash(before [32]byte) [32]byte {
	b := AppendNumber(AppendNumber(before[:], e.Seq), uint64(e.At))
	for _, s := range []string{e.Actor.Type, e.Actor.ID, e.Actor.Name, e.Actor.IP, e.Action, e.Account, e.Target} {
		b = AppendText(b, s)
	}
	return sha256.Sum256(AppendNumber(AppendText(AppendText(b, e.From), e.To), e.Index))
}

// Current returns the entry as the API shows it and as its account's chain covers it. A legacy entry
// stands for one attempt, and its documents have needless escapes.
func (e AuditEntry) Current() AuditEntry {
	if e.Legacy() {
		e.Count, e.From, e.To = 1, jsonescape.Plain(slices.Clone(e.From)), jsonescape.Plain(slices.Clone(e.To))
	}
	return e
}

const ActionErase = "person.erase"
