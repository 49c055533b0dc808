package embed

import (
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// The hazard: audit entries are hashed, so a name in one can never be erased. So an entry has only the id of the token that
// has made a change. The name of the person whom the token was for is a row of its own. That row outlives the token, and
// an erasure deletes it.

// userName is a row of rowUserName.
type userName struct {
	Token string `msgpack:"i"`
	Name  string `msgpack:"n"`
}

func userNameRow(account, token string) string { return rowUserName + account + "\x00" + token }

// UserName returns the name of the person whom a token was for. It is empty if the token had none, or that is erased.
func UserName(m *fsm.Machine, account, token string) (string, error) {
	var row userName
	_, err := fsm.ReadModule(m, ID, userNameRow(account, token), &row)
	return row.Name, err
}

var _ fsm.Eraser = (*State)(nil)

// PlanErasure implements fsm.Eraser.
func (s *State) PlanErasure(_ fsm.ModuleView, x *fsm.Erasure) *schema.Error {
	fsm.EachRowWithName(x, userNameRow(x.Account, ""), func(row *userName) {
		if x.Is(row.Name) || x.Mentions(row.Name) {
			x.Remove("embed_user_names", func(t *fsm.Txn) { t.Delete(userNameRow(x.Account, row.Token)) })
		}
	})
	return nil
}
