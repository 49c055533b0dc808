package ocsf

import "strings"

// A class of the schema says which fields an event has.
type class int

// The classes in use. The first digit is the category.
const (
	accountChange    class = 3001
	authentication   class = 3002
	entityManagement class = 3004
	userAccess       class = 3005
	groupManagement  class = 3006
	apiActivity      class = 6003
)

// activity is what happened, as the class numbers it.
type activity struct {
	class class
	id    int
}

// activities has the actions of the audit trail that have a class of their own.
var activities = map[string]activity{
	"session.create":  {authentication, 1}, // logon
	"session.fail":    {authentication, 1},
	"session.delete":  {authentication, 2}, // logoff
	"member.sign_out": {authentication, 2},

	"member.revoke_keys": {authentication, 2},

	"member.invite":     {accountChange, 1},
	"invitation.accept": {accountChange, 2},
	"member.resume":     {accountChange, 2},
	"password.put":      {accountChange, 3},
	"member.suspend":    {accountChange, 5},
	"member.remove":     {accountChange, 6},
	"totp.create":       {accountChange, 10},
	"passkey.create":    {accountChange, 10},
	"totp.delete":       {accountChange, 11},
	"passkey.delete":    {accountChange, 11},

	"entity.move":      {entityManagement, 5},
	"account.freeze":   {entityManagement, 12},
	"account.unfreeze": {entityManagement, 13},

	"member.roles":  {userAccess, roleGiven}, // or taken; see Of
	"member.follow": {userAccess, roleGiven},
	"member.move":   {userAccess, roleGiven},
	"group.join":    {groupManagement, 3},
	"group.leave":   {groupManagement, 4},
}

// The activities of userAccess.
const (
	roleGiven = 3
	roleTaken = 4
)

// The activities of apiActivity.
const (
	create = 1
	read   = 2
	update = 3
	remove = 4
)

// readVerbs are the verbs of actions that changed nothing.
var readVerbs = map[string]bool{"export": true, "show": true, "reveal": true, "backup": true}

// activityOf returns the class and activity of an action. fresh says that there was nothing before, gone that
// there is nothing since.
func activityOf(action string, fresh, gone bool) activity {
	if a, ok := activities[action]; ok {
		return a
	}
	verb := action[strings.LastIndexByte(action, '.')+1:]
	switch {
	case readVerbs[verb]:
		return activity{apiActivity, read}
	case fresh && gone: // a refused write, of which only the verb is known
		switch verb {
		case "create":
			return activity{apiActivity, create}
		case "delete", "revoke", "remove":
			return activity{apiActivity, remove}
		}
	case fresh:
		return activity{apiActivity, create}
	case gone:
		return activity{apiActivity, remove}
	}
	return activity{apiActivity, update}
}
