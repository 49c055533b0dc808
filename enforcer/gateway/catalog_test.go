package gateway

import (
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bursar-dev/bursar/internal/modelcall/bodies"
	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

func TestTheListOfModelsComesFromMemory(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var status atomic.Int64
		status.Store(http.StatusOK)
		network := roundTrip(func(q *http.Request) (*http.Response, error) {
			if q.URL.Host != "well" || status.Load() == 0 {
				<-q.Context().Done()
				return nil, q.Context().Err()
			}
			return &http.Response{StatusCode: int(status.Load()), Body: io.NopCloser(strings.NewReader(`[{"id":"m1"}]`))}, nil
		})
		var providers Fixed
		for _, id := range []string{"hangs", "hangs-too", "well"} {
			providers = append(providers, Provider{ID: id, Kind: KindOpenAI, BaseURL: "http://" + id + "/v1"})
		}
		g := &Gateway{opts: Options{Providers: providers}, log: slog.New(slog.DiscardHandler), shared: network, sources: newSources()}
		g.bodies = bodies.Pool{Bytes: 1 << 30}
		wantList := func(when string, wait time.Duration) {
			began := time.Now()
			names := g.names(httptest.NewRequest(http.MethodGet, "/v1/models", nil), provider.OpenAI, "acme")
			if took := time.Since(began); took != wait || !slices.ContainsFunc(names, func(n name) bool { return n.said == "m1" }) {
				t.Errorf("%s: %v after %v", when, names, took)
			}
		}
		wantList("at first", firstListWait)
		wantList("while the others hang", 0)
		for _, failure := range []int64{0, http.StatusTooManyRequests} {
			status.Store(failure)
			time.Sleep(catalogFresh)
			wantList("while it is asked again", 0)
			time.Sleep(catalogTimeout + time.Second)
			wantList("after it has failed", 0)
		}
	})
}
