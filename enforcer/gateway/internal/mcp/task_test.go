package mcp

import (
	"encoding/json"
	"strings"
	"testing"
)

// A server reads only a task's id that its caller's key was given, even if it ignores the case of names.
func FuzzOnlyItsOwnKeyOpensATask(f *testing.F) {
	own := Sessions{Secret: []byte("secret"), Account: "acme", Key: "key_1"}.Tasks()
	other := Sessions{Secret: []byte("secret"), Account: "acme", Key: "key_2"}.Tasks()
	for _, id := range []string{own.ids.Bind("mine"), other.ids.Bind("theirs"), "theirs"} {
		f.Add([]byte(`{"id":1,"method":"tasks/get","params":{"taskId":"` + id + `"}}`))
		f.Add([]byte(`{"id":1,"method":"Tasks/result","params":{"taskId":"` + own.ids.Bind("mine") + `","TASKID":"` + id + `"}}`))
		f.Add([]byte(`{"id":1,"method":"subscriptions/listen","params":{"notifications":{"taskIds":["` + id + `"]}}}`))
	}
	f.Fuzz(func(t *testing.T, body []byte) {
		r, bad := Read(body, nil)
		if bad != nil {
			return
		}
		opened, bad := own.Open(&r, body, nil)
		if bad != nil {
			return
		}
		if opened == nil {
			opened = body
		}
		var read struct {
			Params struct {
				TaskID        string
				Notifications struct{ TaskIDs []string }
			}
		}
		if !json.Valid(opened) {
			t.Fatalf("the server gets %s", opened)
		}
		_ = json.Unmarshal(opened, &read) // params may have any form
		var named []string
		if strings.HasPrefix(strings.ToLower(r.Method), taskMethodPrefix) {
			named = append(named, read.Params.TaskID)
		}
		if isRequest := r.Method != "" && r.ID != nil; isRequest {
			named = append(named, read.Params.Notifications.TaskIDs...)
		}
		for _, id := range named {
			if id != "mine" && id != "" {
				t.Fatalf("the server is asked for the task %q: %s", id, opened)
			}
		}
	})
}

func FuzzBindingTasksKeepsAReplyValid(f *testing.F) {
	f.Add([]byte(`{"id":7,"result":{"task":{"taskId":"a"},"_meta":{"io.modelcontextprotocol/related-task":{"taskId":"b"}}}}`))
	f.Add([]byte(`{"id":7,"result":{"capabilities":{"tasks":{"list":{},"cancel":{}}}}}`))
	tasks := Sessions{Secret: []byte("secret"), Account: "acme", Key: "key_1"}.Tasks()
	f.Fuzz(func(t *testing.T, message []byte) {
		reply, err := (&Request{ID: []byte("7")}).ReplyIn(message)
		if err != nil || !json.Valid(message) {
			return
		}
		bound, err := tasks.Bind(WithoutTaskList(message), reply)
		if err == nil && !json.Valid(bound) {
			t.Fatalf("the client gets %s", bound)
		}
	})
}
