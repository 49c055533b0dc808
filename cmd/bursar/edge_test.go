package main

import (
	"crypto/x509"
	"strings"
	"testing"
	"time"
)

func TestWrongEdgeFlagsAreNamed(t *testing.T) {
	for flag, all := range map[string][]edgeFlags{
		"--https-key":       {{HTTPSCert: "c.pem"}},
		"--trusted-proxies": {{TrustedProxies: []string{"balancer"}}, {TrustedProxies: []string{"0.0.0.0/0"}}},
		"--drain-timeout":   {{DrainTimeout: -1}, {DrainTimeout: 3 * time.Hour}},
		"--fail-open-for":   {{FailOpenUSD: "5"}, {FailOpenUSD: "5", FailOpenFor: 25 * time.Hour}},
		"--fail-open-usd":   {{FailOpenFor: time.Minute}, {FailOpenFor: time.Minute, FailOpenUSD: "1e3"}, {FailOpenFor: time.Minute, FailOpenUSD: "999999999"}},
	} {
		for _, f := range all {
			if err := f.checkEdge(); err == nil || !strings.Contains(err.Error(), flag) {
				t.Errorf("%+v: %v, want an error about %s", f, err, flag)
			}
		}
	}
	if o, err := (&edgeFlags{FailOpenFor: time.Minute, FailOpenUSD: "012.50"}).failOpen(); err != nil || o.USD != 12_500_000_000 {
		t.Errorf("%+v, %v", o, err)
	}
	if err := trustRoots("edge_test.go"); err == nil || !strings.Contains(err.Error(), "--ca-file") {
		t.Errorf("a file without a certificate: %v", err)
	}
}

func TestAMachineWithoutRootsGetsThePublicOnes(t *testing.T) {
	if mozillaRoots().Equal(x509.NewCertPool()) {
		t.Error("there are none")
	}
}
