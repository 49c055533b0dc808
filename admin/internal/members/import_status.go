package members

import (
	"regexp"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/admin/bill"
	"github.com/bursar-dev/bursar/admin/internal/api"
)

// Directories keep former staff in their exports. The words for them are a closed list, because somebody who is on leave or
// works part-time must not be removed.
var (
	goneWords = []string{
		"inactive", "not active", "deactivated", "deprovisioned", "disabled", "suspended", "blocked", "archived", "deleted", "removed",
		"terminated", "former", "former employee", "ex-employee", "left", "leaver", "offboarded", "resigned", "retired", "dismissed",
		"separated", "withdrawn", "deceased", "bot", "inaktiv", "deaktiviert", "ausgeschieden", "ausgetreten", "ehemalig", "gesperrt",
		"inactif", "désactivé", "inactivo", "desactivado",
	}
	yesWords = []string{"true", "yes", "y", "1", "wahr", "ja", "vrai", "oui", "verdadero", "sí"}
	noWords  = []string{"false", "no", "n", "0", "falsch", "nein", "faux", "non", "falso"}
)

// statusKinds has the headings of columns that say who is gone, with the cells that say so.
var statusKinds = []struct{ headings, gone []string }{
	{
		headings: []string{
			"status", "state", "user status", "account status", "member status", "employee status", "employment status", "worker status",
			"position status", "lifecycle status", "mitarbeiterstatus", "beschäftigungsstatus", "statut", "estado",
		},
		gone: goneWords,
	},
	{
		headings: []string{"active", "is active", "active status", "currently active", "enabled", "is enabled", "account enabled", "aktiv"},
		gone:     slices.Concat(noWords, goneWords),
	},
	{
		headings: []string{
			"block credential", "sign-in blocked", "blocked", "disabled", "account disabled", "suspended", "is suspended", "deactivated",
			"inactive", "archived", "deleted", "terminated", "is terminated", "is bot",
		},
		gone: slices.Concat(yesWords, goneWords),
	},
}

// maxStatusColumns bounds the columns that are asked for each row.
const maxStatusColumns = 8

// statusColumn is a column that says who is gone.
type statusColumn struct {
	at   int
	gone map[string]bool // see lettersOf
}

func (c statusColumn) marksGone(row bill.TableRow) bool {
	cell := row.Cell(c.at)
	if len(cell) > maxCellBytes {
		return false
	}
	word := lettersOf(cell)
	return c.gone[word] || c.gone[endOfEmployment.FindString(word)]
}

// endOfEmployment matches the words that no reason after them takes back, as in "Terminated - Voluntary". "Inactive - Leave" is not one.
var endOfEmployment = regexp.MustCompile(`^(terminated|resigned|dismissed|separated|offboarded|deceased)`)

// maxStatusesNamed bounds the statuses in a note.
const maxStatusesNamed = 20

// noteOtherStatuses names the statuses that are taken for active, so that a person sees one that means a leaver.
func (s *sheet) noteOtherStatuses(t *bill.Table, columns []statusColumn) {
	usual := slices.Concat([]string{"", "active", "aktiv", "enabled"}, yesWords, noWords)
	var others []string
	for _, row := range t.Rows {
		for _, c := range columns {
			status := api.Shown(row.Cell(c.at))
			isOther := !c.marksGone(row) && !slices.Contains(usual, lettersOf(status))
			if isOther && len(others) < maxStatusesNamed && !slices.Contains(others, status) {
				others = append(others, status)
			}
		}
	}
	if len(others) > 0 {
		s.notes = append(s.notes, "People with these statuses count as current staff: "+strings.Join(others, ", ")+".")
	}
}

func statusColumns(t *bill.Table) (all []statusColumn) {
	for _, i := range ownColumns(t) {
		for _, kind := range statusKinds {
			if len(all) == maxStatusColumns || rankAmong(kind.headings, withoutNotes(t.Headings[i])) < 0 {
				continue
			}
			c := statusColumn{at: i, gone: map[string]bool{}}
			for _, word := range kind.gone {
				c.gone[lettersOf(word)] = true
			}
			isPostal := lettersOf(t.Headings[i]) == "state" && !slices.ContainsFunc(t.Rows, c.marksGone)
			if !isPostal {
				all = append(all, c)
			}
		}
	}
	return all
}
