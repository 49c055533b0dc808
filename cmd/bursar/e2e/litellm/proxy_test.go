package litellm

import (
	"bufio"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
)

const (
	tokens      = 20                 // of a request
	cent        = dollar / 100       // a token
	limit       = 10 * tokens * cent // ten requests
	callers     = 40                 // at once
	startWithin = 3 * time.Minute    // LiteLLM imports much
	endWithin   = 2 * time.Minute    // a reservation outlives a proxy by a minute
)

type proxyRig struct {
	*e2e.Cluster
	admin    *client.Admin
	provider *provider
	proxy    *e2e.Process
	url      string
}

// newProxyRig runs the callback in a real LiteLLM proxy, which CI lacks:
//
//	BURSAR_LONG=1 BURSAR_LITELLM=$(which litellm) go test ./cmd/bursar/e2e/litellm
func newProxyRig(t *testing.T) *proxyRig {
	if !e2e.Long() {
		t.Skip("LiteLLM takes minutes to install and run: set BURSAR_LONG=1")
	}
	program := os.Getenv("BURSAR_LITELLM")
	if program == "" {
		t.Skip("set BURSAR_LITELLM to the litellm command, from pip install 'litellm[proxy]'")
	}
	port := e2e.FreePorts(t, 1)
	r := &proxyRig{Cluster: e2e.StartCluster(t, 3, e2e.WithPrices), provider: newProvider(t), url: "http://" + e2e.Loopback(port)}
	r.admin = adminOf(t, r.Cluster)
	r.MustBursar(0, "account", "create", "acme", "Acme")
	r.MustBursar(0, "entity-type", "set", "team")
	token, err := r.admin.CreateToken(t.Context(), client.Token{Name: "litellm", Role: "service", Account: new("acme")})
	if err != nil {
		t.Fatal(err)
	}
	source, _ := filepath.Abs("../../../../client/python/src")
	r.proxy = e2e.LaunchProgram(t, program, filepath.Join(r.Dir, "litellm.log"), append([]string{
		"PYTHONPATH=" + source, "LITELLM_MASTER_KEY=sk-" + rand.Text() + rand.Text(), "PROVIDER_URL=" + r.provider.url, "BURSAR_ACCOUNT=acme", "BURSAR_TOKEN=" + token.Token,
		"OPENAI_API_BASE=" + r.provider.url, "OPENAI_BASE_URL=" + r.provider.url, "OPENAI_API_KEY=sk-provider", // for requests without a model
		fmt.Sprintf("BURSAR_ENDPOINT=http://%s,http://%s,http://%s", r.Nodes[0].HTTP, r.Nodes[1].HTTP, r.Nodes[2].HTTP),
	}, offline...), "--config", "testdata/config.yaml", "--host", "127.0.0.1", "--port", strconv.Itoa(port))
	t.Cleanup(func() {
		if t.Failed() {
			for line := range strings.Lines(r.proxy.Logged()) {
				if strings.Contains(line, "Bursar") || strings.Contains(line, "reservation ") {
					t.Log(line)
				}
			}
		}
	})
	e2e.Eventually(t, startWithin, func() error {
		if !r.proxy.Running() {
			t.Fatalf("the proxy has ended\n%s", r.proxy.Tail())
		}
		_, _, err := r.Do(t.Context(), http.MethodGet, r.url+"/health/liveliness", nil)
		return err
	})
	return r
}

// team gives a team of LiteLLM's the limit, and returns a key of it that Bursar does not know.
func (r *proxyRig) team(t *testing.T, name string) (secret string) {
	r.In(t).MustBursar(0, "entity", "set", "acme", "team:"+name, "team")
	r.In(t).MustBursar(0, "budget", "set", "acme", "team:"+name, "usd", "2.00", "--every", "never")
	return secretOf(name)
}

// send returns the status. It disconnects from a stream that stalls.
func (r *proxyRig) send(t *testing.T, path, secret, body string) int {
	response, err := post(t, r.url+path, body, "Authorization", "Bearer "+secret, "X-Litellm-Call-Id", "the-same-for-all")
	if err != nil {
		return 0
	}
	defer response.Body.Close()
	for lines, words := bufio.NewScanner(response.Body), 0; strings.Contains(body, "stall") && lines.Scan(); {
		if words += strings.Count(lines.Text(), " cat") + strings.Count(lines.Text(), " dog"); words == tokens/2 {
			return response.StatusCode
		}
	}
	io.Copy(io.Discard, response.Body)
	return response.StatusCode
}

// rush sends many requests at once, and returns how many reached the provider. None ends before all are decided.
func (r *proxyRig) rush(t *testing.T, path, secret, body string) (admitted int) {
	t.Helper()
	open := r.provider.reset()
	var all sync.WaitGroup
	var refused atomic.Int32
	defer all.Wait()
	defer open()
	for range callers {
		all.Go(func() {
			if r.send(t, path, secret, body) == http.StatusTooManyRequests {
				refused.Add(1)
			}
		})
	}
	e2e.Eventually(t, e2e.ReadyWithin, func() error {
		prompts, _ := r.provider.seen()
		if admitted = len(prompts); admitted+int(refused.Load()) != callers {
			return fmt.Errorf("%d admitted and %d refused of %d", admitted, refused.Load(), callers)
		}
		return nil
	})
	return admitted
}

// settles waits until nothing is reserved of an entity's budget, and it has used exactly want.
func (r *proxyRig) settles(t *testing.T, entity string, want int64, within time.Duration) {
	t.Helper()
	e2e.Eventually(t, within, func() error {
		b, err := client.Collect(r.admin.Balances(t.Context(), "acme", client.AssignmentFilter{Entity: entity}))
		if err != nil || len(b) != 1 || b[0].Used != want || b[0].Reserved != 0 {
			return fmt.Errorf("%s has %+v, %v; want %d used", entity, b, err, want)
		}
		return nil
	})
}

func TestALimitHoldsExactlyInALiteLLMProxy(t *testing.T) {
	t.Parallel()
	const completions, messages = "/v1/chat/completions", "/v1/messages"
	r := newProxyRig(t)
	for _, c := range []struct {
		name, path, prompt string
		stream             bool
		made               int64 // tokens of each request
	}{
		{"plain", completions, "hello", false, tokens},
		{"stream", completions, "hello", true, tokens},
		{"broken", completions, "break", true, tokens / 2},
		{"disconnect", completions, "stall", true, tokens / 2},
		{"anthropic", messages, "hello", false, tokens},
		{"anthropicstream", messages, "hello", true, tokens},
		{"anthropicbroken", messages, "break", true, tokens / 2},
		{"anthropicdisconnect", messages, "stall", true, tokens / 2},
		{"failed", completions, "fail", false, 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			secret, entity := r.team(t, c.name), "team:"+c.name
			admitted := r.rush(t, c.path, secret, chat("chat", c.prompt, tokens, c.stream))
			_, billed := r.provider.seen()
			if admitted != 10 || billed != 10*c.made {
				t.Fatalf("%d of %d were admitted and made %d tokens, want 10 and %d", admitted, callers, billed, 10*c.made)
			}
			r.settles(t, entity, billed*cent, e2e.ReadyWithin)
			// What they did not use is there for others, and no more.
			if admitted, want := r.rush(t, c.path, secret, chat("chat", "hello", tokens, false)), (limit-billed*cent)/(tokens*cent); admitted != int(want) {
				t.Errorf("%d more were admitted, want %d", admitted, want)
			}
			r.settles(t, entity, limit, e2e.ReadyWithin)
		})
	}
	t.Run("imported key", func(t *testing.T) {
		export := filepath.Join(t.TempDir(), "keys.json")
		row := fmt.Sprintf(`[{"token":"%x","key_alias":"own","max_budget":5,"spend":4.4}]`, sha256.Sum256([]byte(secretOf("own"))))
		if err := os.WriteFile(export, []byte(row), 0o600); err != nil {
			t.Fatal(err)
		}
		r.In(t).MustBursar(0, "import", "litellm", "acme", export)
		if admitted := r.rush(t, completions, secretOf("own"), chat("chat", "hello", tokens, true)); admitted != 3 {
			t.Errorf("%d requests of 20 cents were admitted with 60 cents left", admitted)
		}
	})
	t.Run("listed prices", func(t *testing.T) {
		secret := r.team(t, "listed")
		r.provider.reset()()
		if fits, over := r.send(t, completions, secret, chat("listed", "hello", 1000, false)), r.send(t, completions, secret, chat("listed", "hello", 4_000_000, false)); fits != http.StatusOK || over != http.StatusTooManyRequests {
			t.Errorf("status %d, and %d for more than the limit", fits, over)
		}
		r.settles(t, "team:listed", 8*150+1000*600, e2e.ReadyWithin)
	})
	t.Run("batch", func(t *testing.T) {
		const cost = (1000*150 + 1000*600) / 2
		secret := r.team(t, "batch")
		create := func(secret, file string) int {
			return r.send(t, "/v1/batches", secret, `{"input_file_id":"`+file+`","endpoint":"/v1/chat/completions","completion_window":"24h"}`)
		}
		read := func(secret, id string) {
			request, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, r.url+"/v1/batches/"+id, nil)
			request.Header.Set("Authorization", "Bearer "+secret)
			response, err := http.DefaultClient.Do(request)
			if err != nil || response.StatusCode != http.StatusOK {
				t.Fatalf("reading %s: %v, %v", id, response, err)
			}
			response.Body.Close()
		}
		if status := create(secret, "a"); status != http.StatusOK {
			t.Fatalf("status %d", status)
		}
		read(secret, "batch_a")
		read(secret, "batch_a")
		read(secret, "batch_"+base64.RawURLEncoding.EncodeToString([]byte("litellm:batch_a;model,listed")))
		r.settles(t, "team:batch", cost, e2e.ReadyWithin)

		r.In(t).MustBursar(0, "budget", "set", "acme", "team:batch", "usd", "0.0001", "--every", "never")
		if status := create(secret, "b"); status != http.StatusTooManyRequests {
			t.Errorf("a spent budget starts a batch with status %d", status)
		}
		read(secret, "batch_earlier")
		r.settles(t, "team:batch", 2*cost, e2e.ReadyWithin)

		// This key is Bursar's, and LiteLLM has it in another team.
		export := filepath.Join(t.TempDir(), "keys.json")
		row := fmt.Sprintf(`[{"token":"%x","key_alias":"batches","max_budget":0.0001}]`, sha256.Sum256([]byte(secretOf("imported"))))
		if err := os.WriteFile(export, []byte(row), 0o600); err != nil {
			t.Fatal(err)
		}
		r.In(t).MustBursar(0, "import", "litellm", "acme", export)
		if status := create(secretOf("imported"), "c"); status != http.StatusOK {
			t.Fatalf("status %d", status)
		}
		read(secretOf("imported"), "batch_c")
		e2e.Eventually(t, e2e.ReadyWithin, func() error {
			if status := create(secretOf("imported"), "d"); status != http.StatusTooManyRequests {
				return fmt.Errorf("the key's budget is not charged: status %d", status)
			}
			return nil
		})
	})
	t.Run("fallback to a costlier model", func(t *testing.T) {
		secret := r.team(t, "fallback")
		r.provider.reset()()
		for i := range 14 {
			if status := r.send(t, completions, secret, chat("cheap", "hello", 19, false)); (status == http.StatusOK) != (i < 10) {
				t.Errorf("request %d has status %d", i+1, status)
			}
		}
		r.settles(t, "team:fallback", 10*19*cent, e2e.ReadyWithin)
		if status := r.send(t, completions, r.team(t, "bystander"), chat("chat", "hello", tokens, false)); status != http.StatusOK {
			t.Errorf("after the refusals, another team gets status %d", status)
		}
	})
	t.Run("proxy killed", func(t *testing.T) {
		secret := r.team(t, "killed")
		defer r.provider.reset()()
		go r.send(t, completions, secret, chat("chat", "hello", tokens, false))
		e2e.Eventually(t, e2e.ReadyWithin, func() error {
			if prompts, _ := r.provider.seen(); len(prompts) == 0 {
				return fmt.Errorf("the provider has seen no request")
			}
			return nil
		})
		r.proxy.Kill()
		r.settles(t, "team:killed", tokens*cent, endWithin)
	})
}
