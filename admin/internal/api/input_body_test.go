package api

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
)

func TestLargeBodiesTakeTurnsAndHoldUpNobodyElse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		memory := newBodyMemory()
		send := func(account string, values, want int) *answerWriter {
			t.Helper()
			w := &answerWriter{ResponseWriter: httptest.NewRecorder(), leases: bodyLeases{memory: memory}}
			r := httptest.NewRequest("PUT", "/", strings.NewReader("[0"+strings.Repeat(",0", values-2)+"]"))
			got := http.StatusOK
			if _, err := ReadBody(w, r, account, maxBodyBytes); err != nil {
				got = ProblemOf(err).Status
			}
			if got != want {
				t.Errorf("%d values of %s: %d, want %d", values, account, got, want)
			}
			return w
		}
		largest := send("acme", maxBodyValues, http.StatusOK)
		send("acme", maxBodyValues, http.StatusTooManyRequests).leases.release()
		send("acme", 100, http.StatusOK).leases.release()
		send("other", 50_000, http.StatusOK).leases.release()
		largest.leases.release()
		if used := memory.received.Used() + memory.decoded.Used(); used != 0 {
			t.Errorf("%d bytes are not given back", used)
		}
	})
}
