package upgrade

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
)

// callThroughGateway starts a program's standalone gateway, and calls a model through it until end is called. No call may
// fail, and each must be in the ledger once.
func callThroughGateway(c *e2e.Cluster, program string) (end func()) {
	const account = "chat"
	t := c.T
	c.MakeTeamIn(account, rollingTeam, 1_000_000)
	var key client.Key
	if err := c.Insist(http.MethodPost, "http://"+c.Nodes[0].Admin+"/v1/accounts/"+account+"/keys", client.Key{Name: "app", Entity: rollingTeam}, &key); err != nil {
		t.Fatal(err)
	}
	addr := fmt.Sprint("127.0.0.1:", e2e.FreePorts(t, 1))
	args := []string{"gateway", "--gateway-addr", addr, "--data-dir", t.TempDir()}
	for _, node := range c.Nodes {
		args = append(args, "--endpoint", "http://"+node.HTTP)
	}
	gateway := e2e.LaunchProgram(t, program, filepath.Join(c.Dir, "gateway.log"), []string{"BURSAR_TOKEN=" + c.Token}, args...)
	call := func() error {
		const chat = `{"model":"demo","max_tokens":5,"messages":[{"role":"user","content":"Hello"}]}`
		request, _ := http.NewRequest(http.MethodPost, "http://"+addr+"/v1/chat/completions", strings.NewReader(chat))
		request.Header.Set("Authorization", "Bearer "+key.Secret)
		request.Header.Set("Content-Type", "application/json")
		response, err := http.DefaultClient.Do(request)
		if err != nil {
			return err
		}
		defer response.Body.Close()
		body, err := io.ReadAll(response.Body)
		if err == nil && response.StatusCode != http.StatusOK {
			err = fmt.Errorf("%s: %s", response.Status, body)
		}
		return err
	}
	e2e.Eventually(t, e2e.ReadyWithin, call)

	calling, stop := context.WithCancel(t.Context())
	done := make(chan int64)
	go func() {
		calls := int64(1)
		for ; calling.Err() == nil; calls++ {
			if err := call(); err != nil {
				t.Errorf("call %d through the release's gateway: %v", calls+1, err)
				break
			}
			time.Sleep(20 * time.Millisecond)
		}
		done <- calls
	}()
	return func() {
		stop()
		calls := <-done
		gateway.Stop(syscall.SIGTERM, e2e.StopWithin)
		e2e.Eventually(t, e2e.ReadyWithin, func() error {
			var balances client.List[client.Balance]
			err := c.Get(0, "/v1/accounts/"+account+"/balances?entity="+rollingTeam, &balances)
			if err == nil && (len(balances.Items) != 1 || balances.Items[0].Used != calls) {
				err = fmt.Errorf("after %d calls through the gateway, the balances are %+v", calls, balances.Items)
			}
			return err
		})
	}
}
