package mail

import (
	"bytes"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"math/big"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/emersion/go-sasl"
	"github.com/emersion/go-smtp"
	"github.com/wneessen/go-mail"
)

// box is a mail server that keeps what it gets.
type box struct {
	mu   sync.Mutex
	got  []string // mails, with their envelope's recipients before them
	user string
}

type visit struct {
	b  *box
	to []string
}

func (b *box) NewSession(*smtp.Conn) (smtp.Session, error) { return &visit{b: b}, nil }
func (v *visit) Reset()                                    { v.to = nil }
func (v *visit) Logout() error                             { return nil }
func (v *visit) AuthMechanisms() []string                  { return []string{sasl.Plain} }
func (v *visit) Mail(string, *smtp.MailOptions) error      { return nil }
func (v *visit) Rcpt(to string, _ *smtp.RcptOptions) error { v.to = append(v.to, to); return nil }
func (v *visit) Auth(mechanism string) (sasl.Server, error) {
	return sasl.NewPlainServer(func(_, user, password string) error {
		if password != "pw" {
			return smtp.ErrAuthFailed
		}
		v.b.mu.Lock()
		defer v.b.mu.Unlock()
		v.b.user = user
		return nil
	}), nil
}

func (v *visit) Data(r io.Reader) error {
	text, err := io.ReadAll(r)
	v.b.mu.Lock()
	defer v.b.mu.Unlock()
	v.b.got = append(v.b.got, strings.Join(v.to, ",")+"\r\n"+string(text))
	return err
}

// serve starts a mail server that speaks TLS, and returns its port and the authority of its certificate.
func serve(t *testing.T) (*box, int, *x509.CertPool) {
	t.Helper()
	b := &box{}
	s := smtp.NewServer(b)
	s.Domain = "localhost"
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	form := &x509.Certificate{SerialNumber: big.NewInt(1), IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign | x509.KeyUsageDigitalSignature, NotAfter: time.Now().Add(time.Hour), DNSNames: []string{"localhost"}}
	der, err := x509.CreateCertificate(rand.Reader, form, form, &key.PublicKey, key)
	if err != nil {
		t.Fatal(err)
	}
	s.TLSConfig = &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: key}}}
	leaf, err := x509.ParseCertificate(der)
	if err != nil {
		t.Fatal(err)
	}
	pool := x509.NewCertPool()
	pool.AddCert(leaf)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	go func() { _ = s.Serve(l) }()
	t.Cleanup(func() { _ = s.Close() })
	return b, l.Addr().(*net.TCPAddr).Port, pool
}

func TestNoTextOfAStrangerBecomesAHeader(t *testing.T) {
	b, port, pool := serve(t)
	s, err := New(fmt.Sprintf("smtp://bursar:pw@localhost:%d", port), "Bursar <bursar@acme.test>")
	if err != nil {
		t.Fatal(err)
	}
	s.server.policy, s.server.roots = mail.TLSMandatory, pool
	if err := s.Send(context.Background(), Message{To: "ada@acme.test", Subject: "Welcome to Acme\r\nBcc: eve@evil.test", Text: "Open this:\nhttps://bursar.test/\n"}); err != nil {
		t.Fatal(err)
	}
	for _, to := range []string{"ada@acme.test\r\nBcc: eve@evil.test", "ada@acme.test, eve@evil.test", "nobody", ""} {
		if err := s.Send(context.Background(), Message{To: to, Subject: "x", Text: "x"}); err == nil {
			t.Errorf("a mail to %q was sent", to)
		}
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.got) != 1 || b.user != "bursar" {
		t.Fatalf("%d mails, as %q", len(b.got), b.user)
	}
	head, body, _ := strings.Cut(b.got[0], "\r\n\r\n")
	if !strings.HasPrefix(head, "ada@acme.test\r\n") || strings.Contains(head, "\r\nBcc") || !strings.Contains(head, "Subject: Welcome to Acme Bcc: eve@evil.test") {
		t.Errorf("headers:\n%s", head)
	}
	if !strings.Contains(body, "https://bursar.test/") {
		t.Errorf("body:\n%s", body)
	}
}

func TestACertificateOfNobodyIsRefused(t *testing.T) {
	b, port, _ := serve(t)
	s, err := New(fmt.Sprintf("smtp://localhost:%d", port), "bursar@acme.test")
	if err != nil {
		t.Fatal(err)
	}
	s.server.policy = mail.TLSMandatory // as for a server elsewhere
	err = s.Send(context.Background(), Message{To: "ada@acme.test", Subject: "x", Text: "x"})
	if _, wrong := errors.AsType[*tls.CertificateVerificationError](err); !wrong || len(b.got) != 0 {
		t.Errorf("%v; %d mails", err, len(b.got))
	}
}

func TestElsewhereTLSIsAMust(t *testing.T) {
	for _, tt := range []struct {
		url  string
		want string // of the flags; of an error, a part
	}{
		{"smtp://mail.acme.test", "mail.acme.test:587 TLSMandatory false"},
		{"smtps://u:p@mail.acme.test", "mail.acme.test:465 TLSMandatory true"},
		{"smtp://127.0.0.1:1025", "127.0.0.1:1025 TLSOpportunistic false"},
		{"smtp://relay:25?starttls=off", "relay:25 NoTLS false"},
		{"smtp://u:hidden@relay:25?starttls=off", "would send unencrypted"},
		{"smtp://u@relay", "or neither"},
		{"http://u:hidden@relay", "is not a mail server URL"},
		{"smtp://u:hidden@relay:x", "is not a mail server URL"},
		{"smtp://relay:99999", "choose one from 1 to 65535"},
		{"smtp://relay?tls=no", "?starttls=off"},
		{"mail.acme.test:587", "is not a mail server URL"},
	} {
		s, err := New(tt.url, "bursar@acme.test")
		if err != nil {
			if !strings.Contains(err.Error(), tt.want) || !strings.Contains(err.Error(), "--smtp-url") || strings.Contains(err.Error(), "hidden") {
				t.Errorf("%s: %v, want %q", tt.url, err, tt.want)
			}
			continue
		}
		if got := fmt.Sprintf("%s:%d %v %t", s.server.host, s.server.port, s.server.policy, s.server.implicit); got != tt.want {
			t.Errorf("%s: %s, want %s", tt.url, got, tt.want)
		}
	}
	for _, flags := range [][2]string{{"smtp://relay", ""}, {"", "bursar@acme.test"}, {"smtp://relay", "bursar"}} {
		if _, err := New(flags[0], flags[1]); err == nil || !strings.Contains(err.Error(), "--mail-from") {
			t.Errorf("%q: %v", flags, err)
		}
	}
}

func TestWithoutAServer(t *testing.T) {
	none, err := New("", "")
	if err != nil || none.Delivers() || !errors.Is(none.Send(context.Background(), Message{}), ErrNoServer) {
		t.Errorf("no flags: %v, %v", none, err)
	}
	var out bytes.Buffer
	p := Printer(&out)
	if err := p.Send(context.Background(), Message{To: "ada@acme.test", Subject: "Hello", Text: "One\nTwo\n"}); err != nil || p.Delivers() {
		t.Errorf("%v, delivers %t", err, p.Delivers())
	}
	if want := "\nMail to \"ada@acme.test\": Hello\n\n  One\n  Two\n"; out.String() != want {
		t.Errorf("printed %q, want %q", out.String(), want)
	}
}
