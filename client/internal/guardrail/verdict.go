package guardrail

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"io"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/bursar-dev/bursar/client/internal/fair"
)

// Bounds of the requests to a service.
const (
	maxBatchTexts = 1000
	maxBatchBytes = 1 << 20 // unless one text has more
	maxParallel   = 4       // for one scan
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
	r, ok := v.small.Get(account, key)
	if !ok {
		r, ok = v.large.Get(account, key)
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
	switch v.small.Delete(account, key); {
	case size <= maxSmallBytes:
		v.small.Put(account, key, r, maxSmall)
	case size <= maxLargeBytes:
		v.large.Put(account, key, r, maxLarge)
	}
}

// verdict is a service's response for a list of texts.
type verdict struct {
	blocked bool
	reason  string
	texts   []string // one for each that was sent; nil: none is changed
}

// findings are the verdicts of one scan.
type findings struct {
	masks    map[string][]edit // by text
	blocked  bool
	reason   string
	err      error // some texts have no verdict
	unusable bool  // err is that of a finding, so nothing may fail open
}

// scan is one guardrail's look at some texts.
type scan struct {
	*Screen
	guardrail *Guardrail
	direction Direction
	question  digest // all that the service is told besides the texts

	mu    sync.Mutex
	found findings
}

// judge asks about the texts that have no verdict yet, all within the guardrail's timeout.
func (s *scan) judge(ctx context.Context, texts []*text) *findings {
	settings, _ := json.Marshal([]any{s.guardrail.Guardrail, s.Caller}) // they came as JSON
	s.question, s.found.masks = sha256.Sum256(settings), map[string][]edit{}
	batches := s.batches(texts)
	if len(batches) == 0 {
		return &s.found
	}
	ctx, cancel := context.WithTimeout(ctx, s.guardrail.timeout())
	defer cancel()
	var group errgroup.Group
	group.SetLimit(maxParallel)
	for _, batch := range batches {
		group.Go(func() error {
			v, err := s.resolve(ctx, batch)
			if s.take(batch, v, err); v.blocked && s.guardrail.Mode != ModeObserve {
				cancel()
			}
			return nil
		})
	}
	_ = group.Wait() // take has the errors
	if s.found.blocked {
		s.found.err = nil
	}
	return &s.found
}

func (s *scan) key(text string) (key digest) {
	h := sha256.New()
	h.Write(s.question[:])
	_, _ = io.WriteString(h, text) // a hash does not fail
	h.Sum(key[:0])
	return key
}

// batches takes in the verdicts that are remembered, and returns the other texts, each once.
func (s *scan) batches(texts []*text) (batches [][]string) {
	limit, seen, size := maxBatchBytes, make(map[string]bool, len(texts)), 0
	if s.guardrail.Type == TypeBedrock {
		limit = maxBedrockBytes
	}
	for _, t := range texts {
		if seen[t.now] || strings.TrimSpace(t.now) == "" {
			continue
		}
		if seen[t.now] = true; s.direction == Request {
			if edits, ok := s.Verdicts.get(s.Caller.Account, s.key(t.now)); ok {
				s.mask(t.now, edits)
				continue
			}
		}
		if n := len(batches); n == 0 || size+len(t.now) > limit || len(batches[n-1]) == maxBatchTexts {
			batches, size = append(batches, nil), 0
		}
		last := &batches[len(batches)-1]
		*last, size = append(*last, t.now), size+len(t.now)
	}
	return batches
}

func (s *scan) mask(text string, edits []edit) {
	if len(edits) > 0 {
		s.found.masks[text] = edits
	}
}

// take notes the verdict for a batch. A block is not remembered: it does not say which text has caused it. A guardrail
// that observes remembers only that it has seen the texts, so that it reports a finding once.
func (s *scan) take(batch []string, v verdict, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err != nil {
		s.found.err, s.found.unusable = cmp.Or(s.found.err, err), s.found.unusable || errors.Is(err, errTextCount)
		return
	}
	observes := s.guardrail.Mode == ModeObserve
	if v.blocked {
		if s.found.blocked, s.found.reason = true, v.reason; !observes {
			return
		}
	}
	for i, text := range batch {
		var edits []edit
		if v.texts != nil {
			edits = diff(text, v.texts[i])
		}
		if s.mask(text, edits); observes {
			edits = nil
		}
		if s.direction == Request {
			s.Verdicts.put(s.Caller.Account, s.key(text), edits)
		}
	}
}

// resolve returns the verdict for a batch. Where that does not say which text is meant, it asks about each half.
func (s *scan) resolve(ctx context.Context, batch []string) (verdict, error) {
	ask := s.askGeneric
	if s.guardrail.Type == TypeBedrock {
		ask = s.askBedrock
	}
	v, err := ask(ctx, batch)
	redacts := v.blocked && s.guardrail.Mode == ModeRedact
	unplaced := errors.Is(err, errTextCount) && s.guardrail.Type == TypeBedrock
	switch {
	case redacts && len(batch) == 1:
		return verdict{texts: []string{Notice}}, nil
	case len(batch) == 1 || !redacts && !unplaced:
		return v, err
	}
	var texts []string
	found := false
	for _, half := range [][]string{batch[:len(batch)/2], batch[len(batch)/2:]} {
		part, failed := s.resolve(ctx, half)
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
