package gateway

import (
	"context"
	"flag"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/coder/websocket"

	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
)

var costRounds = flag.Int("rounds", 0, "compare the CPU time of turns on sockets and of calls by HTTP, in this many rounds")

// TestCostOfSockets measures, and judges only that every call passes. The node runs the gateway, so its time is all that a call costs.
//
//	go test ./cmd/bursar/e2e/gateway -run TestCostOfSockets -rounds 5 -v
func TestCostOfSockets(t *testing.T) {
	if *costRounds == 0 {
		t.Skip("a measurement, on Linux: give -rounds")
	}
	pprof := e2e.Loopback(e2e.FreePorts(t, 1))
	r := startSocketRig(t)
	r.mock.Pause = 0
	r.Nodes[0].Kill()
	r.Nodes[0].ExtraArgs = append(r.Nodes[0].ExtraArgs, "--pprof-addr", pprof)
	r.Start(0)
	r.WaitReady(0)
	const callers, calls, idle = 16, 40, 500
	header := http.Header{"Authorization": {"Bearer " + r.keyWith("usd=1000000/never")}}
	members := `"model":"m","store":false,"input":"` + strings.Repeat("word ", 200) + `[[out=50]]"`
	web := &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: callers}}
	byHTTP := func(*websocket.Conn) error {
		q, _ := http.NewRequest(http.MethodPost, "http://"+r.inside+"/v1/responses", strings.NewReader(`{"stream":true,`+members+`}`))
		q.Header = header
		resp, err := web.Do(q)
		if err != nil {
			return err
		}
		defer resp.Body.Close()
		if body, _ := io.ReadAll(resp.Body); !strings.Contains(string(body), "response.completed") {
			return fmt.Errorf("%s", body)
		}
		return nil
	}
	asTurn := func(conn *websocket.Conn) error {
		err := conn.Write(context.Background(), websocket.MessageText, []byte(`{"type":"response.create",`+members+`}`))
		for message := []byte(nil); err == nil && !strings.Contains(string(message), "response.completed"); {
			if _, message, err = conn.Read(context.Background()); strings.Contains(string(message), `"error"`) {
				return fmt.Errorf("%s", message)
			}
		}
		return err
	}
	dial := func(count int) (conns []*websocket.Conn) {
		for range count {
			conn, _, err := websocket.Dial(context.Background(), "ws://"+r.inside+"/v1/responses", &websocket.DialOptions{HTTPHeader: header})
			if err == nil {
				err = asTurn(conn)
			}
			if conns = append(conns, conn); err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { conn.CloseNow() })
		}
		return conns
	}
	conns := dial(callers)
	cpu := func(call func(*websocket.Conn) error) time.Duration {
		before := r.Nodes[0].Process.CPU()
		var all sync.WaitGroup
		for _, conn := range conns {
			all.Go(func() {
				for range calls {
					if err := call(conn); err != nil {
						t.Error(err)
					}
				}
			})
		}
		all.Wait()
		time.Sleep(300 * time.Millisecond) // their settlements
		return (r.Nodes[0].Process.CPU() - before) / (callers * calls)
	}
	cpu(byHTTP)
	var ratios []float64
	for range *costRounds { // in this order, a drift counts for both alike
		plain, turns := cpu(byHTTP), cpu(asTurn)+cpu(asTurn)
		ratios = append(ratios, float64(turns)/float64(plain+cpu(byHTTP)))
	}
	slices.Sort(ratios)
	t.Logf("a turn takes %.2f times the CPU of the same call by HTTP (%.2f to %.2f)", ratios[len(ratios)/2], ratios[0], ratios[len(ratios)-1])

	inUse := func() (bytes int64) {
		var profile []byte
		for range 3 { // stacks shrink by half with each collection
			_, profile, _ = r.Do(t.Context(), http.MethodGet, "http://"+pprof+"/debug/pprof/heap?gc=1&debug=1", nil)
		}
		for _, name := range []string{"# HeapAlloc = ", "# Stack = "} {
			_, after, _ := strings.Cut(string(profile), name)
			n, _ := strconv.ParseInt(strings.Fields(after)[0], 10, 64)
			bytes += n
		}
		return bytes
	}
	before := inUse()
	dial(idle)
	t.Logf("an idle socket, with its socket at the provider, takes %d KB of heap and stacks", (inUse()-before)/idle/1000)
}
