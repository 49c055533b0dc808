package install

import (
	"crypto/rand"
	"fmt"
	"net/http"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
)

// needs skips a test that lacks a program which .ci/run does not install.
func needs(t *testing.T, programs ...string) {
	t.Helper()
	for _, name := range programs {
		if _, err := exec.LookPath(name); err != nil {
			t.Skipf("needs %s on the PATH", strings.Join(programs, ", "))
		}
	}
}

// startKubernetes starts a control plane without a machine for pods, and returns the path of its kubeconfig.
func (s *site) startKubernetes() string {
	port, token := e2e.FreePorts(s.t, 3), rand.Text()
	etcd, server := "http://"+e2e.Loopback(port), "https://"+e2e.Loopback(port+2)
	file := func(name, text string) string { return s.write(filepath.Join(s.dir, name), []byte(text)) }
	cert, key := file("api.crt", string(s.cert)), file("api.key", string(s.key))
	s.launch("etcd", "etcd", nil, "--data-dir", filepath.Join(s.dir, "etcd"), "--listen-client-urls", etcd, "--advertise-client-urls", etcd,
		"--listen-peer-urls", "http://"+e2e.Loopback(port+1))
	s.launch("kube-apiserver", "kube-apiserver", nil, "--etcd-servers", etcd, "--bind-address=127.0.0.1", "--advertise-address=127.0.0.1",
		"--endpoint-reconciler-type=none", fmt.Sprint("--secure-port=", port+2), "--tls-cert-file", cert, "--tls-private-key-file", key,
		"--service-account-key-file", cert, "--service-account-signing-key-file", key, "--service-account-issuer", server,
		"--service-cluster-ip-range=10.96.0.0/24", "--authorization-mode=RBAC", "--token-auth-file", file("tokens", token+",admin,1,system:masters"))
	config := file("kubeconfig", fmt.Sprintf(`{apiVersion: v1, kind: Config, current-context: c, contexts: [{name: c, context: {cluster: c, user: u}}],
  clusters: [{name: c, cluster: {server: %q, certificate-authority: %q}}], users: [{name: u, user: {token: %q}}]}`, server, cert, token))
	e2e.Eventually(s.t, 3*time.Minute, func() error {
		a, err := s.http.Get(server + "/readyz")
		if err == nil && (a.Body.Close() != nil || a.StatusCode != http.StatusOK) {
			err = fmt.Errorf("the API server answers %s", a.Status)
		}
		return err
	})
	s.launch("kube-controller-manager", "kube-controller-manager", nil, "--kubeconfig", config, "--secure-port=0", "--leader-elect=false",
		"--controllers=statefulset,job,disruption")
	return config
}

// The Prometheus Operator's kinds, without their schemas.
const monitoringKind = `---
{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, metadata: {name: %[1]ss.monitoring.coreos.com},
 spec: {group: monitoring.coreos.com, scope: Namespaced, names: {kind: %[2]s, plural: %[1]ss},
  versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}]}}
`

func TestTheChartInARealAPIServer(t *testing.T) {
	if !e2e.Long() {
		t.Skip("runs with BURSAR_LONG=1")
	}
	needs(t, "helm", "etcd", "kube-apiserver", "kube-controller-manager", "kubectl")
	s := newSite(t)
	config := "--kubeconfig=" + s.startKubernetes()
	kubectl := func(args ...string) string {
		return s.run("kubectl", append(args, config, "--namespace", namespace)...)
	}
	release := func(name string, values ...string) []string {
		return append([]string{"upgrade", "--install", name, chart, config}, values...)
	}
	installed := func() manifest { return parse(mustHelm(t, "get", "manifest", "bursar", config)) }
	admitted := func(pods int) {
		t.Helper()
		e2e.Eventually(t, time.Minute, func() error {
			if names := strings.Fields(kubectl("get", "pods", "-o", "name")); len(names) != pods {
				return fmt.Errorf("pods %v, want %d\n%s", names, pods, kubectl("get", "events"))
			}
			return nil
		})
	}
	refused := func(want string, values ...string) {
		t.Helper()
		if out, ok := helm(t, release("bursar", values...)...); ok || !strings.Contains(out, want) {
			t.Errorf("%v: accepted %v, and %q is not in %s", values, ok, want, out)
		}
	}
	mustHelm(t, release("bursar", "--dry-run=server")...) // as --create-namespace does, it renders before the namespace exists
	kubectl("create", "namespace", namespace)
	kubectl("label", "namespace", namespace, "pod-security.kubernetes.io/enforce=restricted")
	kinds := fmt.Sprintf(monitoringKind, "servicemonitor", "ServiceMonitor") + fmt.Sprintf(monitoringKind, "prometheusrule", "PrometheusRule")
	kubectl("apply", "-f", s.write(filepath.Join(s.dir, "kinds.yaml"), []byte(kinds)))

	t.Log(mustHelm(t, release("bursar", s.onLoopback()...)...))
	admitted(3 + 2)
	first := installed()
	const admin, gateway = "http://bursar.ai.svc:7080", "http://bursar-gateway.ai.svc:7060"
	pods, root := s.startPods(first), first.secret("bursar", "root-token")
	key := s.govern(admin, root, gateway)

	// After an upgrade to five nodes, the pods come back on their volumes at other addresses.
	mustHelm(t, release("bursar", s.onLoopback("--set", "nodes.replicas=5")...)...)
	admitted(5 + 2)
	for _, p := range pods {
		s.stopPod(p)
	}
	s.startPods(installed())
	s.expect(http.StatusOK, "POST", gateway+"/v1/chat/completions", key, prompt)
	s.recorded(admin, root, 2)
	refused("nodes.allowScaleDown", "--set", "nodes.replicas=3")

	mustHelm(t, "uninstall", "bursar", config)
	const restore = "restore.enabled=true,restore.keySecret=k,backup.existingClaim=b"
	refused("data-bursar-1 exists", "--set", restore)
	mustHelm(t, release("bursar", "--set", everything)...)
	for _, name := range []string{"Secret/bursar", "Secret/bursar-peer"} {
		if !cmp.Equal(first[name].Data, installed()[name].Data) {
			t.Errorf("%s has changed in an upgrade, an uninstall and an install", name)
		}
	}
	kubectl("delete", "secret", "bursar")
	refused("the Secret bursar is missing")

	// The pods of both jobs are admitted, also under the longest name of a release.
	kubectl("create", "job", "now", "--from=cronjob/bursar-backup")
	mustHelm(t, release(strings.Repeat("n", 53), "--set", restore+",existingSecret=kept")...)
	e2e.Eventually(t, time.Minute, func() error {
		if jobs := strings.Fields(kubectl("get", "pods", "-o", "name", "-l", "job-name")); len(jobs) != 2 {
			return fmt.Errorf("pods of jobs: %v\n%s", jobs, kubectl("get", "events"))
		}
		return nil
	})
}
