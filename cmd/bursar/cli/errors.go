package cli

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/admin/bill"
	"github.com/bursar-dev/bursar/client"
)

// A bill's errors name settings, in the console's words. These lines name the flags of those settings.
const (
	reconcileFlagsHint = "If the bill was misread, describe its format with these flags: --map, --where, --delimiter, --date-format, --decimal, --exchange-rate, --cost-unit and --timezone."
	ImportFlagsHint    = "If the bill was misread, describe its format with these flags: --map, --where, --date-format, --decimal, --exchange-rate, --cost-unit, --credit-price, --from and --to."
)

// Explain turns an error of the API into one that a person can act on: the server's messages as they are,
// and the flag or command that may help.
func Explain(err error) error {
	if _, isOfBill := errors.AsType[*bill.FormatError](err); isOfBill {
		return Explained{Text: err.Error() + "\n" + reconcileFlagsHint, Err: err}
	}
	problem, ok := errors.AsType[*client.Problem](err)
	unavailable := errors.Is(err, client.ErrUnavailable)
	if !ok && !unavailable {
		if errors.Is(err, io.ErrUnexpectedEOF) && strings.Contains(err.Error(), "/v1/") { // of a response, and not of a file
			return Explained{Text: err.Error() + "\n" + hint(err), Err: err}
		}
		return err
	}
	text := err.Error()
	if !unavailable {
		said := problemText(problem, text != problem.Error())
		text = strings.Replace(text, problem.Error(), said, 1) // the wrapping errors say where it happened
	} else if u, ok := errors.AsType[*client.UnavailableError](err); ok {
		text = strings.Replace(text, u.Error(), unavailableText(u), 1)
	}
	if h := hint(err); h != "" {
		text += "\n" + h
	}
	return Explained{Text: text, Err: err}
}

// unavailableText leaves out the request's path and URL.
func unavailableText(u *client.UnavailableError) string {
	cause := u.Err
	if failed, ok := errors.AsType[*url.Error](cause); ok {
		cause = failed.Err
		if at, err := url.Parse(failed.URL); err == nil && !strings.Contains(cause.Error(), at.Host) {
			cause = fmt.Errorf("%s: %w", at.Host, cause)
		}
	}
	short := *u
	short.Path, short.Err = "", cause
	return strings.TrimPrefix(short.Error(), ": ")
}

// Explained is an error with a text of its own.
type Explained struct {
	Text string
	Err  error
}

func (e Explained) Error() string { return e.Text }
func (e Explained) Unwrap() error { return e.Err }

// laterItem matches the path of a field in a list's second or later item.
var laterItem = regexp.MustCompile(`\[[1-9]\d*\]`)

// problemText returns a line for each message. A line begins with its field's path if the request was a file or had several items.
func problemText(p *client.Problem, isOfFile bool) string {
	if len(p.Errors) == 0 {
		return cmp.Or(p.Detail, p.Title, p.Code)
	}
	isLater := func(f client.FieldError) bool { return laterItem.MatchString(f.Field) }
	needsPaths := isOfFile || slices.ContainsFunc(p.Errors, isLater)
	lines := make([]string, len(p.Errors))
	for i, f := range p.Errors {
		lines[i] = f.Message
		if needsPaths {
			lines[i] = f.Field + ": " + f.Message
		}
	}
	return strings.Join(lines, "\n  ")
}

// hint returns what to do about an error.
func hint(err error) string {
	p, answered := errors.AsType[*client.Problem](err) // then a node is listening, and has said why
	switch {
	case errors.Is(err, client.ErrOutcomeUnknown):
		return "The change may have taken effect anyway: check before you retry."
	case errors.Is(err, io.ErrUnexpectedEOF) && !answered:
		return "The response was cut off. Check the node's log for the cause."
	case errors.Is(err, client.ErrUnavailable) && !answered:
		return "Check that Bursar is running at that address. To use a different address, set --admin (BURSAR_ADMIN) or --endpoint (BURSAR_ENDPOINT)."
	case answered && (p.Code == "http_404" || p.Reason == "path_unknown"):
		return "Check the port in the address. The default port is 7080 for --admin, and 7070 for --endpoint."
	case answered && p.Reason == "key_unknown":
		return "Use the key's ID, which starts with key_. To find the ID, run bursar key list."
	case errors.Is(err, client.ErrUnauthorized):
		return "Give a valid access token (bt_…) in BURSAR_TOKEN or with --token-file. API keys (bk_…) do not work for most commands."
	case answered && p.Reason == "token_role":
		return "Retry with an access token that has the role you need:\n  To make changes: root or admin\n  To read: auditor\n  To check budgets and report usage: service\n  To take backups: backup"
	}
	return ""
}

// ExitUsage is the exit code of a command that was used wrongly.
const ExitUsage = 2

// UsageError is an error that the caller can correct. Its exit code is 2.
type UsageError struct{ Err error }

func (e UsageError) Error() string { return e.Err.Error() }
func (UsageError) ExitCode() int   { return ExitUsage }
func (e UsageError) Unwrap() error { return e.Err }

// ExitStatus ends the program with a status and without a message.
type ExitStatus int

func (s ExitStatus) Error() string { return fmt.Sprintf("exit status %d", int(s)) }
