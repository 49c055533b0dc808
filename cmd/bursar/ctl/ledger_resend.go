package ctl

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/cmd/bursar/resend"
	"github.com/bursar-dev/bursar/enforcer"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/message"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// A ledger's export is sent as ordinary events, so it needs and gives no other right. If the token may also read the
// control plane, the command holds back calls whose entities are missing, and names only corrections that are.

// lookUpTimeout bounds one such read.
const lookUpTimeout = 10 * time.Second

func isLedgerLine(line []byte) bool {
	var fields map[string]json.RawMessage
	return json.Unmarshal(line, &fields) == nil && fields["seq"] != nil && fields["event_id"] != nil
}

// correctedCall is a call of the export that has corrections.
type correctedCall struct {
	*resend.Correction
	counts client.Usage
}

// ledgerResend sends the calls of one export.
type ledgerResend struct {
	*eventSender
	conn           *cli.Conn
	corrections    *resend.Corrections
	calls, keyless *client.Recorder

	cannotRead bool                 // the control plane
	exists     map[resend.Name]bool // by entity
	tooOld     uint64
	refunded   map[resend.Name][]refundedCall // by entity

	// Under mu.
	keyPaths  map[string][]string
	corrected map[resend.Name]correctedCall // by the id that is sent
	unsent    []correctedCall               // void ones, and those that the ledger has
}

// resendLedger reads an export twice, because a correction may come long after its call. A damaged file sends nothing.
func resendLedger(ctx context.Context, s *cli.Conn, sender *eventSender, in io.Reader) error {
	spool, err := os.CreateTemp("", "bursar-ledger-")
	if err != nil {
		return err
	}
	if os.Remove(spool.Name()) != nil { // it has names, so it must not outlast a crash; Windows removes no open file
		defer os.Remove(spool.Name())
	}
	defer spool.Close()
	r := &ledgerResend{
		eventSender: sender,
		conn:        s,
		corrections: resend.NewCorrections(),
		exists:      map[resend.Name]bool{},
		refunded:    map[resend.Name][]refundedCall{},
		keyPaths:    map[string][]string{},
		corrected:   map[resend.Name]correctedCall{},
	}
	if err := eachJSONLine(io.TeeReader(in, spool), r.survey); err != nil {
		return err
	}
	if _, err := spool.Seek(0, io.SeekStart); err != nil {
		return err
	}
	onRejected := func(e client.Event, why client.Rejection) { r.onRejected(ctx, e, why) }
	r.calls, r.keyless = r.open(onRejected), r.open(onRejected)
	err = eachJSONLine(spool, func(l *client.LedgerLine) error { return r.send(ctx, l) })
	if err := errors.Join(err, r.close(ctx, r.calls), r.close(ctx, r.keyless)); err != nil {
		return err
	}
	r.nameTheRest(ctx)
	r.nameLateRefunds(ctx)
	return nil
}

func (r *ledgerResend) survey(l *client.LedgerLine) error {
	if l.Seq == 0 || l.EventID == "" || l.Kind == "" || l.At.IsZero() {
		return message.New("This ledger line is missing a required field (seq, event_id, kind or at). Export the file again with `bursar ledger list -o ndjson`.")
	}
	return r.corrections.Add(l)
}

func (r *ledgerResend) send(ctx context.Context, l *client.LedgerLine) error {
	if l.Corrects != nil {
		return nil
	}
	correction := r.corrections.Net(l)
	r.noteRefund(l, correction)
	switch {
	case time.Since(l.At) > schema.MaxPast:
		r.tooOld++
		return nil
	case l.Kind != schema.KindUsage:
		r.skip(l.EventID, "Only calls can be resent, and this is a %s line, recorded at %s. If your backup is older than that, repeat the import or booking that made it.", cli.Visible(l.Kind), l.SettledAt.Format(time.RFC3339))
		return nil
	case correction != nil && correction.Replaced:
		r.skip(l.EventID, "No action is needed. This was a temporary charge, and the call's actual usage is sent instead.")
		return nil
	case correction != nil && correction.Void:
		r.mu.Lock()
		defer r.mu.Unlock()
		r.unsent = append(r.unsent, correctedCall{correction, l.Usage})
		return nil
	}
	e := r.corrections.Event(l)
	payers := resend.Payers(l)
	mayExist := func(id string) bool { return r.mayExist(ctx, resend.Name{Account: l.Account, ID: id}) }
	if len(payers) > 0 && !slices.ContainsFunc(payers, mayExist) { // it would stay unattributed for good
		detail := fmt.Sprintf("The account %q has no entity %q. Create the entity, give it its plan or budgets, and then send the file again.", l.Account, payers[0])
		r.reject(e, client.Rejection{ID: e.ID, Code: enforcer.RejectEntities, Detail: detail})
		return nil
	}
	r.mu.Lock()
	r.keyPaths[e.Key] = resend.KeyPath(l)
	if correction != nil {
		r.corrected[resend.Name{Account: e.Account, ID: e.ID}] = correctedCall{correction, l.Usage}
	}
	r.mu.Unlock()
	return r.calls.Record(ctx, e)
}

func (r *ledgerResend) onRejected(ctx context.Context, e client.Event, why client.Rejection) {
	switch {
	case why.Code == enforcer.RejectConflict: // a line is never the body that was first sent
		r.mu.Lock()
		defer r.mu.Unlock()
		r.sum.Duplicates++
		if call, isCorrected := r.corrected[resend.Name{Account: e.Account, ID: e.ID}]; isCorrected {
			r.unsent = append(r.unsent, call)
		}
	case why.Code == enforcer.RejectKeyUnknown && e.Key != "":
		r.mu.Lock()
		path := r.keyPaths[e.Key]
		r.mu.Unlock()
		if r.keyless.Record(ctx, resend.WithoutKey(e, path)) != nil {
			r.reject(e, why)
		}
	default:
		r.reject(e, why)
	}
}

func (r *ledgerResend) skip(event, format string, args ...any) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.sum.Skipped++
	fmt.Fprintf(r.progress, "skipped %s: %s\n", cli.Visible(event), fmt.Sprintf(format, args...))
}

// nameTheRest says what no event could carry. The recorders are closed.
func (r *ledgerResend) nameTheRest(ctx context.Context) {
	const repeat = "make that change again with `bursar credit refund`, `bursar ledger adjust` or `bursar ledger void`."
	for _, c := range r.corrections.WithoutCall() {
		r.skip(c.ID, "The file has a correction made at %s, but not the call that it corrects. If you restored a backup from before that time, %s", c.At.Format(time.RFC3339), repeat)
	}
	sorting.StablyBy(r.unsent, func(a, b correctedCall) int { return a.At.Compare(b.At) })
	for _, c := range r.unsent {
		what := "was corrected at " + c.At.Format(time.RFC3339)
		if c.Void {
			what = "was voided at " + c.At.Format(time.RFC3339)
		}
		switch agrees := r.ledgerAgrees(ctx, c); {
		case r.cannotRead:
			r.skip(c.ID, "This call %s, and that change cannot be resent. Check whether the restored ledger includes that change. If not, %s", what, repeat)
		case !agrees:
			r.skip(c.ID, "This call %s, but the ledger lacks that change. To restore it, %s", what, repeat)
		case c.Void:
			r.skip(c.ID, "The call was voided.")
		}
	}
	if r.tooOld > 0 {
		r.sum.Skipped += r.tooOld
		fmt.Fprintf(r.progress, "skipped lines that are too old to resend (over %.0f days): %d\n", schema.MaxPast.Hours()/24, r.tooOld)
	}
}

// lookUp reads the control plane, until that has failed once. It returns only client.ErrNotFound.
func (r *ledgerResend) lookUp(ctx context.Context, read func(context.Context) error) error {
	if r.cannotRead {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, lookUpTimeout)
	defer cancel()
	err := read(ctx)
	if err == nil || errors.Is(err, client.ErrNotFound) {
		return err
	}
	r.cannotRead = true
	r.mu.Lock()
	defer r.mu.Unlock()
	fmt.Fprintf(r.progress, "Warning: The file's entities and corrections could not be checked against the cluster. If an entity no longer exists, its calls will be recorded as unattributed. Cause: %v\n", err)
	return nil
}

func (r *ledgerResend) mayExist(ctx context.Context, entity resend.Name) bool {
	if _, isKnown := r.exists[entity]; !isKnown {
		missing := r.lookUp(ctx, func(ctx context.Context) error {
			_, err := r.conn.Entity(ctx, entity.Account, entity.ID)
			return err
		})
		r.exists[entity] = missing == nil
	}
	return r.exists[entity]
}

// ledgerAgrees reports whether the cluster counts a call as the export does.
func (r *ledgerResend) ledgerAgrees(ctx context.Context, c correctedCall) bool {
	var counts client.Usage
	_ = r.lookUp(ctx, func(ctx context.Context) error { // an account that is missing counts nothing
		lines, err := client.Collect(r.conn.Ledger(ctx, c.Account, client.LedgerFilter{EventID: c.ID}))
		for _, l := range lines {
			counts = resend.Sum(counts, l.Usage)
		}
		return err
	})
	isZero := func(_ string, amount int64) bool { return amount == 0 }
	maps.DeleteFunc(counts, isZero)
	maps.DeleteFunc(c.counts, isZero)
	return maps.Equal(counts, c.counts)
}
