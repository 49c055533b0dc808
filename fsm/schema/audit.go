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

// AuditEntry records one accepted change of the configuration, or an action that changed nothing, such as a refused
// request. Each entry is part of the cluster's hash chain, and an account's entries also form the account's own chain.
type AuditEntry struct {
	Seq   uint64 `msgpack:"seq"`
	At    int64  `msgpack:"at"`
	Actor Actor  `msgpack:"actor"`
	// Action names the kind of change, such as "assignment.put" or "entity.move".
	Action  string `msgpack:"action"`
	Account string `msgpack:"account,omitempty"`
	Target  string `msgpack:"target"`
	// From and To describe the target before and after the change. Both are JSON documents in the format of the API,
	// without secrets, and escaped as jsonescape.Plain escapes them.
	From []byte `msgpack:"from,omitempty"`
	To   []byte `msgpack:"to,omitempty"`
	// Reason says why the request was refused. It is empty if the request was accepted.
	Reason string `msgpack:"reason,omitempty"`
	// Count is the number of identical attempts that the audit entry represents.
	Count uint64 `msgpack:"count"`
	Index uint64 `msgpack:"index"`
	// Hash links the entry into the cluster's hash chain; see ChainAuditEntry.
	Hash [32]byte `msgpack:"hash"`

	// AccountSeq and AccountHash are the entry's sequence number and hash in the account's own hash chain.
	AccountSeq  uint64   `msgpack:"account_seq,omitempty"`
	AccountHash [32]byte `msgpack:"account_hash,omitempty"`
}

// Outcome returns OutcomeRefused if the audit entry records a refused request, and OutcomeOK otherwise.
func (e *AuditEntry) Outcome() string {
	if e.Reason != "" {
		return OutcomeRefused
	}
	return OutcomeOK
}

// HashedText returns the entry's fields as the tail of the JSON array that ChainAuditEntry hashes. The cluster's hash
// chain and the account's hash chain cover the same text.
func (e *AuditEntry) HashedText() []byte {
	if e.Legacy() {
		current := e.InCurrentFormat()
		return current.HashedText()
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

// Follows reports whether the audit entry correctly continues its account's hash chain, whose last entry so far is end.
// The argument text must be the result of AuditEntry.HashedText.
func (e *AuditEntry) Follows(end TrailEnd, text []byte) bool {
	if e.Account == "" {
		return e.AccountSeq == 0
	}
	// Entries written by Bursar's first release are in no account's hash chain until an upgrade adds them
	// (chainLegacyAudit in fsm). Such an unchained entry is valid only while the account's chain is empty.
	if e.Legacy() && e.AccountSeq == 0 {
		return end.Seq == 0
	}
	return e.AccountSeq == end.Seq+1 && e.AccountHash == ChainAuditEntry(end.Hash, e.AccountSeq, text)
}

// Changes reports whether the audit entry records an accepted change whose Target is in targets, or whose From or To
// document contains one of the JSON-encoded IDs in mentions.
func (e *AuditEntry) Changes(targets []string, mentions [][]byte) bool {
	if e.Outcome() == OutcomeRefused {
		return false
	}
	// An erasure of a person's data does not list the resources that it changed, so assume that it changed a target.
	if e.Action == ActionErase {
		return true
	}
	isMentioned := func(text []byte) bool { return bytes.Contains(e.From, text) || bytes.Contains(e.To, text) }
	return slices.Contains(targets, e.Target) || slices.ContainsFunc(mentions, isMentioned)
}

// ChangesShared reports whether the audit entry records an accepted change to a resource that all accounts share.
func (e *AuditEntry) ChangesShared() bool {
	begins := func(prefix string) bool { return strings.HasPrefix(e.Action, prefix) }
	return e.Account == "" && e.Reason == "" && slices.ContainsFunc(sharedActions, begins)
}

// sharedActions lists the prefixes of the audit actions that change cluster-wide resources. The cluster's other audit
// entries, such as sign-ins, are not shared, because they may concern the people of any account.
var sharedActions = []string{
	"provider.", "price", "mcp_server.", "guardrail.", "sink.", "cost_report.", "capability.", "entity_type.",
	"node.", "cluster.", "backup.", "token.", "signer.",
}

// Legacy reports whether the first release wrote the audit entry. That release recorded no counts, agents or refusals.
func (e *AuditEntry) Legacy() bool { return e.Count == 0 && e.Actor.Agent == "" && e.Reason == "" }

// LegacyHash returns the hash that the first release gave an audit entry in the cluster's hash chain. The argument is
// the hash of the previous entry.
func (e *AuditEntry) LegacyHash(before [32]byte) [32]byte {
	b := AppendNumber(AppendNumber(before[:], e.Seq), uint64(e.At))
	for _, s := range []string{e.Actor.Type, e.Actor.ID, e.Actor.Name, e.Actor.IP, e.Action, e.Account, e.Target} {
		b = AppendText(b, s)
	}
	return sha256.Sum256(AppendNumber(AppendText(AppendText(b, e.From), e.To), e.Index))
}

// InCurrentFormat returns the audit entry as the API shows it and the account's hash chain covers it. Only an entry
// written by Bursar's first release changes: Count becomes 1, and needless JSON escapes are removed from From and To.
func (e AuditEntry) InCurrentFormat() AuditEntry {
	if e.Legacy() {
		e.Count, e.From, e.To = 1, jsonescape.Plain(slices.Clone(e.From)), jsonescape.Plain(slices.Clone(e.To))
	}
	return e
}

// ChainAuditEntry returns the hash of an audit entry: the SHA-256 of the flat JSON array [previous hash in hex, seq,
// the entry's fields...]. The first entry's previous hash is "". The argument text is the already encoded rest of the
// array after seq; see AuditEntry.HashedText. docs/audit.md specifies the format, because outside auditors must compute
// the same hash from the API's responses.
func ChainAuditEntry(before [32]byte, seq uint64, text []byte) [32]byte {
	b := append(make([]byte, 0, 100+len(text)), `["`...)
	if before != ([32]byte{}) {
		b = hex.AppendEncode(b, before[:])
	}
	b = append(strconv.AppendUint(append(b, `",`...), seq, 10), text...)
	return sha256.Sum256(b)
}

// TrailEnd holds the sequence number and the hash of the last entry in an account's audit hash chain.
type TrailEnd struct {
	Seq  uint64
	Hash [32]byte
}

// The outcome of an audit entry says whether the request was accepted or refused.
const (
	OutcomeOK      = "ok"
	OutcomeRefused = "refused"
)

// These constants name the kinds of change that the audit trail records in AuditEntry.Action.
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
	// ActionLedgerPrefix begins the action of a ledger correction. The kind of the correction follows the prefix.
	ActionLedgerPrefix     = "ledger."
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

// ActionErase is the audit action that records the erasure of a person's data.
const ActionErase = "person.erase"

// Actor is the person or program that requested a change. The audit trail records the actor with the change.
type Actor struct {
	// Type is the kind of actor, such as fsm.ActorToken or fsm.ActorMember.
	Type string `msgpack:"t"`
	// ID is the ID of the token, member, key or identity provider, or the name of the node.
	ID   string `msgpack:"i"`
	Name string `msgpack:"n,omitempty"`
	IP   string `msgpack:"p,omitempty"`
	// Agent is the name that the requesting program gave for itself. The name is at most MaxAgentBytes long.
	Agent string `msgpack:"g,omitempty"`
	// Basis is the time of the last change to the actor's permissions, as seen by the node that authorized the request.
	// The command is refused if the permissions have changed since, so no request takes effect after the permission was
	// revoked. Zero means that no permissions were checked.
	Basis int64 `msgpack:"b,omitempty"`
	// Revision names the resources that the actor read to build the command. The command is refused if one of those
	// resources has changed since.
	Revision *Revision `msgpack:"r,omitempty"`
	// Operates is true if the actor is an operator of the cluster. Log entries before cluster version 13 never set it.
	Operates bool `msgpack:"o,omitempty"`
}

// Revision names the resources that a request read in order to edit them, and the Raft log index at that moment. It
// lets the state machine refuse the edit if one of the resources has changed since.
type Revision struct {
	// Index is the last Raft log index that had been applied before a request read the resources that it edits.
	Index uint64 `msgpack:"i"`
	// Account is the account that owns the resources. It is empty if the resources belong to the cluster.
	Account string `msgpack:"a,omitempty"`
	// Targets lists the IDs of the resources, as AuditEntry.Target records them.
	Targets []string `msgpack:"t,omitempty"`

	// Mentions lists IDs to look for inside audit entries. The edit is refused if a change in the account after Index
	// has one of these IDs in its From or To document. For example, a customer's sign-up for a policy has the customer
	// as its Target, so only a document holds the policy's ID.
	Mentions []string `msgpack:"m,omitempty"`
}
