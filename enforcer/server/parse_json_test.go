package server

import (
	"errors"
	"fmt"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/modelcall/bodies"
)

func repeated(item string, n int) string { return strings.Repeat(item+",", n-1) + item }

// refusalOf reads a body as a list of checks, and returns why it is refused, or "".
func refusalOf(p *requestParser, body []byte, msgpack bool) string {
	if _, err := p.checks(body, msgpack); err != nil {
		return err.Error()
	}
	if len(p.problems) > 0 {
		return invalidFields(p.problems).Error()
	}
	return ""
}

func TestARefusedBodyIsNotBuilt(t *testing.T) {
	for _, c := range []struct {
		body, want string
		msgpack    bool
	}{
		{body: `{"checks" : [` + repeated("{}", 200_000) + `]}`, want: "checks has 200000 items. Send 1 to 100"},
		{body: `{"checks":[{"parts":[` + repeated("{}", 340_000) + `]}]}`, want: "values, and the limit is 262144"},
		{body: `{"other":[` + repeated("0", 500_000) + `]}`, want: "values, and the limit is 262144"},
		{body: strings.Repeat("[", 1<<20), want: "more than 9 levels"},
		{body: "\x81\xa6checks\xdd\x00\x0f\x00\x00" + strings.Repeat("\x80", 0xf0000), want: "checks has 983040 items. Send 1 to 100", msgpack: true},
	} {
		body := []byte(c.body)
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		got := refusalOf(new(requestParser), body, c.msgpack)
		runtime.ReadMemStats(&after)
		if allocated := after.TotalAlloc - before.TotalAlloc; !strings.Contains(got, c.want) || allocated > maxListBodyBytes {
			t.Errorf("%.30q: %q after %d bytes, want %q", c.body, got, allocated, c.want)
		}
	}
}

func TestTheDensestValidBodyIsRead(t *testing.T) {
	part := `{"price_as":[` + repeated(`"a"`, client.MaxPriceNames) + `],"usage":{"a":0}}`
	event := `{"id":"e","account":"a","model":"m","entities":[` + repeated(`"a"`, schema.MaxCallEntities) + `],"parts":[` + repeated(part,
		client.MaxParts) + `]}`
	events := (maxListBodyBytes - 20) / (len(event) + 1)
	p := &requestParser{trees: &bodies.Pool{Bytes: treeMemoryBytes}}
	items, err := p.events([]byte(`{"events":[`+repeated(event, events)+`]}`), false, 1e12)
	if err != nil || len(items) != events || items[0].Code != "" {
		t.Fatalf("%d of %d events: %v", len(items), events, err)
	}
	if used := p.trees.Used(); used != 0 {
		t.Errorf("the events wait for the cluster with %d bytes of their tree", used)
	}
	if p.trees.LargestLease() < maxBodyValues*valueBytes {
		t.Error("the largest body would never find memory")
	}
}

func TestLargeTreesWaitForMemoryAndSmallOnesDoNot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		trees := &bodies.Pool{Bytes: 1 << 20}
		read := func(checks int) (*requestParser, error) {
			p := &requestParser{trees: trees}
			check := fmt.Sprintf(`{"account":"a","entities":[%s]}`, repeated(`"a"`, 16))
			_, err := p.anyChecks([]byte(`{"checks":[`+repeated(check, checks)+`]}`), false) // a plain list has no tree
			return p, err
		}
		first, err := read(maxChecks)
		mustDo(t, err)
		_, err = read(maxChecks)
		if refusal, _ := errors.AsType[*problem](err); refusal == nil || refusal.code != codeOverloaded {
			t.Errorf("beside another large body: %v", err)
		}
		_, err = read(1)
		mustDo(t, err)
		releaseParser(first)
		_, err = read(maxChecks)
		mustDo(t, err)
	})
}

func TestAHugeTreeIsNotPooled(t *testing.T) {
	p := new(requestParser)
	refusalOf(p, []byte(`{"other":[`+repeated("0", maxPooledValues)+`]}`), false)
	tree := p.largeTree
	releaseParser(p)
	for range 10 {
		if tree == nil || largeTrees.Get() == any(tree) {
			t.Fatal("the tree is kept")
		}
	}
}
