//go:debug x509usefallbackroots=1

package main

import (
	"cmp"
	"crypto/x509"
	"fmt"
	"os"
	"runtime"
	"sync"

	"golang.org/x/crypto/x509roots/fallback/bundle"

	"github.com/bursar-dev/bursar/internal/input"
	"github.com/bursar-dev/bursar/internal/message"
)

// The directive above makes x509.SetFallbackRoots replace the system's roots. So one pool serves every TLS
// client of the process, those of libraries too: providers, webhooks, SSO, mail, and the cluster itself.

const maxCABytes = 4 << 20

// rootsOnce: x509 takes roots once in a process.
var rootsOnce sync.Once

// trustRoots adds the authorities in caFile, if there is one, to those that the process trusts. A machine
// without any, such as an empty container, gets Mozilla's.
func trustRoots(caFile string) error {
	platform := runtime.GOOS == "darwin" || runtime.GOOS == "windows" // verifies by itself, and takes no more roots
	hasOwnRoots := platform || hasRootsFile()
	if hasOwnRoots && caFile == "" {
		return nil // x509 reads the system's roots at the first handshake, which most commands never make
	}
	pool, err := x509.SystemCertPool()
	if platform || err != nil || pool.Equal(x509.NewCertPool()) {
		pool = mozillaRoots()
	}
	if caFile != "" {
		text, err := input.ReadFile(caFile, maxCABytes)
		if err != nil {
			return fmt.Errorf("--ca-file: %w", err)
		}
		if !pool.AppendCertsFromPEM(text) {
			return message.New("--ca-file %s has no PEM certificate. Give the certificate of the certificate authority.", caFile)
		}
	}
	rootsOnce.Do(func() { x509.SetFallbackRoots(pool) })
	return nil
}

// hasRootsFile reports whether the file that x509 tries first has content.
func hasRootsFile() bool {
	info, err := os.Stat(cmp.Or(os.Getenv("SSL_CERT_FILE"), "/etc/ssl/certs/ca-certificates.crt"))
	return err == nil && info.Size() > 0
}

func mozillaRoots() *x509.CertPool {
	pool := x509.NewCertPool()
	for root := range bundle.Roots() {
		if cert, err := x509.ParseCertificate(root.Certificate); err == nil {
			pool.AddCertWithConstraint(cert, root.Constraint)
		}
	}
	return pool
}
