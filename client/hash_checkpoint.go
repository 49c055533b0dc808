package client

import (
	"errors"
	"fmt"
	"iter"
	"strconv"
	"strings"
	"time"

	"golang.org/x/mod/sumdb/note"
)

// Checkpoint says how an account's audit trail ended at some time.
type Checkpoint struct {
	Account string
	Seq     uint64 // AccountSeq of the last entry
	Hash    string // its AccountHash
	At      time.Time
}

// ReadCheckpoint verifies the signature of a checkpoint with the key that AuditKey returned, and reads it.
func ReadCheckpoint(text []byte, key string) (Checkpoint, error) {
	verifier, err := note.NewVerifier(strings.TrimSpace(key))
	if err != nil {
		return Checkpoint{}, fmt.Errorf("the key: %w", err)
	}
	n, err := note.Open(text, note.VerifierList(verifier))
	if err != nil {
		return Checkpoint{}, fmt.Errorf("the checkpoint is not signed with that key: %w", err)
	}
	lines := strings.Split(n.Text, "\n")
	if len(lines) != 5 {
		return Checkpoint{}, fmt.Errorf("the checkpoint has %d lines instead of 4", len(lines)-1)
	}
	account, ok := strings.CutPrefix(lines[0], verifier.Name()+"/audit/")
	seq, err := strconv.ParseUint(lines[1], 10, 64)
	at, wrongTime := time.Parse(time.RFC3339Nano, lines[3])
	if _, wrongHash := decodeHash(lines[2]); !ok || err != nil || wrongHash != nil || wrongTime != nil {
		return Checkpoint{}, errors.New("the note is signed with that key but is not an audit checkpoint")
	}
	return Checkpoint{Account: account, Seq: seq, Hash: lines[2], At: at}, nil
}

// VerifyTrail recomputes the hashes of an account's trail, which must be complete and begin with its first
// entry. It compares it with the checkpoints of that account. It returns the last entry; the error says where
// the trail is not what the server wrote.
func VerifyTrail(trail iter.Seq2[AuditEntry, error], checkpoints ...Checkpoint) (last AuditEntry, err error) {
	before, seq := "", uint64(0)
	for e, err := range trail {
		if err != nil {
			return last, err
		}
		if seq++; e.AccountSeq == nil || e.AccountHash == nil || *e.AccountSeq != seq {
			return last, fmt.Errorf("entry %d is missing, or is not in its place", seq)
		}
		hash, err := e.AccountChainHash(before)
		if err != nil {
			return last, err
		}
		if hash != *e.AccountHash {
			return last, fmt.Errorf("entry %d, or the one before it, was changed: its hash is %s and would be %s", seq, *e.AccountHash, hash)
		}
		for _, c := range checkpoints {
			if c.Seq == seq && c.Hash != hash {
				return last, fmt.Errorf("the trail was rewritten: its entry %d has the hash %s, and had %s when the checkpoint was signed", seq, hash, c.Hash)
			}
		}
		last, before = e, hash
	}
	for _, c := range checkpoints {
		if c.Seq > seq {
			return last, fmt.Errorf("the trail ends with entry %d, and had %d when the checkpoint was signed", seq, c.Seq)
		}
	}
	return last, nil
}
