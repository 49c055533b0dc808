package install

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
)

type service struct {
	Image, Restart string
	Command        []string
	Environment    map[string]string
	Volumes, Ports []string
}

func TestTheComposeFileGovernsCalls(t *testing.T) {
	e2e.NotShort(t)
	t.Parallel()
	haproxy, s := tool(t, "haproxy"), newSite(t)
	var file struct{ Services map[string]service }
	if err := yaml.Unmarshal(must(os.ReadFile(deploy+"compose.yaml")), &file); err != nil {
		t.Fatal(err)
	}
	published := map[string]string{} // URLs by the host's port
	for name, service := range file.Services {
		s.addHost(name)
		if service.Command == nil && service.Restart != "unless-stopped" {
			t.Errorf("%s does not come back after a reboot", name)
		}
		for _, port := range service.Ports {
			parts := strings.Split(port, ":")
			published[parts[1]] = "http://" + name + ":" + parts[2]
		}
	}
	const root = "bt_the-root-token-of-this-test"
	ca := s.write(filepath.Join(s.dir, "ca.pem"), s.cert)
	start := func(name string) *e2e.Process {
		service := file.Services[name]
		pairs := []string{"10.0.0.0/8", "127.0.0.0/8"} // the site's private network
		for _, volume := range service.Volumes {
			parts := strings.Split(volume, ":")
			pairs = append(pairs, parts[1], filepath.Join(s.dir, parts[0]))
		}
		paths, env := strings.NewReplacer(pairs...), []string{"BURSAR_CA_FILE=" + ca}
		for variable, value := range service.Environment {
			if strings.HasPrefix(value, "${BURSAR_ROOT_TOKEN") {
				value = root
			}
			env = append(env, variable+"="+s.local(s.hosts[name], paths.Replace(value)))
		}
		if service.Image != "bursar" {
			config, _, _ := strings.Cut(service.Volumes[0], ":")
			return s.launch(name, haproxy, env, "-f", deploy+config)
		}
		if service.Command == nil {
			service.Command = imageCommand()
		}
		var args []string
		for _, arg := range service.Command {
			args = append(args, paths.Replace(arg))
		}
		return s.launch(name, e2e.Program(t), env, args...)
	}
	if err := os.Mkdir(filepath.Join(s.dir, "archive"), 0o700); err != nil { // Docker makes the volume
		t.Fatal(err)
	}
	for range 2 { // every `up` runs them
		s.finish(start("certs"))
		s.finish(start("master-key"))
	}
	first := start("node1")
	for _, name := range []string{"node2", "node3", "lb", "gateway"} {
		start(name)
	}
	s.setupLink(first)
	s.govern(published["7080"], root, published["7060"])
	s.expect(http.StatusOK, "GET", published["7000"]+"/readyz", "", "")
}

// Docker's DNS has no name for a stopped node. HAProxy's check fails on a name that it must resolve at its start.
func TestComposesBalancersNeedNoNodeToStart(t *testing.T) {
	t.Parallel()
	haproxy, s := tool(t, "haproxy"), newSite(t)
	var file struct{ Services map[string]service }
	if err := yaml.Unmarshal(must(os.ReadFile(deploy+"compose.yaml")), &file); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"lb", "gateway"} {
		var env []string
		for variable, value := range file.Services[name].Environment {
			env = append(env, variable+"="+value)
		}
		config, _, _ := strings.Cut(file.Services[name].Volumes[0], ":")
		s.finish(s.launch(name, haproxy, env, "-c", "-f", deploy+config))
	}
}

// imageCommand returns the Dockerfile's CMD.
func imageCommand() (args []string) {
	_, command, _ := strings.Cut(string(must(os.ReadFile(deploy+"Dockerfile"))), "\nCMD ")
	if err := yaml.Unmarshal([]byte(command), &args); err != nil {
		panic(err)
	}
	return args
}
