package mcp

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"

	"github.com/bursar-dev/bursar/internal/modelcall/jsonscan"
)

// The hazard: a server gives a task's result to any request with its credential and the task's id, and all callers share
// that credential. So a task's id is bound to an API key, as a session's is, wherever the protocol has one. A list of tasks
// does not say whose they are, so no caller gets it.

const (
	taskMethodPrefix = "tasks/"
	methodListTasks  = "tasks/list"
	relatedTask      = "io.modelcontextprotocol/related-task"

	// maxTaskIDs bounds the ids in one message, each of which is edited.
	maxTaskIDs = 10_000
)

// Where a message has the ids of tasks, in revision 2025-11-25 and in the extension for 2026-07-28. "" is any element of an array.
var (
	taskInParams    = []string{"params", "taskId"}
	tasksSubscribed = []string{"params", "notifications", "taskIds", ""}
	relatedInParams = []string{"params", "_meta", relatedTask, "taskId"}
	taskInResult    = []string{"result", "taskId"}
	taskCreated     = []string{"result", "task", "taskId"}
	relatedInResult = []string{"result", "_meta", relatedTask, "taskId"}
)

var (
	// The status of these is 200, because 404 would make a client give up its session.
	errUnknownTask = &Error{http.StatusOK, CodeInvalidParams, "This API key has no such task at this server. Use the key that started the task, and the id that it got."}
	errNoTaskList  = &Error{http.StatusOK, codeNoMethod, "The gateway does not list tasks, because the server's list has those of other callers. Keep the id of each task that you start."}
)

// Tasks binds the tasks of one server to one API key.
type Tasks struct{ ids Sessions }

// Tasks returns the binding of tasks for the same server and key.
func (s Sessions) Tasks() Tasks {
	s.kind = "task\x00" // no header, and so no session's id, has that byte
	return Tasks{s}
}

// Open returns a message that Read has accepted as r, with the server's own ids of tasks. It returns nil if the message
// names none. The error says that the message asks about a task of another key.
func (t Tasks) Open(r *Request, body []byte, h http.Header) ([]byte, *Error) {
	method := strings.ToLower(r.Method)
	if method == methodListTasks {
		return nil, errNoTaskList
	}
	var paths [][]string
	if strings.HasPrefix(method, taskMethodPrefix) {
		named := valuesAt(body, taskInParams)
		if len(named) != 1 {
			return nil, errUnknownTask
		}
		if err := checkMirror(h, HeaderName, jsonscan.Text(named[0])); err != nil {
			return nil, err
		}
		r.Task, _ = t.ids.Open(jsonscan.Text(named[0])) // it is verified below
		paths = append(paths, taskInParams)
	}
	ids := valuesAt(body, append(paths, tasksSubscribed, relatedInParams, relatedInResult)...)
	if len(ids) > maxTaskIDs {
		return nil, badRequest(CodeInvalidParams, "The message names more than %d tasks. Name fewer in each message.", maxTaskIDs)
	}
	// In revision 2025-11-25, a client can run tasks for the server. Its responses and notifications have those tasks' ids.
	mayNameOwnTask := r.Method == "" || r.ID == nil && strings.HasPrefix(r.Method, "notifications/")
	var edits []edit
	for _, value := range ids {
		id, isBound := t.ids.Open(jsonscan.Text(value))
		switch {
		case isBound:
			edits = append(edits, edit{value, quoted(id)})
		case !mayNameOwnTask:
			return nil, errUnknownTask
		}
	}
	if edits == nil {
		return nil, nil
	}
	return splice(body, edits), nil
}

// Bind returns a message that ReplyIn has accepted, with the ids of tasks that the client gets. Errors: ErrMalformed.
func (t Tasks) Bind(message []byte, reply Reply) ([]byte, error) {
	if !bytes.Contains(message, []byte("taskId")) {
		return message, nil
	}
	paths := [][]string{tasksSubscribed, relatedInParams, taskInResult, taskCreated, relatedInResult}
	if asksAboutClientsTask := reply == Question; !asksAboutClientsTask {
		paths = append(paths, taskInParams)
	}
	ids := valuesAt(message, paths...)
	if len(ids) > maxTaskIDs {
		return nil, ErrMalformed
	}
	var edits []edit
	for _, value := range ids {
		if isString(value) {
			edits = append(edits, edit{value, quoted(t.ids.Bind(jsonscan.Text(value)))})
		}
	}
	return splice(message, edits), nil
}

// WithoutTaskList returns a message that ReplyIn has accepted, without the server's offer to list tasks.
func WithoutTaskList(message []byte) []byte {
	var edits []edit
	for _, offers := range valuesAt(message, []string{"result", "capabilities", "tasks"}) {
		var kept []string
		offersList := false
		for name, value := range items(offers) {
			if name == "list" {
				offersList = true
			} else {
				kept = append(kept, fmt.Sprintf("%s:%s", quoted(name), value))
			}
		}
		if offersList {
			edits = append(edits, edit{offers, []byte("{" + strings.Join(kept, ",") + "}")})
		}
	}
	return splice(message, edits)
}

// valuesAt returns the values at some paths in the order of the message, and stops after more than maxTaskIDs. A name
// matches in any case and without underscores, because servers in Go and Python may read it so.
func valuesAt(message []byte, paths ...[]string) (found [][]byte) {
	var walk func(parent []byte, paths [][]string)
	walk = func(parent []byte, paths [][]string) {
		for name, value := range items(parent) {
			if len(found) > maxTaskIDs {
				return
			}
			var below [][]string
			for _, path := range paths {
				switch {
				case !sameName(name, path[0]):
				case len(path) == 1:
					found = append(found, value)
				default:
					below = append(below, path[1:])
				}
			}
			if below != nil {
				walk(value, below)
			}
		}
	}
	walk(message, paths)
	return found
}

func sameName(a, b string) bool {
	return strings.EqualFold(strings.ReplaceAll(a, "_", ""), strings.ReplaceAll(b, "_", ""))
}

func quoted(text string) []byte {
	value, _ := json.Marshal(text) // a string does not fail
	return value
}
