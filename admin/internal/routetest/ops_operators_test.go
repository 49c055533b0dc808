package routetest

import (
	"fmt"
	"slices"
	"testing"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/notice"
)

func TestOnlyTheOperatorsAccountHearsAboutTheCluster(t *testing.T) {
	f := admintest.NewFront(t)
	f.NewBrowser().Must(0, "POST", "/v1/setup", admintest.SetupOf(setupLink(f, "n1"), "ada@initech.test"))
	missing := func() (put fsm.Body) {
		f.Machine.View(func(v *fsm.View) { put = notice.MissingChannel(v) })
		return put
	}
	f.Apply(missing()) // it was set up without mail
	if missing() != nil {
		t.Error("the channel would be added again")
	}
	f.Must("PUT", "/v1/providers/shared", `{"kind":"demo"}`)
	for _, event := range notice.ClusterEvents() {
		account := "initech"
		if event == fsm.EventProvider || event == fsm.EventPriceMissing { // a tenant's call raises these
			account = "acme"
		}
		f.Apply(notice.Body(notice.Command{Report: &notice.Report{Alert: fsm.Alert{Event: event, Account: account, Target: "shared"}}}))
		latest, _, err := notice.List(f.Machine, "initech", "cluster", "", 1)
		if err != nil || len(latest) == 0 || latest[0].Alert.Event != event || fmt.Sprint(latest[0].Left) != "[ada@initech.test]" {
			t.Errorf("after %s, the latest mail is %+v, %v", event, latest, err)
		}
	}
	if got := f.Must("GET", "/v1/accounts/acme/alerts", "").Items("event"); fmt.Sprint(got) != "[price.missing]" {
		t.Errorf("the tenant has the alerts %q", got)
	}
	for account, want := range map[string]bool{"initech": true, "acme": false} {
		actions := f.Call(f.Token(fsm.RoleAuditor, account), "GET", "/v1/audit", "").Items("action")
		if slices.Contains(actions, "provider.put") != want {
			t.Errorf("the auditor of %s reads %q", account, actions)
		}
	}
}
