package gateway

import (
	"encoding/json"
	"net/http"
	"strconv"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/gateway/headroom"
	"github.com/bursar-dev/bursar/internal/origin"
)

// Codex shows a usage limit from these headers or, on a WebSocket, from this event:
// https://github.com/openai/codex/blob/0464ebe86f4d9a91ec928688c7525263a8947ccf/codex-rs/codex-api/src/rate_limits.rs
const (
	headerCodexUsed   = "X-Codex-Primary-Used-Percent"
	headerCodexWindow = "X-Codex-Primary-Window-Minutes"
	headerCodexReset  = "X-Codex-Primary-Reset-At"
	eventCodexLimits  = "codex.rate_limits"
)

const minutesADay = 24 * 60

// periodMinutes has nominal lengths, because Codex only names the limit by them.
var periodMinutes = map[string]int{
	"minute": 1, "hour": 60, "day": minutesADay, "week": 7 * minutesADay,
	"month": 30 * minutesADay, "quarter": 90 * minutesADay, "year": 365 * minutesADay,
}

// learnBudget has the balance read while the provider works, so that it is usually there for showBudget.
func (g *Gateway) learnBudget(c *call) {
	if isCodex(c.r.Header) {
		g.balances.refresh(keyOf(c.r), origin.Addresses(c.r))
	}
}

// showBudget gives a response to Codex the headers of the tightest budget, if that is known and has a percentage.
func (g *Gateway) showBudget(c *call) {
	if !isCodex(c.r.Header) {
		return
	}
	budget := headroom.Tightest(g.balances.of(keyOf(c.r)), c.said, c.to.model)
	if budget == nil {
		return
	}
	percent, ok := headroom.UsedPercent(budget)
	hasReset := budget.ResetsAt != nil && !time.Now().Before(*budget.ResetsAt)
	if !ok || hasReset {
		return
	}
	h := c.w.Header()
	h.Set(headerCodexUsed, strconv.Itoa(percent))
	if budget.ResetsAt != nil {
		period := client.ParseCadence(budget.Every)
		h.Set(headerCodexWindow, strconv.Itoa(periodMinutes[period.Every]*max(period.Count, 1)))
		h.Set(headerCodexReset, strconv.FormatInt(budget.ResetsAt.Unix(), 10))
	}
}

// budgetEvent returns the headers of showBudget as a message in a lane. Without them it names no limit.
func budgetEvent(h http.Header, lane string) []byte {
	type window struct {
		Used    json.Number `json:"used_percent"`
		Minutes json.Number `json:"window_minutes,omitempty"`
		ResetAt json.Number `json:"reset_at,omitempty"`
	}
	limits := map[string]window{}
	if used := h.Get(headerCodexUsed); used != "" {
		limits["primary"] = window{json.Number(used), json.Number(h.Get(headerCodexWindow)), json.Number(h.Get(headerCodexReset))}
	}
	event := map[string]any{"type": eventCodexLimits, "rate_limits": limits}
	if lane != "" {
		event["stream_id"] = lane
	}
	message, _ := json.Marshal(event) // the numbers are the gateway's own
	return message
}
