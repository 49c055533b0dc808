package main

import (
	"errors"
	"net/url"
	"strings"

	"github.com/bursar-dev/bursar/admin"
	"github.com/bursar-dev/bursar/internal/mail"
	"github.com/bursar-dev/bursar/internal/message"
)

// outsideFlags say how people reach the cluster, and how mail reaches them.
type outsideFlags struct {
	PublicURL string `name:"public-url" help:"URL of the console, such as https://bursar.example.com. Needed for links in emails, passkeys and SSO. Use the same value on all nodes." placeholder:"URL"`
	SMTPURL   string `name:"smtp-url" help:"URL of the mail server for invitations and alerts. If the URL contains a password, set BURSAR_SMTP_URL instead." placeholder:"smtp://USER:PASSWORD@HOST:PORT"`
	MailFrom  string `help:"Sender address for emails." placeholder:"ADDRESS"`

	GatewayURL string `name:"gateway-url" help:"URL at which AI clients reach the gateway, if it is behind a load balancer or runs separately from the nodes. The console shows it. Default: --gateway-addr." placeholder:"URL"`
}

// open returns what the flags say. Its errors name the flag and the fix.
func (f *outsideFlags) open() (admin.Outside, error) {
	public, err := publicURL(f.PublicURL)
	mailer, mailErr := mail.New(f.SMTPURL, f.MailFrom)
	gateway, gatewayErr := gatewayURL(f.GatewayURL)
	return admin.Outside{PublicURL: public, Mail: mailer, GatewayURL: gateway}, errors.Join(err, mailErr, gatewayErr)
}

// gatewayURL checks --gateway-url, and returns it without a slash at the end.
func gatewayURL(text string) (string, error) {
	if text == "" {
		return "", nil
	}
	text = strings.TrimRight(text, "/")
	u, err := url.Parse(text)
	if err != nil || u.Scheme != "https" && u.Scheme != "http" || u.Host == "" || u.User != nil || strings.ContainsAny(text, "?#") || strings.HasSuffix(u.Path, "/v1") {
		return "", message.New("--gateway-url must be the gateway's address without /v1, a query or a password, such as https://ai.example.com.")
	}
	return text, nil
}

// publicURL checks --public-url, and returns it without a slash at the end. Over plain HTTP anybody on
// the way could take a session over, so only loopback has it.
func publicURL(text string) (string, error) {
	if text == "" {
		return "", nil
	}
	u, err := url.Parse(text)
	if err != nil || u.Scheme != "https" && u.Scheme != "http" || u.Host == "" || u.User != nil || u.RawQuery != "" || u.Fragment != "" {
		return "", message.New("--public-url %q is not valid. Give the console's public URL, such as https://bursar.example.com.", text)
	}
	if u.Scheme == "http" && !isLoopbackHost(u.Hostname()) {
		return "", message.New("--public-url %q must use https. Plain http is allowed only on loopback.", text)
	}
	return strings.TrimRight(text, "/"), nil
}
