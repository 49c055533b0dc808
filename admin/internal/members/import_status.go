package members

import (
	"slices"

	"github.com/bursar-dev/bursar/admin/bill"
)

// Directories keep former staff in their exports. The words for them are a closed list, because somebody who is on leave or
// works part-time must not be removed.
var (
	goneWords = []string{
		"inactive", "not active", "deactivated", "deprovisioned", "disabled", "suspended", "blocked", "archived", "deleted", "removed",
		"terminated", "former", "former employee", "ex-employee", "left", "leaver", "offboarded", "resigned", "retired", "dismissed",
		"separated", "deceased", "bot", "inaktiv", "deaktiviert", "ausgeschieden", "ausgetreten", "ehemalig", "gesperrt",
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
	return len(cell) <= maxCellBytes && c.gone[lettersOf(cell)]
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
