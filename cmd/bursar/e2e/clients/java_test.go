package clients

import (
	"fmt"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
)

// A body of unknown length goes in chunks, as those of Spring's RestClient and .NET's PostAsJsonAsync do.
func TestJavaChecksAndIngestsWithStreamedBodies(t *testing.T) {
	e2e.NotShort(t)
	t.Parallel()
	if _, err := exec.LookPath("javac"); err != nil {
		t.Skip("no JDK is installed")
	}
	c := e2e.StartCluster(t, 1, nil)
	c.MakeTeam("team", 1_000)
	const events = 500 // enough for several chunks
	call := fmt.Sprintf(`"account":%q,"entities":["team-user"],"usage":{"requests":1}`, e2e.Account)
	var list []string
	for i := range events {
		list = append(list, fmt.Sprintf(`{"id":"e%d",%s}`, i, call))
	}
	url := "http://" + c.Nodes[0].HTTP
	const withoutOptimizer = "-XX:TieredStopAtLevel=1" // which costs a short program more than it saves
	java := exec.CommandContext(t.Context(), "java", withoutOptimizer, "testdata/Streamed.java",
		url+"/v1/check", `{"wait_ms":5000,`+call+`}`, url+"/v1/ingest", `{"events":[`+strings.Join(list, ",")+`]}`)
	java.Env = []string{"BURSAR_TOKEN=" + c.Token}
	out, err := java.CombinedOutput()
	check, ingest, _ := strings.Cut(string(out), "\n")
	if err != nil || !strings.Contains(check, `"allowed":true`) || !strings.HasPrefix(ingest, "20") {
		t.Fatalf("%v: %.1000s", err, out)
	}
	c.Settles("team", events, time.Minute)
}
