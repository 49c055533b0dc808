package deliver

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm/notice"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/mail"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// maxMailAlerts is how many alerts one mail lists. It says how many more there are.
const maxMailAlerts = 50

// maxLineBytes bounds an alert in a mail, so that no account's alerts make the mail too large to be sent.
const maxLineBytes = 1000

// maxAlertsBytes is the size from which a mail takes no further alert.
const maxAlertsBytes = 50 << 10

// lateAfter is the age from which an alert in a mail says when it was raised, as after an outage of the mail server.
const lateAfter = 15 * time.Minute

// letter is what one person is to be told.
type letter struct {
	to    string
	about []*notice.Delivery
}

// sortLetter puts a delivery that is due into the letter of one person who does not have it yet. There
// is at most one letter for a delivery at a time, so that a mail server that fails uses up one attempt
// and not one for each person. It returns false if nobody may be written to now. mayWrite reports
// whether a person may get a mail now.
func sortLetter(letters map[string]*letter, d *notice.Delivery, mayWrite func(to string) bool) bool {
	for i := range d.Left {
		to := d.Left[(i+d.Failed)%len(d.Left)] // an address that fails holds up nobody else
		if !mayWrite(to) {
			continue
		}
		if letters[to] == nil {
			letters[to] = &letter{to: to}
		}
		letters[to].about = append(letters[to].about, d)
		return true
	}
	return false
}

// mail sends a letter and returns how each of its deliveries ended.
func (r *run) mail(l *letter) (outcomes []notice.Outcome, ok bool) {
	sorting.By(l.about, func(a, b *notice.Delivery) int {
		return cmp.Or(cmp.Compare(a.Account, b.Account), cmp.Compare(a.Alert.Seq, b.Alert.Seq), a.ID.Compare(b.ID))
	})
	began := time.Now()
	// What is not sent soon goes back to the schedule, which outlives this node and shows each failure.
	message := r.compose(l)
	message.Patience, message.HandBackUntil = r.Schedule[min(1, len(r.Schedule)-1)]+time.Millisecond, began.Add(maxWait)
	err := r.Mail.Send(r.ctx, message)
	if err != nil && r.ctx.Err() != nil {
		return nil, false
	}
	attempt := notice.Attempt{At: began.UnixMilli(), TookMS: time.Since(began).Milliseconds(), Answer: "mail to " + l.to + " was sent"}
	if err != nil {
		text := fmt.Sprintf("mail to %s: %v", l.to, err)
		attempt.Answer = strings.ToValidUTF8(text[:min(len(text), notice.MaxAnswer)], "")
	}
	for _, d := range l.about {
		o := notice.Outcome{Account: d.Account, Channel: d.Channel, Delivery: d.ID, Attempt: attempt, State: notice.Pending, NextAt: began.UnixMilli()}
		if err == nil {
			o.Done = []string{l.to}
		} else if at, again := next(r.Schedule, d, time.Now().UnixMilli(), 0); again {
			o.NextAt = at
		} else {
			o.State = notice.Dead
		}
		outcomes = append(outcomes, o)
	}
	return outcomes, true
}

// compose writes a letter. Each alert says what has happened and what it stops, and has one link.
func (r *run) compose(l *letter) mail.Message {
	about := slices.CompactFunc(slices.Clone(l.about), func(a, b *notice.Delivery) bool { // two channels may have told him of one alert
		return a.Account == b.Account && a.Alert.Seq == b.Alert.Seq && a.Alert.Seq != 0
	})
	about, accounts := inTurns(about)
	var text strings.Builder
	var subject string
	var subjectStops bool
	var senders []string
	for i, d := range about {
		if i == maxMailAlerts || text.Len() > maxAlertsBytes {
			fmt.Fprintf(&text, "and %d more.\n\n", len(about)-i)
			break
		}
		alert, names := r.wire(&d.Alert), r.names(&d.Alert, l.to)
		account := cmp.Or(names.Account, d.Account)
		if !slices.Contains(senders, account) {
			senders = append(senders, account)
		}
		stopsCalls := alert.Event == schema.EventExhausted
		isGraver := stopsCalls && !subjectStops // a warning must not hide the stop that has followed it
		if i == 0 || isGraver {
			subject, subjectStops = wordingOf(&alert, names).headline, stopsCalls
		}
		if len(accounts) > 1 {
			text.WriteString(account + ": ")
		}
		writeAlert(&text, &alert, names)
		if p := pageOf(&d.Alert, names); r.PublicURL != "" {
			fmt.Fprintf(&text, "%s:\n%s\n\n", p.label, mail.Link(r.PublicURL, d.Account, p.id, p.query...))
		}
	}
	if more := len(about) - 1; more > 0 {
		subject += fmt.Sprintf(" (and %d more)", more)
	}
	fmt.Fprintf(&text, "You are receiving Bursar alerts for %s. To change who receives them, an admin can go to the Alerts page.\n", strings.Join(senders, " and "))
	return mail.Message{To: l.to, Subject: subject, Text: text.String()}
}

// writeAlert writes the paragraphs of one alert.
func writeAlert(text *strings.Builder, a *client.Alert, n Names) {
	line := sentence(a, n)
	if time.Since(a.At) > lateAfter {
		line = "As of " + mail.Time(a.At, n.Zone) + ": " + line
	}
	if len(line) > maxLineBytes {
		line = strings.ToValidUTF8(line[:maxLineBytes], "") + "…"
	}
	for _, p := range append([]string{line}, paragraphs(a)...) {
		text.WriteString(p + "\n\n")
	}
}

// inTurns takes deliveries that are sorted by account. It returns the first of each account, then the second
// of each, and so on. So one account's alerts do not push another's out of a mail.
func inTurns(about []*notice.Delivery) (ordered []*notice.Delivery, accounts []string) {
	turn := map[*notice.Delivery]int{}
	for i, d := range about {
		if i > 0 && about[i-1].Account == d.Account {
			turn[d] = turn[about[i-1]] + 1
		} else {
			accounts = append(accounts, d.Account)
		}
	}
	return slices.SortedStableFunc(slices.Values(about), func(a, b *notice.Delivery) int { return cmp.Compare(turn[a], turn[b]) }), accounts
}
