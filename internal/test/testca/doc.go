// Package testca is a certificate authority for tests of nodes that know one another by TLS.
package testca
