package routetest

import (
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
	"github.com/bursar-dev/bursar/client"
)

func TestAnInvoiceWithoutItsRateIsNotFinalized(t *testing.T) {
	t.Parallel()
	p := chargedBack(t)
	p.Must("PUT", invoicePath, `{"currency":"JPY"}`)
	if a := p.Call(p.Root, "POST", statementsPath, ""); a.Status != 409 || !strings.Contains(string(a.Body), "has no exchange rate") {
		t.Errorf("without a rate: %d %s", a.Status, a.Body)
	}
	p.Must("PUT", invoicePath, `{"currency":"JPY","exchange_rate":"150"}`)
	var s client.Statement
	admintest.Decode(t, p.Must("POST", statementsPath, ""), &s)
	if due := s.Invoice.Payable.Due; due != 2402e9 {
		t.Errorf("%d is due, want 2,402 JPY", due)
	}
}

func TestEarlierUsageIsSkippedOnlyByChoice(t *testing.T) {
	t.Parallel()
	p := chargedBack(t)
	if a := p.Call(p.Root, "POST", statementsPath, `{"month":"2026-03"}`); a.Status != 409 || !strings.Contains(string(a.Body), "Finalize January 2026 first") {
		t.Errorf("ahead of January: %d %s", a.Status, a.Body)
	}
	var s client.Statement
	admintest.Decode(t, p.Must("POST", statementsPath, `{"month":"2026-03","opening_balance":true}`), &s)
	if s.Totals[0].Opening != 16_014_000_000 || s.Invoice.Total != 0 {
		t.Errorf("after a trial: %+v", s.Totals)
	}
	if a := p.Call(p.Root, "POST", statementsPath, `{"month":"2026-05","opening_balance":true}`); a.Status != 409 {
		t.Errorf("a later statement has skipped a month: %d %s", a.Status, a.Body)
	}
}

func TestANameThatThePDFLacksIsInTheHTML(t *testing.T) {
	t.Parallel()
	p := chargedBack(t)
	p.Must("PUT", invoicePath, `{"buyer":{"name":"株式会社"}}`)
	p.Must("POST", statementsPath, "")
	if a := p.Call(p.Root, "GET", statementsPath+"/2026-01?format=pdf", ""); a.Status != 409 || a.JSON["reason"] != "pdf_unprintable" {
		t.Errorf("the PDF: %d %.200s", a.Status, a.Body)
	}
	if a := p.Must("GET", statementsPath+"/2026-01?format=html", ""); !strings.Contains(string(a.Body), "株式会社") {
		t.Error("the HTML lacks the buyer")
	}
}
