package statement

import (
	_ "embed"
	"html/template"
	"io"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/internal/modelcall/bidi"
)

//go:embed page.html
var pageHTML string

var pageTemplate = template.Must(template.New("page").Parse(pageHTML))

//go:embed invoice.html
var invoiceHTML string

var invoiceTemplate = template.Must(template.New("invoice").Parse(invoiceHTML))

// HTML writes a statement as one HTML document, made to be printed on A4 or Letter.
func HTML(w io.Writer, s *client.Statement, in *time.Location) error {
	w = plainDirection{w}
	if forCustomers(s) {
		return invoiceTemplate.Execute(w, newInvoice(s, in))
	}
	return pageTemplate.Execute(w, newPage(s, in))
}

// plainDirection drops direction overrides. A template writes each of its values whole.
type plainDirection struct{ to io.Writer }

func (w plainDirection) Write(b []byte) (int, error) {
	_, err := io.WriteString(w.to, bidi.Strip(string(b)))
	return len(b), err
}
