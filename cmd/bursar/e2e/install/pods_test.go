package install

import (
	"cmp"
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
)

// object has the fields of Kubernetes objects that say how a process is started and found.
type object struct {
	Kind     string
	Metadata struct {
		Name   string
		Labels map[string]string
	}
	Data map[string]string
	Spec struct {
		Replicas    int
		ServiceName string `yaml:"serviceName"`
		Selector    map[string]any
		Traffic     string `yaml:"externalTrafficPolicy"`
		Ports       []struct {
			Port       int
			TargetPort string `yaml:"targetPort"`
		}
		Template    *object
		JobTemplate *object  `yaml:"jobTemplate"`
		Claims      []object `yaml:"volumeClaimTemplates"`
		Groups      any

		Grace      int `yaml:"terminationGracePeriodSeconds"`
		Containers []container
		Volumes    []volume
	}
}

type container struct {
	Args []string
	Env  []struct {
		Name, Value string
		From        struct {
			Field struct {
				Path string `yaml:"fieldPath"`
			} `yaml:"fieldRef"`
			Secret struct{ Name, Key string } `yaml:"secretKeyRef"`
		} `yaml:"valueFrom"`
	}
	Ports []struct {
		Name string
		Port int `yaml:"containerPort"`
	}
	Mounts []struct {
		Name string
		Path string `yaml:"mountPath"`
	} `yaml:"volumeMounts"`
	Startup   *probe `yaml:"startupProbe"`
	Liveness  *probe `yaml:"livenessProbe"`
	Readiness *probe `yaml:"readinessProbe"`
}

type probe struct {
	Get     struct{ Path, Port, Scheme string } `yaml:"httpGet"`
	Timeout int                                 `yaml:"timeoutSeconds"`
}

type volume struct {
	Name   string
	Secret struct {
		Name  string `yaml:"secretName"`
		Items []struct{ Key, Path string }
	}
	ConfigMap struct{ Name string } `yaml:"configMap"`
	Claim     struct {
		Name string `yaml:"claimName"`
	} `yaml:"persistentVolumeClaim"`
}

// port returns the number of a named port, or 0.
func (c container) port(name string) int {
	for _, p := range c.Ports {
		if p.Name == name {
			return p.Port
		}
	}
	return 0
}

// manifest has objects by Kind/name.
type manifest map[string]object

func parse(text string) manifest {
	m := manifest{}
	for d := yaml.NewDecoder(strings.NewReader(text)); ; {
		var o object
		if err := d.Decode(&o); err == io.EOF {
			return m
		} else if err != nil {
			panic(err)
		}
		m[o.Kind+"/"+o.Metadata.Name] = o
	}
}

func (m manifest) secret(name, key string) string {
	return string(must(base64.StdEncoding.DecodeString(m["Secret/"+name].Data[key])))
}

func (m manifest) putSecret(name string, data map[string][]byte) {
	o := object{Data: map[string]string{}}
	for key, value := range data {
		o.Data[key] = base64.StdEncoding.EncodeToString(value)
	}
	m["Secret/"+name] = o
}

// namespace is where the tests install the chart.
const namespace = "ai"

type pod struct {
	name, ip string
	template *object
	volumes  []volume
	process  *e2e.Process
}

// startPods starts the pods of all StatefulSets at new addresses, and waits for their probes.
func (s *site) startPods(m manifest) (pods []*pod) {
	s.t.Helper()
	for _, set := range m {
		for i := 0; set.Kind == "StatefulSet" && i < set.Spec.Replicas; i++ {
			p := &pod{name: fmt.Sprint(set.Metadata.Name, "-", i), template: set.Spec.Template}
			p.ip, p.volumes = s.addHost(p.name), slices.Clone(p.template.Spec.Volumes)
			for _, claim := range set.Spec.Claims {
				v := volume{Name: claim.Metadata.Name}
				v.Claim.Name = v.Name + "-" + p.name
				p.volumes = append(p.volumes, v)
			}
			s.publish(m, p, set.Spec.ServiceName)
			pods = append(pods, p)
		}
	}
	for _, p := range pods {
		s.startPod(m, p)
	}
	for _, p := range pods {
		c := p.template.Spec.Containers[0]
		for _, probe := range []*probe{c.Startup, c.Liveness, c.Readiness} {
			if probe != nil {
				s.expect(http.StatusOK, "GET", fmt.Sprintf("%s://%s:%d%s", strings.ToLower(probe.Get.Scheme), p.ip, c.port(probe.Get.Port), probe.Get.Path), "", "")
			}
		}
	}
	return pods
}

// publish points the names of the Services that select a pod at it.
func (s *site) publish(m manifest, p *pod, subdomain string) {
	for _, service := range m {
		selects := service.Kind == "Service"
		for label, value := range service.Spec.Selector {
			selects = selects && value == p.template.Metadata.Labels[label]
		}
		if !selects {
			continue
		}
		for _, port := range service.Spec.Ports {
			if got := p.template.Spec.Containers[0].port(port.TargetPort); got != port.Port {
				s.t.Fatalf("the Service %s sends %d to port %d of %s", service.Metadata.Name, port.Port, got, p.name)
			}
		}
		name := service.Metadata.Name + "." + namespace + ".svc"
		if s.hosts[name] = p.ip; service.Metadata.Name == subdomain {
			s.hosts[p.name+"."+name] = p.ip
		}
	}
}

// startPod does a kubelet's work: it fills the volumes, resolves the variables, and starts the process.
func (s *site) startPod(m manifest, p *pod) {
	c := p.template.Spec.Containers[0]
	var pairs, env, args []string
	for _, mount := range c.Mounts {
		v := p.volumes[slices.IndexFunc(p.volumes, func(v volume) bool { return v.Name == mount.Name })]
		pairs = append(pairs, mount.Path, s.fill(m, v))
	}
	for _, e := range c.Env {
		value := cmp.Or(strings.NewReplacer(pairs...).Replace(e.Value), m.secret(e.From.Secret.Name, e.From.Secret.Key),
			map[string]string{"metadata.name": p.name, "status.podIP": p.ip}[e.From.Field.Path])
		if value == "" {
			s.t.Fatalf("%s: %s has no value", p.name, e.Name)
		}
		env, pairs = append(env, e.Name+"="+value), append(pairs, "$("+e.Name+")", value)
	}
	for _, arg := range c.Args {
		if arg = strings.NewReplacer(pairs...).Replace(arg); strings.Contains(arg, "=/") && !strings.Contains(arg, s.dir) {
			s.t.Fatalf("%s: %s is on no volume", p.name, arg)
		}
		args = append(args, s.local(p.ip, arg))
	}
	p.process = s.launch(p.name, e2e.Program(s.t), env, args...)
}

// fill returns a directory with a volume's content. That of a claim outlives its pods.
func (s *site) fill(m manifest, v volume) string {
	if v.Claim.Name != "" {
		dir := filepath.Join(s.dir, "claims", v.Claim.Name)
		if err := os.MkdirAll(filepath.Join(dir, "lost+found"), 0o700); err != nil {
			s.t.Fatal(err)
		}
		return dir
	}
	dir := must(os.MkdirTemp(s.dir, v.Name))
	for key, text := range m["ConfigMap/"+v.ConfigMap.Name].Data {
		s.write(filepath.Join(dir, key), []byte(text))
	}
	for _, item := range v.Secret.Items {
		s.write(filepath.Join(dir, item.Path), []byte(m.secret(v.Secret.Name, item.Key)))
	}
	if len(v.Secret.Items) == 0 {
		for key := range m["Secret/"+v.Secret.Name].Data {
			s.write(filepath.Join(dir, key), []byte(m.secret(v.Secret.Name, key)))
		}
	}
	return dir
}

// runJob runs a Job's pod, which must succeed.
func (s *site) runJob(m manifest, job object) {
	s.t.Helper()
	p := &pod{name: "job", template: job.Spec.Template, volumes: job.Spec.Template.Spec.Volumes}
	s.startPod(m, p)
	s.finish(p.process)
}

// stopPod ends a pod, which must succeed within its grace period.
func (s *site) stopPod(p *pod) {
	s.t.Helper()
	if code := p.process.Stop(syscall.SIGTERM, time.Duration(p.template.Spec.Grace)*time.Second); code != e2e.ExitDone {
		s.t.Errorf("%s stopped with exit code %d", p.name, code)
	}
}
