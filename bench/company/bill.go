package company

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/bursar-dev/bursar/client"
)

// cursorShare is the part of the people who also use Cursor: one in so many.
const cursorShare = 4

// CursorBill returns what Cursor bills for the history's working days, as its export has it.
func (c *Company) CursorBill() client.BillImport {
	file := bytes.NewBufferString("Date,User,Kind,Model,Cost\n")
	for i := 0; i < len(c.People); i += cursorShare {
		dice := rand.New(rand.NewPCG(uint64(i), 0))
		for day := c.Begin(); day.Before(c.Since); day = day.AddDate(0, 0, 1) {
			isWeekend := day.Weekday() == time.Saturday || day.Weekday() == time.Sunday
			if !isWeekend && !c.People[i].Idle {
				fmt.Fprintf(file, "%s,%s,On-Demand,composer-2.5,%.2f\n", day.Format(time.RFC3339), c.People[i].Email, 2*dice.Float64())
			}
		}
	}
	return client.BillImport{
		Vendor: "cursor", From: c.Begin().Format(time.DateOnly), To: c.Since.Format(time.DateOnly),
		File: base64.StdEncoding.EncodeToString(file.Bytes()),
	}
}
