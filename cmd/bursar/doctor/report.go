package doctor

import (
	"fmt"
	"io"
	"strings"
	"unicode"

	"github.com/bursar-dev/bursar/cmd/bursar/cli"
)

// Status is the outcome of a check.
type Status string

// The outcomes.
const (
	OK   Status = "ok"
	Skip Status = "skip" // it could not be checked, or does not apply
	Warn Status = "warn" // it works, at a risk
	Fail Status = "fail"
)

// Finding is the outcome of one check for one node, file or address.
type Finding struct {
	Check   string `json:"check"`
	Subject string `json:"subject,omitempty"` // empty: the cluster
	Status  Status `json:"status"`
	Message string `json:"message"`
	Fix     string `json:"fix,omitempty"`
}

// Report is the output of `bursar doctor -o json`.
type Report struct {
	Failures int       `json:"failures"`
	Warnings int       `json:"warnings"`
	Findings []Finding `json:"findings"`
}

// Check adds findings to a report under one name and subject.
type Check struct {
	report        *Report
	name, subject string
}

// Check begins a check of a subject, or of the cluster if that is empty.
func (r *Report) Check(name, subject string) Check { return Check{r, name, subject} }

// OK adds what is in order.
func (c Check) OK(message string) { c.add(OK, message, "") }

// Skip adds what was not checked. fix may be empty.
func (c Check) Skip(message, fix string) { c.add(Skip, message, fix) }

// Warn adds a risk.
func (c Check) Warn(message, fix string) { c.add(Warn, message, fix) }

// Fail adds what is broken.
func (c Check) Fail(message, fix string) { c.add(Fail, message, fix) }

func (c Check) add(s Status, message, fix string) {
	c.report.Findings = append(c.report.Findings, Finding{c.name, c.subject, s, message, fix})
	switch s {
	case Fail:
		c.report.Failures++
	case Warn:
		c.report.Warnings++
	}
}

// Print writes the report for people.
func (r *Report) Print(w io.Writer) error {
	var b strings.Builder
	for _, f := range r.Findings {
		status, text := string(f.Status), f.Message
		if f.Status == Warn || f.Status == Fail {
			status = strings.ToUpper(status)
		}
		if f.Subject != "" {
			text = f.Subject + ": " + text
		}
		fmt.Fprintf(&b, "%-4s  %-12s  %s\n", status, f.Check, printable(text))
		if f.Fix != "" {
			fmt.Fprintf(&b, "%20sFix: %s\n", "", printable(f.Fix))
		}
	}
	fmt.Fprintf(&b, "\n%s, %s\n", cli.Count(r.Failures, "failure"), cli.Count(r.Warnings, "warning"))
	_, err := io.WriteString(w, b.String())
	return err
}

// printable keeps text from a server or a tenant from controlling the terminal.
func printable(text string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsPrint(r) {
			return r
		}
		return ' '
	}, text)
}
