package recovery

import (
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
)

func TestAStuckEventIsNamedAsDropEventTakesIt(t *testing.T) {
	part := schema.Part{Events: []schema.Event{{Account: "acme", ID: `say "hi"`}}}
	data, err := fsm.Encode(&fsm.Command{ID: "c", Body: fsm.Reconcile{Parts: []schema.Part{part}}})
	if err != nil {
		t.Fatal(err)
	}
	info := new(fsm.Machine).Describe(fsm.Entry{Index: 8, Data: data})
	if got := new(SalvageCmd).wayAround(info, 7); !strings.HasSuffix(got, `--drop-event 'acme/say "hi"'`) {
		t.Error(got)
	}
}
