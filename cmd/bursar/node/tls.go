package node

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/bursar-dev/bursar/fsm/notice"
	"github.com/bursar-dev/bursar/internal/input"
	"github.com/bursar-dev/bursar/internal/message"
)

// Certificate has a certificate from files. It checks them for every handshake, so a renewed one is used
// without a restart. If the new files cannot be used, it logs that once and keeps the old ones.
type Certificate struct {
	use   string   // "peer" or "https"
	files []string // PEM; the certificate's is the first
	load  func() (*tls.Config, expiries, error)
	log   *slog.Logger

	mu     sync.Mutex
	stamps []fileStamp
	loaded *tls.Config
	ends   expiries
}

// expiries says when certificates end, by their label in the metric.
type expiries map[string]time.Time

// fileStamp notices a change of a file without reading it.
type fileStamp struct {
	modified time.Time
	size     int64
}

// NewPeerTLS loads the node's certificate, which must have name as a DNS name, and the authority that signs
// those of other nodes. They may have expired; see Node.checkPeerCertificate.
func NewPeerTLS(ca, cert, key, name string, log *slog.Logger) (*Certificate, error) {
	c := &Certificate{use: "peer", files: []string{cert, key, ca}, log: log}
	c.load = func() (*tls.Config, expiries, error) { return loadPeer(ca, cert, key) }
	config, err := c.Config()
	if err != nil {
		return nil, err
	}
	leaf := config.Certificates[0].Leaf
	if err := leaf.VerifyHostname(name); err != nil {
		return nil, message.New("--tls-cert %s is for %v, not for --node-id %s. Create a certificate for this node with `%s`.", cert, leaf.DNSNames, name, input.Command("certs %s", name))
	}
	return c, nil
}

// NewHTTPS loads the certificate of the public ports.
func NewHTTPS(cert, key string, log *slog.Logger) (*Certificate, error) {
	c := &Certificate{use: "https", files: []string{cert, key}, log: log}
	c.load = func() (*tls.Config, expiries, error) {
		pair, err := tls.LoadX509KeyPair(cert, key)
		if err != nil {
			return nil, nil, message.New("--https-cert and --https-key cannot be loaded (%w). Give a PEM certificate chain and its key.", err)
		}
		if end := pair.Leaf.NotAfter; time.Now().After(end) {
			return nil, nil, message.New("--https-cert %s expired at %s. Renew the certificate, or check this machine's clock.", cert, end.UTC().Format(time.RFC3339))
		}
		return &tls.Config{Certificates: []tls.Certificate{pair}}, expiries{c.use: pair.Leaf.NotAfter}, nil
	}
	if _, err := c.Config(); err != nil {
		return nil, err
	}
	return c, nil
}

// Config returns the present configuration, for either side of a handshake.
func (c *Certificate) Config() (*tls.Config, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	stamps := c.stat()
	if c.loaded != nil && slices.Equal(stamps, c.stamps) {
		return c.loaded, nil
	}
	config, ends, err := c.load()
	if err != nil && c.loaded == nil {
		return nil, err
	}
	if err == nil && c.loaded != nil {
		err = c.expired(ends)
	}
	if c.stamps = stamps; err != nil {
		c.log.Error("the new certificate files cannot be used; the previous ones stay in use", "error", err)
		return c.loaded, nil
	}
	c.loaded, c.ends = config, ends
	end := ends[c.use]
	c.log.Info(c.use+" certificate loaded", "file", c.files[0], "not_after", end.UTC())
	if left := time.Until(end); left > 0 && left < notice.ExpiryNotice {
		c.log.Warn("the "+c.use+" certificate expires soon; renew it", "file", c.files[0], "not_after", end.UTC())
	}
	return config, nil
}

// stat returns a zero stamp for a file that is missing; load says so.
func (c *Certificate) stat() []fileStamp {
	stamps := make([]fileStamp, len(c.files))
	for i, path := range c.files {
		if info, err := os.Stat(path); err == nil {
			stamps[i] = fileStamp{info.ModTime(), info.Size()}
		}
	}
	return stamps
}

// Expiries returns when the loaded certificates end, by their label in the metric.
func (c *Certificate) Expiries() map[string]time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	return maps.Clone(c.ends)
}

// Metrics returns gauges of when the certificates in use end. A scrape notices new files, as a handshake does.
func (c *Certificate) Metrics() (all []prometheus.Collector) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for label := range c.ends {
		all = append(all, prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name: "bursar_certificate_expiry_timestamp_seconds", Help: "When a certificate in use expires, in Unix seconds.",
			ConstLabels: prometheus.Labels{"certificate": label},
		}, func() float64 {
			_, _ = c.Config() // one is loaded, so it does not fail
			c.mu.Lock()
			defer c.mu.Unlock()
			return float64(c.ends[label].Unix())
		}))
	}
	return all
}

func loadPeer(ca, cert, key string) (*tls.Config, expiries, error) {
	authorities, err := os.ReadFile(ca)
	if err != nil {
		return nil, nil, fmt.Errorf("--tls-ca: %w", err)
	}
	pool := x509.NewCertPool()
	if !pool.AppendCertsFromPEM(authorities) {
		return nil, nil, message.New("--tls-ca %s holds no PEM certificate. Give the ca.pem that `bursar certs` wrote.", ca)
	}
	pair, err := tls.LoadX509KeyPair(cert, key)
	if err != nil {
		return nil, nil, fmt.Errorf("--tls-cert and --tls-key cannot be loaded: %w", err)
	}
	chains, err := verifyPeer(pair.Leaf, pool, time.Now())
	if invalid, ok := errors.AsType[x509.CertificateInvalidError](err); ok && time.Now().After(invalid.Cert.NotAfter) {
		chains, err = verifyPeer(pair.Leaf, pool, invalid.Cert.NotAfter) // all else about it must be right
	}
	if err != nil {
		return nil, nil, fmt.Errorf("--tls-cert %s cannot be verified with --tls-ca: %w", cert, err)
	}
	return &tls.Config{
		MinVersion:   tls.VersionTLS13,
		Certificates: []tls.Certificate{pair},
		RootCAs:      pool,
		ClientCAs:    pool,
		ClientAuth:   tls.RequireAndVerifyClientCert,
	}, expiries{"peer": pair.Leaf.NotAfter, "peer_ca": chains[0][len(chains[0])-1].NotAfter}, nil
}

// verifyPeer checks that a certificate serves both sides of a connection at a time.
func verifyPeer(leaf *x509.Certificate, roots *x509.CertPool, at time.Time) (chains [][]*x509.Certificate, err error) {
	for _, usage := range []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth} {
		if chains, err = leaf.Verify(x509.VerifyOptions{Roots: roots, CurrentTime: at, KeyUsages: []x509.ExtKeyUsage{usage}}); err != nil {
			return nil, err
		}
	}
	return chains, nil
}
