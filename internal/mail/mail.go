package mail

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"time"

	"github.com/oklog/ulid/v2"
	"github.com/wneessen/go-mail"

	"github.com/bursar-dev/bursar/internal/modelcall/bidi"
)

// Bounds of a mail. An address longer than maxAddressBytes cannot be delivered (RFC 5321, 4.5.3.1).
const (
	sendTimeout     = 15 * time.Second
	maxAddressBytes = 254
	maxSubjectBytes = 200
	maxTextBytes    = 64 << 10
)

// ErrNoServer is the error of a cluster that has no mail server.
var ErrNoServer = errors.New("no email can be sent. Ask an operator to configure a mail server (--smtp-url and --mail-from)")

// Message is a mail to one person.
type Message struct {
	To      string // an address, without a name
	Subject string
	Text    string

	Patience time.Duration // how long it is retried; 0: half an hour
	// Until HandBackUntil, a server that cannot be reached is not waited for, because the caller has another way.
	HandBackUntil time.Time
}

// Sender sends mails. It is safe for concurrent use. A nil Sender sends none.
type Sender struct {
	server server
	from   string
	outbox outbox

	withheld func() error // see Unless; nil: never

	mu    sync.Mutex
	print io.Writer // in place of a server; nil: there is a server
}

// New returns the sender of the flags --smtp-url and --mail-from. Both are empty if there is no mail
// server, which gives nil. Its errors name the flag, and never the password.
func New(smtpURL, from string) (*Sender, error) {
	if smtpURL == "" && from == "" {
		return nil, nil
	}
	if smtpURL == "" {
		return nil, errors.New("--mail-from needs --smtp-url: name the mail server, such as smtp://mail.example.com:587")
	}
	s, err := parse(smtpURL)
	if err != nil {
		return nil, fmt.Errorf("--smtp-url: %w", err)
	}
	if from == "" {
		return nil, errors.New("--smtp-url needs --mail-from: name the address that mails come from, such as bursar@example.com")
	}
	if err := mail.NewMsg().From(from); err != nil {
		return nil, fmt.Errorf("--mail-from %q is not an email address: give it as bursar@example.com, or as Bursar <bursar@example.com>", from)
	}
	return &Sender{server: s, from: from, outbox: newOutbox()}, nil
}

// Printer returns a sender that prints mails for the person at the terminal.
func Printer(w io.Writer) *Sender { return &Sender{print: w} }

// Unless returns a sender that sends nothing while withheld returns an error. A printer sends nothing anyway.
func (s *Sender) Unless(withheld func() error) *Sender {
	if s == nil || s.print != nil {
		return s
	}
	return &Sender{server: s.server, from: s.from, outbox: s.outbox, withheld: withheld}
}

func (s *Sender) whyWithheld() error {
	if s.withheld == nil {
		return nil
	}
	return s.withheld()
}

// Delivers reports whether a mail reaches its address. If not, the caller has to hand over what it says.
func (s *Sender) Delivers() bool { return s != nil && s.print == nil && s.whyWithheld() == nil }

// Send returns once the mail server has taken the mail, or refused it for good. It retries while the server is busy or
// away. Errors: ErrNoServer.
func (s *Sender) Send(ctx context.Context, m Message) error {
	if s == nil {
		return ErrNoServer
	}
	if err := s.whyWithheld(); err != nil {
		return err
	}
	if len(m.To) > maxAddressBytes || len(m.Text) > maxTextBytes {
		return fmt.Errorf("the mail is too large: the address may have %d bytes, the text %d", maxAddressBytes, maxTextBytes)
	}
	m.Subject = subject(bidi.Strip(m.Subject))
	m.Text = bidi.Strip(m.Text)
	if s.print != nil {
		s.mu.Lock()
		defer s.mu.Unlock()
		_, err := fmt.Fprintf(s.print, "\nMail to %q: %s\n\n%s\n", m.To, m.Subject, indent(m.Text))
		return err
	}
	msg, err := s.compose(m)
	if err != nil {
		return err
	}
	return s.outbox.send(ctx, m, func() error { return s.attempt(ctx, msg) })
}

func (s *Sender) attempt(ctx context.Context, msg *mail.Msg) error {
	ctx, cancel := context.WithTimeout(ctx, sendTimeout)
	defer cancel()
	c, err := s.server.client()
	if err != nil {
		return err
	}
	if err := c.DialAndSendWithContext(ctx, msg); err != nil && !msg.IsDelivered() { // a failed goodbye does not count
		return fmt.Errorf("the mail server %s rejected the message: %w", s.server.host, err)
	}
	return nil
}

func (s *Sender) compose(m Message) (*mail.Msg, error) {
	msg := mail.NewMsg(mail.WithNoDefaultUserAgent())
	if err := msg.From(s.from); err != nil {
		return nil, err
	}
	if err := msg.To(m.To); err != nil {
		return nil, fmt.Errorf("%q is not an email address: %w", m.To, err)
	}
	from := msg.GetFrom()[0].Address
	msg.SetMessageIDWithValue(ulid.Make().String() + from[strings.LastIndexByte(from, '@'):]) // the library's has this machine's name
	msg.SetGenHeader("Auto-Submitted", "auto-generated")                                      // so that no absent person's program answers
	msg.Subject(m.Subject)
	msg.SetBodyString(mail.TypeTextPlain, m.Text)
	return msg, nil
}

// subject returns a subject on one line.
func subject(s string) string {
	s = strings.Join(strings.FieldsFunc(s, func(r rune) bool { return r < ' ' || r == 0x7f }), " ")
	if len(s) > maxSubjectBytes {
		s = strings.ToValidUTF8(s[:maxSubjectBytes], "") + "…"
	}
	return s
}

func indent(text string) string {
	return "  " + strings.ReplaceAll(strings.TrimSpace(text), "\n", "\n  ")
}
