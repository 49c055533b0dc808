package doctor

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"

	dto "github.com/prometheus/client_model/go"
	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"

	"github.com/bursar-dev/bursar/client"
)

// Bounds of a request.
const (
	requestTimeout = 10 * time.Second
	maxPageBytes   = 4 << 20
)

// page is the response to a GET without a token.
type page struct {
	*http.Response
	body []byte
	err  error
}

func fetch(ctx context.Context, base, path string) (p page) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, strings.TrimRight(base, "/")+path, nil)
	if err != nil { // its text would repeat a password in the URL
		return page{err: errors.New("the address cannot be parsed")}
	}
	if p.Response, err = http.DefaultTransport.RoundTrip(req); err != nil { // it follows no redirect
		return page{err: err}
	}
	defer p.Body.Close()
	p.body, p.err = io.ReadAll(io.LimitReader(p.Body, maxPageBytes))
	return p
}

func (p page) ok() bool { return p.err == nil && p.StatusCode == http.StatusOK }

// probe reads the answer to /healthz or /readyz. ours is false if it is not Bursar's.
func (p page) probe() (whyNot string, ours bool) {
	var said struct {
		Status any    `json:"status"`
		Detail string `json:"detail"`
	}
	if p.err != nil || json.Unmarshal(p.body, &said) != nil {
		return "", false
	}
	if p.ok() {
		return "", said.Status == "ok"
	}
	return said.Detail, p.StatusCode == http.StatusServiceUnavailable && said.Detail != ""
}

// isStopping reports whether a node is not ready only because it lets its calls end.
func (p page) isStopping() bool {
	var problem client.Problem
	return json.Unmarshal(p.body, &problem) == nil && problem.Reason == "stopping"
}

// failForeign reports a page that did not come from Bursar.
func (p page) failForeign(c Check, fix string) {
	if _, untrusted := errors.AsType[*tls.CertificateVerificationError](p.err); untrusted {
		fix = "Install a certificate that is valid for this host name. If you use a private certificate authority, give that authority's certificate with --ca-file."
	}
	if p.err != nil {
		c.Fail("This address does not respond: "+p.err.Error(), fix)
		return
	}
	c.Fail(fmt.Sprintf("The server at this address does not look like Bursar: %s responds with status %d.", p.Request.URL.Path, p.StatusCode), fix)
}

// nodeState is what one control plane tells without a token.
type nodeState struct {
	url        string
	readyz     page
	clockAhead time.Duration // of this machine, to within a second and a round trip
	metrics    map[string]*dto.MetricFamily
}

func readNode(ctx context.Context, base string) *nodeState {
	sent := time.Now()
	n := &nodeState{url: base, readyz: fetch(ctx, base, "/readyz")}
	if n.readyz.err != nil {
		return n
	}
	if theirs, err := http.ParseTime(n.readyz.Header.Get("Date")); err == nil {
		n.clockAhead = max(0, sent.Sub(theirs.Add(time.Second))) + min(0, time.Since(theirs))
	}
	if p := fetch(ctx, base, "/metrics"); p.ok() {
		parser := expfmt.NewTextParser(model.UTF8Validation)
		if all, err := parser.TextToMetricFamilies(bytes.NewReader(p.body)); err == nil {
			n.metrics = all
		}
	}
	return n
}

// gauge returns the value of a metric that has one series.
func (n *nodeState) gauge(name string) (v float64, ok bool) {
	for _, m := range n.metrics[name].GetMetric() {
		return m.GetGauge().GetValue(), true
	}
	return 0, false
}

// label returns a label of a metric that has one series.
func (n *nodeState) label(metric, name string) string {
	for _, m := range n.metrics[metric].GetMetric() {
		return labelOf(m, name)
	}
	return ""
}

func labelOf(m *dto.Metric, name string) string {
	for _, l := range m.GetLabel() {
		if l.GetName() == name {
			return l.GetValue()
		}
	}
	return ""
}

// id is empty if the node's metrics do not tell it.
func (n *nodeState) id() string { return n.label("bursar_node_info", "node") }

func (n *nodeState) name() string { return cmp.Or(n.id(), redacted(n.url)) }

func redacted(address string) string {
	u, err := url.Parse(address)
	if err != nil {
		return "an invalid URL"
	}
	return u.Redacted()
}

// check reports whether a control plane answered at all.
func (n *nodeState) check(r *Report) bool {
	c := r.Check("readiness", n.name())
	switch whyNot, ours := n.readyz.probe(); {
	case !ours:
		n.readyz.failForeign(c, "Start the node, or set --admin to the node's --admin-addr. Begin the address with https:// if the node has --https-cert.")
		return false
	case n.readyz.Header.Get(client.HeaderTime) != "":
		c.Fail("This address is the node's port for applications (--http-addr), not its admin port.", "Set --admin to the node's --admin-addr, which has port 7080 by default.")
		return false
	case n.readyz.isStopping():
		c.Warn("The node is shutting down, and will stop once its calls in progress have ended.", "Wait until the node has stopped, and start it again unless it is being removed.")
	case whyNot != "":
		c.Fail(whyNot, "Fix that cause. The node's log has details.")
	default:
		c.OK("The node is ready.")
	}
	if n.id() == "" {
		r.Check("metrics", n.name()).Skip("The node's certificates, disk and master key are not checked, because its /metrics does not report them.",
			"Check that --admin points directly at the node, that the node has finished starting, and that it does not run an older release of Bursar.")
		return true
	}
	for _, m := range n.metrics["bursar_certificate_expiry_timestamp_seconds"].GetMetric() {
		r.Certificate(n.name(), labelOf(m, "certificate"), time.Unix(int64(m.GetGauge().GetValue()), 0))
	}
	if free, ok := n.gauge("bursar_disk_free_bytes"); ok {
		r.Disk(n.name(), uint64(free))
	}
	n.checkMasterKey(r.Check("master-key", n.name()))
	n.checkLedger(r)
	n.checkScrub(r)
	return true
}

// NoMasterKey adds the finding for a node without --master-key-file.
func (c Check) NoMasterKey() {
	c.Warn("No master key is set, so providers' credentials cannot be stored.", "Give every node the same file of 32 random bytes as --master-key-file.")
}

func (n *nodeState) checkMasterKey(c Check) {
	loaded, _ := n.gauge("bursar_master_key_loaded")
	switch readable, _ := n.gauge("bursar_secrets_readable"); {
	case readable == 0:
		c.Fail("The node cannot decrypt the cluster's secrets.", "Give this node the same --master-key-file as the other nodes, and restart it.")
	case loaded == 0:
		c.NoMasterKey()
	default:
		c.OK("The master key is loaded.")
	}
}
