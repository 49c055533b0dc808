package guardrail

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"io"
	"strconv"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/bursar-dev/bursar/internal/modelcall/bodies"
	"github.com/bursar-dev/bursar/internal/modelcall/fair"
)

// Bounds of the requests to a service.
const (
	maxBatchTexts  = 1000
	maxBatchBytes  = 1 << 20 // unless one text has more
	maxParallel    = 4       // for one scan
	maxReasonBytes = 2 << 10 // that are kept of a block's reason
)

// Bounds of Verdicts. Most texts have no mask or a few, and count as small.
const (
	verdictTTL    = 12 * time.Hour
	maxSmall      = 200_000
	maxSmallBytes = 128
	maxLarge      = 2_000
	maxLargeBytes = 32 << 10
	editBytes     = 32 // of memory, besides its replacement
)

type digest [sha256.Size]byte

// Verdicts remembers which texts of requests have passed, and with which masks. An agent's history is then scanned
// once, and masked alike in each turn. The zero value is ready. It is safe for concurrent use.
type Verdicts struct {
	mu           sync.Mutex
	small, large fair.Map[digest, remembered]
}

type remembered struct {
	edits   []edit
	expires int64 // Unix seconds
}

func (v *Verdicts) get(account string, key digest) ([]edit, bool) {
	v.mu.Lock()
	defer v.mu.Unlock()
	r, ok := fair.Get(&v.small, account, key)
	if !ok {
		r, ok = fair.Get(&v.large, account, key)
	}
	return r.edits, ok && time.Now().Unix() < r.expires
}

func (v *Verdicts) put(account string, key digest, edits []edit) {
	size, r := 0, remembered{edits, time.Now().Add(verdictTTL).Unix()}
	for _, e := range edits {
		size += editBytes + len(e.with)
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	switch fair.Delete(&v.small, account, key); {
	case size <= maxSmallBytes:
		fair.Put(&v.small, account, key, r, maxSmall)
	case size <= maxLargeBytes:
		fair.Put(&v.large, account, key, r, maxLarge)
	}
}

// verdict is a service's response for a list of texts.
type verdict struct {
	blocked bool
	reason  string
	texts   []string // one for each that was sent; nil: none is changed
}

// subject is a text as a guardrail judges it.
type subject struct {
	text        string
	instruction bool // the application has written it, and the guardrail judges such texts differently
}

func (g *Guardrail) subject(t *text) subject {
	return subject{t.now, t.instruction && g.Type == TypeBedrock}
}

// batch is the texts of one request to a service.
type batch struct {
	texts        []string
	instructions bool
}

// findings are the verdicts of one scan.
type findings struct {
	masks    map[subject][]edit
	asked    bool // the service
	blocked  bool
	reason   string
	err      error // some texts have no verdict
	unusable bool  // err is that of a finding, so nothing may fail open
	refusal  error // of the gateway's own: the scan could not be made, which is no failure of the service
}

// scan is one guardrail's look at some texts.
type scan struct {
	*Screen
	guardrail *Guardrail
	direction Direction
	masks     *maskMemory
	question  digest // all that the service is told besides the texts

	mu    sync.Mutex
	found findings
}

// judge asks about the texts that have no verdict yet, all within the guardrail's timeout.
func (s *scan) judge(ctx context.Context, texts []*text) *findings {
	settings, _ := json.Marshal([]any{s.guardrail.Guardrail, s.Caller}) // they came as JSON
	s.question, s.found.masks = sha256.Sum256(settings), map[subject][]edit{}
	batches := s.batches(texts)
	if len(batches) == 0 {
		return &s.found
	}
	if s.found.refusal = s.admit(ctx); s.found.refusal != nil {
		return &s.found
	}
	s.found.asked = true
	ctx, cancel := context.WithTimeout(ctx, s.guardrail.timeout())
	defer cancel()
	var group errgroup.Group
	group.SetLimit(maxParallel)
	for _, b := range batches {
		group.Go(func() error {
			v, err := s.resolve(ctx, b)
			if s.take(b, v, err); v.blocked && s.guardrail.Mode != ModeObserve {
				cancel()
			}
			return nil
		})
	}
	_ = group.Wait() // take has the errors
	if s.found.blocked {
		s.found.err, s.found.refusal = nil, nil
	}
	return &s.found
}

func (s *scan) key(of subject) (key digest) {
	h := sha256.New()
	h.Write(s.question[:])
	h.Write([]byte(strconv.FormatBool(of.instruction)))
	_, _ = io.WriteString(h, of.text) // a hash does not fail
	h.Sum(key[:0])
	return key
}

// recall returns the masks with which a text of a request has passed before.
func (s *scan) recall(of subject) ([]edit, bool) {
	if s.direction != Request {
		return nil, false
	}
	return s.Verdicts.get(s.Caller.Account, s.key(of))
}

// remember notes that a text has passed. A guardrail that observes remembers only that it has seen the text, so that it
// reports a finding once.
func (s *scan) remember(of subject, edits []edit) {
	if s.guardrail.Mode == ModeObserve {
		edits = nil
	}
	if s.direction == Request {
		s.Verdicts.put(s.Caller.Account, s.key(of), edits)
	}
}

// batches takes in the verdicts that are remembered, and returns the other texts, each once.
func (s *scan) batches(texts []*text) (batches []batch) {
	limit, seen := maxBatchBytes, make(map[subject]bool, len(texts))
	if s.guardrail.Type == TypeBedrock {
		limit = maxBedrockBytes
	}
	for _, instructions := range [...]bool{false, true} {
		var last *batch
		size := 0
		for _, t := range texts {
			of := s.guardrail.subject(t)
			if of.instruction != instructions || seen[of] || strings.TrimSpace(of.text) == "" {
				continue
			}
			seen[of] = true
			if edits, ok := s.recall(of); ok {
				s.mask(of, edits)
				continue
			}
			if last == nil || size+len(of.text) > limit || len(last.texts) == maxBatchTexts {
				batches = append(batches, batch{instructions: instructions})
				last, size = &batches[len(batches)-1], 0
			}
			last.texts, size = append(last.texts, of.text), size+len(of.text)
		}
	}
	return batches
}

func (s *scan) mask(of subject, edits []edit) {
	if len(edits) > 0 {
		s.found.masks[of] = edits
	}
}

// take notes the verdict for a batch. A block is not remembered: it does not say which text has caused it.
func (s *scan) take(b batch, v verdict, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if errors.Is(err, bodies.ErrFull) {
		s.found.refusal = err
		return
	}
	if err != nil {
		s.found.err, s.found.unusable = cmp.Or(s.found.err, err), s.found.unusable || errors.Is(err, errTextCount)
		return
	}
	if v.blocked {
		if s.found.blocked, s.found.reason = true, v.reason; s.guardrail.Mode != ModeObserve {
			return
		}
	}
	for i, text := range b.texts {
		var edits []edit
		if v.texts != nil {
			edits = diff(text, v.texts[i])
		}
		s.mask(subject{text, b.instructions}, edits)
		s.remember(subject{text, b.instructions}, edits)
	}
}

// ask returns the service's verdict for a batch, and counts the memory of what is kept of it.
func (s *scan) ask(ctx context.Context, b batch) (verdict, error) {
	ask := s.askGeneric
	if s.guardrail.Type == TypeBedrock {
		ask = s.askBedrock
	}
	v, err := ask(ctx, b)
	v.reason = strings.Clone(v.reason[:min(len(v.reason), maxReasonBytes)])
	var size int64
	for _, text := range v.texts {
		size += int64(len(text))
	}
	if full := s.masks.grow(2 * size); full != nil { // the texts, and their edits
		return verdict{}, full
	}
	return v, err
}

// resolve returns the verdict for a batch. Where that does not say which text is meant, it asks about each half.
func (s *scan) resolve(ctx context.Context, b batch) (verdict, error) {
	v, err := s.ask(ctx, b)
	n := len(b.texts)
	redacts := v.blocked && s.guardrail.Mode == ModeRedact
	unplaced := errors.Is(err, errTextCount) && s.guardrail.Type == TypeBedrock
	switch {
	case redacts && n == 1:
		return verdict{texts: []string{Notice}}, nil
	case n == 1 || !redacts && !unplaced:
		return v, err
	}
	var texts []string
	found := false
	for _, half := range [][]string{b.texts[:n/2], b.texts[n/2:]} {
		part, failed := s.resolve(ctx, batch{half, b.instructions})
		switch {
		case failed != nil: // the finding stands
			return v, err
		case part.blocked:
			return part, nil
		case part.texts == nil:
			texts = append(texts, half...)
		default:
			texts, found = append(texts, part.texts...), true
		}
	}
	if !found { // only the texts together are a finding
		return v, err
	}
	return verdict{texts: texts}, nil
}
