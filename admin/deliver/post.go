package deliver

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/notice"
	"github.com/bursar-dev/bursar/fsm/request"
	"github.com/bursar-dev/bursar/internal/mail"
)

// maxMailAlerts is how many alerts one mail lists. It says how many more there are.
const maxMailAlerts = 50

// maxLineBytes bounds an alert in a mail, so that no account's alerts make the mail too large to be sent.
const maxLineBytes = 1000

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
	slices.SortFunc(l.about, func(a, b *notice.Delivery) int {
		return cmp.Or(cmp.Compare(a.Account, b.Account), cmp.Compare(a.Alert.Seq, b.Alert.Seq), a.ID.Compare(b.ID))
	})
	began := time.Now()
	err := r.Mail.Send(r.ctx, r.compose(l))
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

func (r *run) compose(l *letter) mail.Message {
	var text strings.Builder
	subject := ""
	about := slices.CompactFunc(slices.Clone(l.about), func(a, b *notice.Delivery) bool { // two channels may have told him of one alert
		return a.Account == b.Account && a.Alert.Seq == b.Alert.Seq && a.Alert.Seq != 0
	})
	about, accounts := inTurns(about)
	for i, d := range about {
		alert := r.wire(&d.Alert)
		line := sentence(&alert, r.names(&d.Alert))
		if len(accounts) > 1 {
			line = d.Account + ": " + line
		}
		if len(line) > maxLineBytes {
			line = strings.ToValidUTF8(line[:maxLineBytes], "") + "…"
		}
		if i == 0 {
			subject = line
		}
		if i == maxMailAlerts {
			fmt.Fprintf(&text, "and %d more.\n\n", len(about)-i)
			break
		}
		fmt.Fprintf(&text, "%s  %s\n\n", alert.At.Format("2 Jan 15:04 MST"), line)
		for _, p := range paragraphs(&alert) {
			fmt.Fprintf(&text, "%s\n\n", p)
		}
		if alert.URL != "" {
			fmt.Fprintf(&text, "Approve or deny: %s\n\n", alert.URL)
		}
	}
	if n := len(about); n > 1 {
		subject = fmt.Sprintf("%d alerts: %s", n, subject)
	}
	if r.PublicURL != "" {
		fmt.Fprintf(&text, "View or raise budgets: %s/console/\n", r.PublicURL)
	}
	fmt.Fprintf(&text, "You receive this because an alert channel of account %s lists your address, or writes to those whom an alert concerns.\n", strings.Join(accounts[:min(len(accounts), maxMailAlerts)], " and of "))
	return mail.Message{To: l.to, Subject: subject, Text: text.String()}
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

// names looks up what people call the things in an alert.
func (r *run) names(a *fsm.Alert) (n Names) {
	if n.Entity = a.Entity; a.Pseudonyms {
		a = r.Machine.Names(a.Account).Alert(a)
	}
	r.Machine.View(func(v *fsm.View) {
		if e := v.Entity(a.Account, a.Entity); e != nil && e.Name != "" {
			n.Entity = e.Name
		}
		var subject string
		if x := request.Of(v).Request(a.Account, a.Target); x != nil {
			n.Unit, n.Asked, n.Reason, n.Waiting = x.Capability, x.Amount, x.Reason, x.ByCall
			if budget := v.AssignmentByNum(x.Number); budget != nil {
				subject = budget.Subject
			}
		} else if a.Budget != nil {
			n.Unit, subject = a.Budget.Capability, a.Budget.Subject
		}
		if name, value, ok := strings.Cut(subject, ":"); ok {
			n.Entity = fmt.Sprintf("%s %s in %s", name, value, n.Entity)
		}
		if c := v.Capability(n.Unit); c != nil {
			n.Decimals = int(c.Decimals)
		}
	})
	return n
}
