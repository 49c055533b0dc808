package apply

import (
	"fmt"
	"net/http"

	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/internal/input"
)

// A file lists the entities that are meant to work, and an archived entity refuses every call. So a listed entity that
// is archived is a difference. Apply does not restore the entity, because archiving is how a customer is suspended.

// archivedChange is the difference that a dry run shows for a listed entity that is archived.
var archivedChange = fieldChange{Field: "archived", From: "true", To: "false"}

func warnOfArchived(s *cli.Conn, account, entity string) {
	const format = "warning: The entity %s is archived, so its calls are refused, and apply does not restore it. Run `%s`, or remove the entity from the file.\n"
	fmt.Fprintf(s.Warnings, format, cli.Visible(entity), cli.Visible(input.Command("entity unarchive %s %s", account, entity)))
}

// isArchived reports whether an existing entity of an intercepted write is archived.
func (d *dryRun) isArchived(write *http.Request, planned *plannedWrite, id string) (bool, error) {
	k := planned.kind
	isCheaperAlone := d.listed(k, id) == nil && len(planned.items) <= maxAsked
	if !isCheaperAlone {
		stored, err := d.storedAt(write, k, k.Declare(), id)
		return stored["archived"] == true, err
	}
	entity, err := d.sender.Entity(write.Context(), planned.account, id)
	if cli.IsHidden(err) {
		return false, nil
	}
	return entity.Archived, err
}
