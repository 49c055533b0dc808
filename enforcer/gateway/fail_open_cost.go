package gateway

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"math/bits"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

const (
	allowanceFile = "fail-open"
	pricesFor     = time.Minute // until a model's prices are asked for again
	maxPriced     = 10_000      // models whose prices are remembered
	million       = 1_000_000
)

// allowance is what an outage has used of FailOpen. Its file never has less.
type allowance struct {
	Since time.Time `json:"since,omitzero"` // zero: there is no outage
	Spent int64     `json:"spent"`          // billionths of a dollar

	dir string
}

func (a *allowance) read(dir string) error {
	a.dir = dir
	path := filepath.Join(dir, allowanceFile)
	text, err := os.ReadFile(path)
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	if err == nil {
		err = json.Unmarshal(text, a)
	}
	if err == nil && a.Spent < 0 {
		err = errors.New("the amount is negative")
	}
	if err != nil {
		return fmt.Errorf("reading %s: %w; delete the file to begin with a full fail-open allowance", path, err)
	}
	return nil
}

// write changes the allowance once its file has the change.
func (a *allowance) write(since time.Time, spent int64) error {
	next := allowance{since, spent, a.dir}
	err := replaceFile(filepath.Join(a.dir, allowanceFile), func(to *json.Encoder) error { return to.Encode(next) })
	if err == nil {
		*a = next
	}
	return err
}

// tokenPrices bound what a model's calls cost, in billionths of a dollar. They are those of a prompt of a million
// tokens, which are the highest, and a cached token counts like any other.
type tokenPrices struct {
	request              int64
	input, write, output int64 // of a million tokens; write comes on top of input
}

// cost returns the most that usage costs. It stops far below the end of int64, so costs can be added.
func (p tokenPrices) cost(u client.Usage) int64 {
	const most = math.MaxInt64 >> 16
	of := func(price, tokens int64) int64 {
		if hi, lo := bits.Mul64(uint64(price), uint64(max(0, tokens))); hi == 0 && lo/million < most {
			return int64((lo + million - 1) / million)
		}
		return most
	}
	return of(p.request, u["requests"]*million) + of(p.input, u["input_tokens"]) + of(p.write, u["cache_creation_tokens"]) + of(p.output, u["output_tokens"])
}

// priceMemory has the prices of the models that were called, for when nobody can be asked.
type priceMemory struct {
	client *client.Client
	mu     sync.Mutex
	known  map[string]*rememberedPrices
}

type rememberedPrices struct {
	tokenPrices
	priced bool
	asked  time.Time
}

func priceKeyOf(c client.CheckRequest) string {
	text, _ := json.Marshal([]any{c.Model, c.ServiceTier, c.Conditions}) // strings do not fail
	return string(text)
}

func (m *priceMemory) of(c client.CheckRequest) (p tokenPrices, priced bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if r := m.known[priceKeyOf(c)]; r != nil {
		return r.tokenPrices, r.priced
	}
	return p, false
}

// refresh asks for the prices of a call's model in the background, unless that was done lately.
func (m *priceMemory) refresh(c client.CheckRequest) {
	key := priceKeyOf(c)
	m.mu.Lock()
	defer m.mu.Unlock()
	r := m.known[key]
	if r == nil {
		if m.known == nil || len(m.known) >= maxPriced {
			m.known = map[string]*rememberedPrices{}
		}
		r = new(rememberedPrices)
		m.known[key] = r
	}
	if time.Since(r.asked) < pricesFor {
		return
	}
	r.asked = time.Now()
	go func() {
		p, priced, err := m.ask(c)
		m.mu.Lock()
		defer m.mu.Unlock()
		if err != nil {
			r.asked = time.Time{}
			return
		}
		r.tokenPrices, r.priced = p, priced
	}()
}

func (m *priceMemory) ask(c client.CheckRequest) (p tokenPrices, priced bool, err error) {
	var quotes [4]client.Quote
	for i, u := range []provider.Usage{
		{}, {Input: million}, {Input: million, Output: million}, {Input: million, CacheCreation: million, CacheCreation1h: million},
	} {
		q := client.QuoteRequest{Model: c.Model, ServiceTier: c.ServiceTier, Conditions: c.Conditions, Usage: u.Amounts()}
		if quotes[i], err = m.client.Quote(context.Background(), q); err != nil {
			return p, false, err
		}
	}
	plain := quotes[1].USD
	p = tokenPrices{request: quotes[0].USD, input: max(0, plain-quotes[0].USD), output: max(0, quotes[2].USD-plain), write: max(0, quotes[3].USD-plain)}
	return p, quotes[1].Priced, nil
}
