package ctl

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/client"
)

// explain turns an error of the API into one that a person can act on: the problem's detail, each
// wrong field, the numbers behind it, and, if that is known, what to do.
func explain(err error) error {
	problem, ok := errors.AsType[*client.Problem](err)
	unavailable := errors.Is(err, client.ErrUnavailable)
	if !ok && !unavailable {
		return err
	}
	text := err.Error()
	if !unavailable {
		text = strings.Replace(text, problem.Error(), problemText(problem), 1) // the wrapping errors say where it happened
	}
	if h := hint(err); h != "" {
		text += "\n" + h
	}
	return explained{text: text, err: err}
}

// explained is an error with a text of its own.
type explained struct {
	text string
	err  error
}

func (e explained) Error() string { return e.text }
func (e explained) Unwrap() error { return e.err }

func problemText(p *client.Problem) string {
	var b strings.Builder
	b.WriteString(p.Code)
	if d := cmp.Or(p.Detail, p.Title); d != "" {
		b.WriteString(": " + d)
	}
	for _, f := range p.Errors {
		if !strings.Contains(p.Detail, f.Message) { // with a single field, both say the same
			fmt.Fprintf(&b, "\n  %s: %s", f.Field, f.Message)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(p.Numbers)) {
		fmt.Fprintf(&b, "\n  %s = %d", name, p.Numbers[name])
	}
	return b.String()
}

// hint returns what to do about an error.
func hint(err error) string {
	p, answered := errors.AsType[*client.Problem](err) // then a node is listening, and has said why
	switch {
	case errors.Is(err, client.ErrOutcomeUnknown):
		return "The change may have taken effect anyway: check before you retry."
	case errors.Is(err, client.ErrUnavailable) && !answered:
		return "Is a node listening there? --admin and --endpoint (BURSAR_ADMIN, BURSAR_ENDPOINT) set the addresses."
	case answered && (p.Code == "http_404" || p.Detail == "there is no such path"):
		return "Is that the right port? By default --admin (the control plane) has 7080, and --endpoint (the data plane) 7070."
	case errors.Is(err, client.ErrUnauthorized):
		return "Set BURSAR_TOKEN or --token-file to a valid access token (bt_…). An API key (bk_…) is for the gateway."
	case errors.Is(err, client.ErrForbidden):
		return "Access tokens: root and admin can write, auditor can read, service can call the data plane, and backup can take backups. Members have roles: see bursar member explain."
	}
	return ""
}
