package mail

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/url"
	"strconv"

	"github.com/wneessen/go-mail"
)

// server is a mail server as --smtp-url names it.
type server struct {
	host           string
	port           int
	user, password string
	implicit       bool           // TLS from the first byte: smtps
	policy         mail.TLSPolicy // of STARTTLS
	roots          *x509.CertPool // that sign its certificate; nil: the system's
}

const urlForm = "give it as smtp://user:password@mail.example.com:587, or smtps://… for TLS from the first byte"

// parse reads a URL. No error repeats it, because it may have a password.
func parse(text string) (server, error) {
	u, err := url.Parse(text)
	if err != nil || u.Scheme != "smtp" && u.Scheme != "smtps" || u.Hostname() == "" || u.Path != "" && u.Path != "/" || u.Fragment != "" {
		return server{}, errors.New("it is not a mail server URL: " + urlForm)
	}
	s := server{host: u.Hostname(), port: 587, implicit: u.Scheme == "smtps", policy: mail.TLSMandatory}
	if s.implicit {
		s.port = 465
	}
	if u.Port() != "" {
		if s.port, err = strconv.Atoi(u.Port()); err != nil || s.port < 1 || s.port > 65535 {
			return server{}, fmt.Errorf("it has the port %s: choose one from 1 to 65535", u.Port())
		}
	}
	if ip := net.ParseIP(s.host); s.host == "localhost" || ip != nil && ip.IsLoopback() {
		s.policy = mail.TLSOpportunistic
	}
	for key, values := range u.Query() {
		if key != "starttls" || len(values) != 1 || values[0] != "off" || s.implicit {
			return server{}, errors.New("it has unknown options; the only one is ?starttls=off, for a relay in your own network")
		}
		s.policy = mail.NoTLS
	}
	if u.User != nil {
		s.user = u.User.Username()
		s.password, _ = u.User.Password()
		if s.user == "" || s.password == "" {
			return server{}, errors.New("it needs both a user and a password, or neither: " + urlForm)
		}
		if s.policy == mail.NoTLS {
			return server{}, errors.New("it has a password, which ?starttls=off would send unencrypted: remove one of them")
		}
	}
	return s, nil
}

// client returns a client for one mail: it keeps the state of its connection.
func (s server) client() (*mail.Client, error) {
	options := []mail.Option{mail.WithPort(s.port), mail.WithTLSPolicy(s.policy), mail.WithTimeout(sendTimeout),
		mail.WithTLSConfig(&tls.Config{ServerName: s.host, RootCAs: s.roots, MinVersion: tls.VersionTLS12})}
	if s.implicit {
		options = append(options, mail.WithSSL())
	}
	if s.user != "" {
		options = append(options, mail.WithSMTPAuth(mail.SMTPAuthAutoDiscover), mail.WithUsername(s.user), mail.WithPassword(s.password))
	}
	return mail.NewClient(s.host, options...)
}
