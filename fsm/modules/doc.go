// Package modules lists the modules of the replicated state. A program that opens a state of
// the product gives them to fsm.Open; a new module is a line here.
package modules

import (
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/backup"
	"github.com/bursar-dev/bursar/fsm/costreport"
	"github.com/bursar-dev/bursar/fsm/embed"
	"github.com/bursar-dev/bursar/fsm/gateway"
	"github.com/bursar-dev/bursar/fsm/notice"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/request"
	"github.com/bursar-dev/bursar/fsm/trust"
	"github.com/bursar-dev/bursar/fsm/vault"
)

// All returns every module, empty, by the number that its rows and commands bear. A number is never used again.
func All() map[uint8]fsm.Module {
	return map[uint8]fsm.Module{
		access.ID:  access.New(),
		vault.ID:   vault.New(),
		gateway.ID: gateway.New(),
		people.ID:  people.New(),
		backup.ID:  backup.New(),
		notice.ID:  notice.New(),
		request.ID: request.New(),
		embed.ID:   embed.New(),
		trust.ID:   trust.New(),

		costreport.ID: costreport.New(),
	}
}
