// Package install tests what deploy/ and a release give to operators: the Helm chart, the compose file, the
// systemd units, the packages and the image. No container runs. Their commands, variables and files are
// given to local processes, each on a loopback address of its own.
package install

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
	"github.com/bursar-dev/bursar/enforcer/gateway/demo"
)

func TestMain(m *testing.M) { e2e.Main(m) }

const (
	repository = "../../../../"
	deploy     = repository + "deploy/"
	maxHosts   = 32
)

// site is a private network on loopback, with an HTTPS provider in it.
type site struct {
	t         *testing.T
	dir       string
	cert, key []byte // PEM, self-signed, for every address of the site
	http      *http.Client
	provider  string
	ports     map[string]int    // the usual ports, and those that stand for them
	hosts     map[string]string // addresses by name
	taken     int               // addresses
}

func newSite(t *testing.T) *site {
	if l, err := net.Listen("tcp", "127.0.0.2:0"); err != nil {
		t.Skip("this system has only one loopback address")
	} else {
		l.Close()
	}
	s := &site{t: t, dir: e2e.DataDir(t), ports: map[string]int{}, hosts: map[string]string{}}
	for _, port := range []string{"7000", "7060", "7061", "7062", "7070", "7080", "7090", "7091"} {
		s.ports[port] = e2e.FreePorts(t, 1)
	}
	template := &x509.Certificate{NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().AddDate(1, 0, 0), IsCA: true, BasicConstraintsValid: true}
	template.Subject.CommonName = "site"
	for i := range byte(maxHosts) {
		template.IPAddresses = append(template.IPAddresses, net.IPv4(127, 0, 0, i+1))
	}
	key := must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))
	s.cert = pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: must(x509.CreateCertificate(rand.Reader, template, template, key.Public(), key))})
	s.key = pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: must(x509.MarshalPKCS8PrivateKey(key))})

	provider := httptest.NewUnstartedServer(demo.New(demo.Options{Orders: true, Key: "sk-provider"}))
	provider.TLS = &tls.Config{Certificates: []tls.Certificate{must(tls.X509KeyPair(s.cert, s.key))}}
	provider.StartTLS()
	t.Cleanup(provider.Close)
	s.provider, s.http = provider.URL, provider.Client()
	return s
}

// must is for steps that fail only if the test or its machine is broken.
func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// addHost gives a name a new address.
func (s *site) addHost(name string) string {
	s.taken++
	s.hosts[name] = fmt.Sprint("127.0.0.", s.taken+1)
	return s.hosts[name]
}

var address = regexp.MustCompile(`([\w.-]*\]?):(70\d\d)\b`)

// local translates the addresses in a setting of the host at own. An unknown name fails the test.
func (s *site) local(own, text string) string {
	return address.ReplaceAllStringFunc(text, func(found string) string {
		host, port, _ := strings.Cut(found, ":")
		switch {
		case host == "" || host == "0.0.0.0":
			host = own
		case s.hosts[host] != "":
			host = s.hosts[host]
		case host != "localhost" && !strings.HasPrefix(host, "127."):
			s.t.Fatalf("%s: no host is called %s", text, host)
		}
		return fmt.Sprint(host, ":", s.ports[port])
	})
}

func (s *site) write(path string, data []byte) string {
	s.t.Helper()
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		s.t.Fatal(err)
	}
	if err := os.WriteFile(path, data, 0o600); err != nil {
		s.t.Fatal(err)
	}
	return path
}

func (s *site) launch(name, program string, env []string, args ...string) *e2e.Process {
	p := e2e.LaunchProgram(s.t, program, filepath.Join(s.t.TempDir(), name), env, args...)
	s.t.Cleanup(func() {
		if s.t.Failed() {
			s.t.Log(p.Tail())
		}
	})
	return p
}

// finish waits for a process that must succeed, and returns its output.
func (s *site) finish(p *e2e.Process) string {
	s.t.Helper()
	if code := p.Wait(5 * time.Minute); code != e2e.ExitDone {
		s.t.Fatalf("%v: exit code %d\n%s", p.Cmd.Args, code, p.Stdout)
	}
	return p.Stdout.String()
}

// run runs a program to its end.
func (s *site) run(program string, args ...string) string {
	s.t.Helper()
	return s.finish(s.launch(filepath.Base(program), program, nil, args...))
}

// expect repeats a request that fails until it has the status, and returns the response's body.
func (s *site) expect(status int, method, url, token, body string) (text string) {
	s.t.Helper()
	e2e.Eventually(s.t, e2e.ReadyWithin, func() error {
		ctx, cancel := context.WithTimeout(s.t.Context(), e2e.CommandWithin)
		defer cancel()
		q := must(http.NewRequestWithContext(ctx, method, s.local("", url), strings.NewReader(body)))
		q.Header.Set("Content-Type", "application/json")
		if token != "" {
			q.Header.Set("Authorization", "Bearer "+token)
		}
		a, err := s.http.Do(q)
		if err != nil {
			return err
		}
		defer a.Body.Close()
		got, err := io.ReadAll(a.Body)
		if text = string(got); a.StatusCode != status {
			if err = fmt.Errorf("%s %s: %d %s, want %d", method, url, a.StatusCode, text, status); a.StatusCode < 300 {
				s.t.Fatal(err)
			}
		}
		return err
	})
	return text
}

const prompt = `{"model":"gpt-4o-mini","max_tokens":20,"messages":[{"role":"user","content":"[[demo in=11 out=7]]"}]}`

// govern sets up an empty cluster, and sees one call through the gateway allowed and recorded, and one
// refused. It returns the key that may call.
func (s *site) govern(admin, root, gateway string) string {
	s.t.Helper()
	s.expect(http.StatusOK, "GET", admin+"/readyz", "", "")
	s.expect(http.StatusOK, "POST", admin+"/v1/setup", root, `{"account":"acme","account_name":"Acme","email":"ada@acme.test","password":"correct horse battery staple"}`)
	s.expect(http.StatusOK, "PUT", admin+"/v1/providers/openai", root, `{"kind":"openai","credential":"sk-provider","base_url":"`+s.provider+`/v1"}`)
	key := func(limit string) string {
		made := s.expect(http.StatusOK, "POST", admin+"/v1/accounts/acme/keys", root, `{"name":"k","entity":"acme","budgets":[{"capability":"usd","limit":`+limit+`,"cadence":{"every":"month"}}]}`)
		return regexp.MustCompile(`"secret":"([^"]+)`).FindStringSubmatch(made)[1]
	}
	rich, poor := key("1000000000"), key("1")
	s.expect(http.StatusOK, "POST", gateway+"/v1/chat/completions", rich, prompt)
	s.expect(http.StatusTooManyRequests, "POST", gateway+"/v1/chat/completions", poor, prompt)
	s.recorded(admin, root, 1)
	return rich
}

// recorded waits until the ledger has so many lines with the prompt's usage.
func (s *site) recorded(admin, root string, lines int) {
	s.t.Helper()
	e2e.Eventually(s.t, e2e.ReadyWithin, func() error {
		ledger := s.expect(http.StatusOK, "GET", admin+"/v1/accounts/acme/ledger", root, "")
		if got := strings.Count(ledger, `"event_id"`); got != lines || !strings.Contains(ledger, `"output_tokens":7`) {
			return fmt.Errorf("%d lines, want %d: %s", got, lines, ledger)
		}
		return nil
	})
}

// tool returns the path of a program that .ci/run full installs.
func tool(t *testing.T, name string) string {
	t.Helper()
	path, err := exec.LookPath(name)
	if err != nil {
		e2e.NotInstalled(t, name+" is not installed")
	}
	return path
}

// setupLink waits for the link that a node prints.
func (s *site) setupLink(p *e2e.Process) (link string) {
	s.t.Helper()
	e2e.Eventually(s.t, e2e.ReadyWithin, func() error {
		if link = regexp.MustCompile(`\S+/console/#/setup/\S+`).FindString(p.Stdout.String()); link == "" {
			return fmt.Errorf("no setup link in %q", p.Stdout)
		}
		return nil
	})
	return link
}
