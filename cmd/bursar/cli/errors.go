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

// ExitUsage is the exit code of a command that was used wrongly.
const ExitUsage = 2

// UsageError is a mistake in the user's input, such as a bad flag. The program exits with code 2.
type UsageError struct{ Err error }

func (e UsageError) Error() string { return e.Err.Error() }
func (UsageError) ExitCode() int   { return ExitUsage }
func (e UsageError) Unwrap() error { return e.Err }

func asUsageError(err error) error {
	if err == nil {
		return nil
	}
	return UsageError{err}
}

// ExitStatus is an error that makes the program exit with the given code and print no message.
type ExitStatus int

func (s ExitStatus) Error() string { return fmt.Sprintf("exit status %d", int(s)) }

// Explained wraps an error and replaces the error's message with a text written for the user.
type Explained struct {
	Text string
	Err  error
}

func (e Explained) Error() string { return e.Text }
func (e Explained) Unwrap() error { return e.Err }

// IsHidden reports whether a read failed because the resource does not exist or the user may not read it. A command can
// ignore such an error before a write, because the write reports any real problem.
func IsHidden(err error) bool {
	return errors.Is(err, client.ErrNotFound) || errors.Is(err, client.ErrForbidden)
}

// These hints list the flags that describe the format of a provider's bill. They are appended to errors from reading a
// bill, whose own text names settings as the web console does.
const (
	reconcileFlagsHint = "If the bill was misread, describe its format with these flags: --map, --where, --delimiter, --date-format, --decimal, --exchange-rate, --cost-unit and --timezone."
	ImportFlagsHint    = "If the bill was misread, describe its format with these flags: --map, --where, --date-format, --decimal, --exchange-rate, --cost-unit, --credit-price, --from and --to."
)

// Explain rewords an API error for the user. It keeps the server's messages, and adds a flag or command that may help.
func Explain(err error) error {
	if _, isOfBill := errors.AsType[*bill.FormatError](err); isOfBill {
		return Explained{Text: err.Error() + "\n" + reconcileFlagsHint, Err: err}
	}
	problem, ok := errors.AsType[*client.Problem](err)
	unavailable := errors.Is(err, client.ErrUnavailable)
	if !ok && !unavailable {
		// Say that the response was cut off only if the unexpected EOF came from an API call, not from a local file.
		if errors.Is(err, io.ErrUnexpectedEOF) && strings.Contains(err.Error(), "/v1/") {
			return Explained{Text: err.Error() + "\n" + hint(err), Err: err}
		}
		return err
	}
	text := err.Error()
	if !unavailable {
		said := problemText(problem, text != problem.Error())
		// Replace only the API error's own text, to keep any prefix such as a file name.
		text = strings.Replace(text, problem.Error(), said, 1)
	} else if u, ok := errors.AsType[*client.UnavailableError](err); ok {
		text = strings.Replace(text, u.Error(), unavailableText(u), 1)
	}
	if h := hint(err); h != "" {
		text += "\n" + h
	}
	return Explained{Text: text, Err: err}
}

// unavailableText returns the message for an unavailable cluster, without the request's path and URL.
func unavailableText(unavailable *client.UnavailableError) string {
	cause := unavailable.Err
	if failed, ok := errors.AsType[*url.Error](cause); ok {
		cause = failed.Err
		if at, err := url.Parse(failed.URL); err == nil && !strings.Contains(cause.Error(), at.Host) {
			cause = fmt.Errorf("%s: %w", at.Host, cause)
		}
	}
	short := *unavailable
	short.Path, short.Err = "", cause
	return strings.TrimPrefix(short.Error(), ": ")
}

// laterItem matches the path of a field in a list's second or later item.
var laterItem = regexp.MustCompile(`\[[1-9]\d*\]`)

// problemText formats an API error with one line for each message. Each line begins with the path of the invalid field
// if the request came from a file or contained several items.
func problemText(problem *client.Problem, isOfFile bool) string {
	if len(problem.Errors) == 0 {
		return cmp.Or(problem.Detail, problem.Title, problem.Code)
	}
	isLater := func(f client.FieldError) bool { return laterItem.MatchString(f.Field) }
	needsPaths := isOfFile || slices.ContainsFunc(problem.Errors, isLater)
	lines := make([]string, len(problem.Errors))
	for i, f := range problem.Errors {
		lines[i] = f.Message
		if needsPaths {
			lines[i] = f.Field + ": " + f.Message
		}
	}
	return strings.Join(lines, "\n  ")
}

// hint returns advice for the user on how to fix an error, or "" if there is no advice.
func hint(err error) string {
	p, answered := errors.AsType[*client.Problem](err) // A Problem is an error response, so a server was reached.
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
