package install

import (
	"bytes"
	"io/fs"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"go.yaml.in/yaml/v3"

	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
)

const chart = deploy + "helm/bursar"

// everything turns on all of the chart's objects but the restore.
const everything = "backup.enabled=true,backup.s3.url=s3://b/p,backup.s3.existingSecret=aws,backup.s3.region=eu-west-1,backup.encryptTo={age1x}," +
	"ingress.enabled=true,ingress.tlsSecret=web,publicURL=https://bursar.example.com,gatewayURL=https://ai.example.com," +
	"monitoring.serviceMonitor=true,monitoring.prometheusRule=true,monitoring.labels.release=prometheus,tls.existingSecret=https,image.pullSecrets={pull}"

const newSecrets = "--set=printNewSecrets=true"

// helm runs Helm without the user's configuration. It returns standard output, or standard error if it fails.
func helm(t *testing.T, args ...string) (out string, ok bool) {
	t.Helper()
	// go test uses no cached result once a file that the test has looked at changes.
	_ = filepath.WalkDir(chart, func(path string, _ fs.DirEntry, _ error) error { _, err := os.Stat(path); return err })
	var stderr bytes.Buffer
	cmd := exec.Command(tool(t, "helm"), append(args, "--namespace", namespace)...)
	cmd.Env, cmd.Stderr = []string{"HOME=" + t.TempDir()}, &stderr
	stdout, err := cmd.Output()
	if err != nil {
		return string(stdout) + stderr.String(), false
	}
	return string(stdout), true
}

func mustHelm(t *testing.T, args ...string) string {
	t.Helper()
	out, ok := helm(t, args...)
	if !ok {
		t.Fatalf("helm %v: %s", args, out)
	}
	return out
}

func render(t *testing.T, args ...string) manifest {
	t.Helper()
	return parse(mustHelm(t, append([]string{"template", "bursar", chart, newSecrets}, args...)...))
}

func TestTheChartPassesLintAndHasTheAlertRules(t *testing.T) {
	t.Parallel()
	mustHelm(t, "lint", "--strict", chart, newSecrets, "--set", everything)
	var want struct{ Groups []any }
	if err := yaml.Unmarshal(must(os.ReadFile(deploy+"monitoring/alerts.yaml")), &want); err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(want.Groups, render(t, "--set", everything)["PrometheusRule/bursar"].Spec.Groups); diff != "" {
		t.Error(diff)
	}
}

func TestTheChartScrapesOnlyNodesWithItsToken(t *testing.T) {
	t.Parallel()
	const credentials = `credentials: {name: "scrape", key: token}`
	if text := mustHelm(t, "template", "bursar", chart, newSecrets, "--set", everything, "--set", "monitoring.existingSecret=scrape"); strings.Count(text, credentials) != 1 {
		t.Errorf("not exactly one ServiceMonitor has the token:\n%s", text)
	}
}

func TestTheChartsUserCanBeChangedOrLeftToThePlatform(t *testing.T) {
	t.Parallel()
	for values, want := range map[string]string{
		"image.tag=one":                   "runAsUser: 65532 runAsGroup: 65532 fsGroup: 65532",
		"user.id=1000680000,user.group=0": "runAsUser: 1000680000 runAsGroup: 0 fsGroup: 0",
		"user.id=null,user.group=null":    "",
	} {
		words := strings.Join(strings.Fields(mustHelm(t, "template", "bursar", chart, newSecrets, "--set", everything, "--set", values)), " ")
		context := strings.TrimSpace("runAsNonRoot: true "+want) + " fsGroupChangePolicy"
		if pods := strings.Count(words, "runAsNonRoot"); pods == 0 || strings.Count(words, context) != pods {
			t.Errorf("with %s, not all of %d pods have %q", values, pods, context)
		}
	}
}

func TestTheChartNamesAWrongValue(t *testing.T) {
	t.Parallel()
	for values, want := range map[string]string{
		"nodes.replicas=2":                            "replicas",
		"gateway.replica=3":                           "replica",
		"gateway.failOpen.minutes=15":                 "usd",
		"gatewayURL=https://ai.example.com/v1":        "gatewayURL",
		"publicURL=http://bursar.example.com":         "publicURL",
		"nodes.stopDelaySeconds=30":                   "nodes.stopTimeoutSeconds",
		"ingress.enabled=true":                        "publicURL and gatewayURL",
		"backup.enabled=true":                         "backup.s3.url or backup.existingClaim",
		"backup.enabled=true,backup.existingClaim=b":  "backup.encryptTo",
		"restore.enabled=true,backup.existingClaim=b": "master key",
	} {
		if out, ok := helm(t, "template", chart, "--set", values); ok || !strings.Contains(out, want) {
			t.Errorf("%s: accepted %v, and %q is not in %.300s", values, ok, want, out)
		}
	}
}

// Argo CD applies what helm template prints, at each sync.
func TestARenderingWithoutAClusterReplacesNoKey(t *testing.T) {
	t.Parallel()
	for _, values := range []string{"image.tag=one", "existingSecret=bursar", "peerTLS.existingSecret=bursar-peer"} {
		if out, ok := helm(t, "template", chart, "--set", values); ok || !strings.Contains(out, "Set existingSecret and peerTLS.existingSecret") {
			t.Errorf("%s: accepted %v: %.300s", values, ok, out)
		}
	}
	secrets := slices.Sorted(maps.Keys(render(t, "--show-only", "templates/secrets.yaml")))
	if !slices.Equal(secrets, []string{"Secret/bursar", "Secret/bursar-peer"}) {
		t.Errorf("the manual's command creates %v", secrets)
	}
	sync := []string{"template", "bursar", chart, "--set", everything, "--set", "existingSecret=bursar,peerTLS.existingSecret=bursar-peer"}
	if diff := cmp.Diff(mustHelm(t, sync...), mustHelm(t, sync...)); diff != "" {
		t.Errorf("two renderings differ: %s", diff)
	}
}

// docs/operations.md has the steps: the delay, the drain, 15 s to record cut streams, and a node's handover.
func TestGracePeriodsOutlastAStop(t *testing.T) {
	t.Parallel()
	const values = "gateway.drainTimeoutSeconds=1000,gateway.stopDelaySeconds=100,nodes.stopTimeoutSeconds=200"
	standalone, embedded := render(t, "--set", values), render(t, "--set", values+",gateway.mode=embedded")
	for name, c := range map[string]struct {
		set  object
		stop int
	}{
		"gateway":             {standalone["StatefulSet/bursar-gateway"], 100 + 1000 + 15},
		"node":                {standalone["StatefulSet/bursar"], 200},
		"node with a gateway": {embedded["StatefulSet/bursar"], 1000 + 15 + 200},
	} {
		if grace := c.set.Spec.Template.Spec.Grace; grace <= c.stop || grace > c.stop+60 {
			t.Errorf("%s: a grace period of %d s for a stop of %d s", name, grace, c.stop)
		}
	}
}

func TestGatewaysOutlastTheNodesAddresses(t *testing.T) {
	t.Parallel()
	c := render(t)["StatefulSet/bursar-gateway"].Spec.Template.Spec.Containers[0]
	if !slices.Contains(c.Args, "--endpoint=http://bursar.ai.svc:7070") {
		t.Errorf("every endpoint depends on a pod's address: %v", c.Args)
	}
	const waitForNodes = 2 // seconds, in client.Client.Readiness
	if c.Readiness.Timeout <= waitForNodes || c.Liveness.Timeout <= waitForNodes {
		t.Errorf("the probes give up after %d and %d s, while the gateway waits for nodes that are gone", c.Readiness.Timeout, c.Liveness.Timeout)
	}
}

func TestAnExposedServiceKeepsTheClientsAddress(t *testing.T) {
	t.Parallel()
	m := render(t, "--set", "gateway.service.type=LoadBalancer")
	// The API server refuses the field for a ClusterIP.
	if exposed, inner := m["Service/bursar-gateway"].Spec.Traffic, m["Service/bursar"].Spec.Traffic; exposed != "Local" || inner != "" {
		t.Errorf("externalTrafficPolicy is %q for the exposed Service and %q for the other", exposed, inner)
	}
}

// onLoopback returns the values with which pods reach the site's provider and stop without a delay.
func (s *site) onLoopback(more ...string) []string {
	return slices.Concat([]string{"--set", "providerAllow={127.0.0.0/8},nodes.stopDelaySeconds=0,gateway.stopDelaySeconds=0",
		"--set-file", "caCertificates=" + s.write(filepath.Join(s.dir, "ca.pem"), s.cert)}, more)
}

// Without the archive, the new cluster would find another's marker there, and seal nothing.
func TestTheRestoreJobTakesTheNodesArchive(t *testing.T) {
	t.Parallel()
	const values = "restore.enabled=true,restore.keySecret=k,existingSecret=s,backup.s3.url=s3://b/p,backup.s3.region=eu-west-1,archive.url=s3://ledger/p"
	job := mustHelm(t, "template", chart, newSecrets, "--show-only", "templates/restore.yaml", "--set", values+",archive.region=us-east-2,restore.extraArgs={--set-aside}")
	for _, flag := range []string{"--archive=s3://ledger/p", "--archive-s3-region=us-east-2", "--s3-region=eu-west-1", "--set-aside"} {
		if !strings.Contains(job, `- "`+flag+`"`) {
			t.Errorf("no %s in %s", flag, job)
		}
	}
	if out, ok := helm(t, "template", chart, "--set", values); ok || !strings.Contains(out, "set archive.region too") {
		t.Errorf("the archive takes the backup's region: %.300s", out)
	}
}

func TestTheChartsClusterGovernsCallsAndIsRestoredFromItsBackup(t *testing.T) {
	e2e.NotShort(t)
	t.Parallel()
	s := newSite(t)
	const admin, gateway = "http://bursar.ai.svc:7080", "http://bursar-gateway.ai.svc:7060"
	backupKey := filepath.Join(s.dir, "backup.key")
	public := strings.TrimSpace(s.run(e2e.Program(t), "backups", "keygen", backupKey))
	values := s.onLoopback("--set", "backup.enabled=true,backup.existingClaim=backups,backup.encryptTo={"+public+"}")
	m := render(t, values...)
	pods := s.startPods(m)
	root := m.secret("bursar", "root-token")
	key := s.govern(admin, root, gateway)

	if call := s.expect(http.StatusOK, "POST", admin+"/v1/accounts/acme/gateway/test", root, `{"key":"`+key+`","model":"gpt-4o-mini"}`); !strings.Contains(call, `"ok":true`) {
		t.Errorf("the console's test call: %s", call)
	}
	// The Ingress counts on both.
	s.expect(http.StatusNotFound, "GET", gateway+"/metrics", "", "")
	s.expect(http.StatusNotFound, "GET", admin+"/%6detrics", "", "")
	s.expect(http.StatusOK, "GET", admin+"/metrics", "", "")
	for _, token := range []string{"gateway-token", "backup-token"} {
		s.expect(http.StatusForbidden, "GET", admin+"/v1/tokens", m.secret("bursar", token), "")
	}
	s.recorded(admin, root, 2)
	s.runJob(m, *m["CronJob/bursar-backup"].Spec.JobTemplate)

	for _, p := range pods {
		p.process.Kill()
	}
	for _, claim := range must(filepath.Glob(filepath.Join(s.dir, "claims", "data-*"))) {
		if err := os.RemoveAll(claim); err != nil {
			t.Fatal(err)
		}
	}
	kept := manifest{"Secret/kept": m["Secret/bursar"]}
	kept.putSecret("backup-key", map[string][]byte{"backup.key": must(os.ReadFile(backupKey))})
	values = append(values, "--set", "existingSecret=kept,restore.keySecret=backup-key,restore.inDoubt=free")
	m = render(t, append(values, "--set", "restore.enabled=true")...)
	maps.Copy(m, kept)
	if running := s.startPods(m); len(running) > 0 {
		t.Errorf("%d pods run during a restore", len(running))
	}
	s.runJob(m, m["Job/bursar-restore-1"])
	m = render(t, values...)
	maps.Copy(m, kept)
	s.startPods(m)
	s.expect(http.StatusOK, "POST", gateway+"/v1/chat/completions", key, prompt)
	s.recorded(admin, root, 3)
}

func TestTheChartsEmbeddedGatewayOverTLS(t *testing.T) {
	e2e.NotShort(t)
	t.Parallel()
	s := newSite(t)
	const admin, gateway = "https://bursar.ai.svc:7080", "https://bursar-gateway.ai.svc:7060"
	m := render(t, s.onLoopback("--set", "nodes.replicas=1,gateway.mode=embedded,tls.existingSecret=https,setupLink=true,"+
		"gateway.failOpen.minutes=15,gateway.failOpen.usd=50,trustedProxies={10.0.5.0/24}")...)
	m.putSecret("https", map[string][]byte{"tls.crt": s.cert, "tls.key": s.key})
	only := s.startPods(m)[0]
	if link := s.setupLink(only.process); !strings.HasPrefix(link, "https://") {
		t.Errorf("the setup link is %s", link)
	}
	root := m.secret("bursar", "root-token")
	s.govern(admin, root, gateway)

	// A first token that is revoked stays so, although the pod still has it.
	tokens := s.expect(http.StatusOK, "GET", admin+"/v1/tokens", root, "")
	id := regexp.MustCompile(`"id":"(\w+)","name":"BURSAR_FIRST_BACKUP_TOKEN"`).FindStringSubmatch(tokens)[1]
	s.expect(http.StatusNoContent, "DELETE", admin+"/v1/tokens/"+id, root, "")
	s.stopPod(only)
	s.startPods(m)
	s.expect(http.StatusUnauthorized, "GET", admin+"/v1/cluster/backup", m.secret("bursar", "backup-token"), "")
}
