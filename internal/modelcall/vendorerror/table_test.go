package vendorerror

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
)

func saying(message string) string { return fmt.Sprintf(`{"error":{"message":%q}}`, message) }

func bodyOf(text string) func() []byte { return func() []byte { return []byte(text) } }

const (
	googlesKey      = `{"error":{"code":400,"message":"No.","details":[{},{"reason":"API_KEY_INVALID"}]}}`
	googlesDeadline = `{"error":{"code":504,"message":"Deadline expired.","status":"DEADLINE_EXCEEDED"}}`
	azuresFilter    = `{"error":{"code":"content_filter"}}`
	cerebrasMinute  = `{"message":"Tokens per minute limit exceeded - too many tokens processed."}`
)

var errorCases = []struct {
	vendor    Vendor
	status    int
	body      string
	cause     Cause
	billing   Billing
	failsOver bool
}{
	{AnyVendor, 400, googlesKey, KeyRejected, BillsNothing, true},
	{AnyVendor, 400, "[" + googlesKey + "\n]", KeyRejected, BillsNothing, true},
	{Gemini, 400, saying("API key not valid. Please pass a valid API key."), KeyRejected, BillsNothing, true},
	{AnyVendor, 400, `{"code":"x","error":"Incorrect API key provided: a***b."}`, KeyRejected, BillsNothing, true},
	{AnyVendor, 400, `{"error":"Incorrect%20API%20key%20provided"}`, KeyRejected, BillsNothing, true},
	{AnyVendor, 400, saying("Your credit balance is too low to access"), OutOfCredit, BillsNothing, true},
	{AnyVendor, 400, saying("You have reached your specified API usage limits."), OutOfCredit, BillsNothing, true},

	{AnyVendor, 400, `{"error":{"code":"invalid_encrypted_content"}}`, BadRequest, BillsNothing, false},
	{AzureOpenAI, 400, saying("The encrypted content could not be verified."), BadRequest, BillsNothing, false},
	{AnyVendor, 400, saying("messages.1.content.0: Invalid `signature` in `thinking` block"), BadRequest, BillsNothing, false},
	{Vertex, 400, saying("Corrupted thought signature."), BadRequest, BillsNothing, false},

	{AnyVendor, 400, saying("This organization has been disabled."), KeyRejected, BillsNothing, true},
	{AnyVendor, 400, `{"error":{"code":"blocked_api_access"}}`, OutOfCredit, BillsNothing, true},
	{AnyVendor, 498, "", ServerError, BillsNothing, true},
	{Gemini, 400, `{"error":{"code":"failed_precondition","message":"Billing is off."}}`, OutOfCredit, BillsNothing, true},
	{Gemini, 400, `{"error":{"status":"FAILED_PRECONDITION","message":"The File is not ready."}}`, UnmetPrecondition, BillsNothing, false},
	{Gemini, 400, `{"error":{"code":"image_safety"}}`, Blocked, BillsNothing, false},
	{AnyVendor, 400, `{"error":{"code":"moderation_blocked","type":"image_generation_user_error"}}`, Blocked, BillsNothing, false},
	{Gemini, 400, `{"error":{"code":"parameter_unknown"}}`, RequestFault, BillsNothing, false},
	{AnyVendor, 403, `{"error":{"code":403,"metadata":{"flagged_input":"x"}}}`, Blocked, BillsNothing, false},

	// A caller's words.
	{Gemini, 400, saying(`Unknown name "API_KEY_INVALID"`), BadRequest, BillsNothing, false},
	{AnyVendor, 400, saying("No such tool: Incorrect API key provided"), BadRequest, BillsNothing, false},
	{AnyVendor, 400, saying("API key expired: Extra inputs are not permitted"), BadRequest, BillsNothing, false},
	{AnyVendor, 400, saying("{'input': {'x': 'output limit was reached'}}"), BadRequest, BillsNothing, false},

	{Gemini, 504, googlesDeadline, Timeout, BillsNothing, true},
	{Vertex, 504, "[" + googlesDeadline + "]", Timeout, BillsNothing, true},
	{Vertex, 408, saying("Late."), Timeout, BillsNothing, true},
	{Vertex, 504, "upstream request timeout", Timeout, BillsUnknown, false},
	{Gemini, 524, "<html>", Timeout, BillsUnknown, false},
	{AnyVendor, 504, googlesDeadline, Timeout, BillsUnknown, false},
	{AnyVendor, 408, saying("Late."), RequestTimeout, BillsUnknown, false},
	{AzureOpenAI, 408, "", RequestTimeout, BillsPrompt, false},

	{AzureOpenAI, 400, azuresFilter, Blocked, BillsPrompt, false},
	{AnyVendor, 400, azuresFilter, Blocked, BillsNothing, false},
	{AnyVendor, 400, saying("max_tokens or model output limit was reached."), OutputRefused, BillsLimit, false},
	{AnyVendor, 400, `{"failed_generation":"max completion tokens reached"}`, OutputRefused, BillsLimit, false},
	{AnyVendor, 400, `{"error":{"failed_generation":"max_tokens"}}`, OutputRefused, BillsUnknown, false},

	{AnyVendor, 401, "", KeyRejected, BillsNothing, true},
	{AnyVendor, 402, "", OutOfCredit, BillsNothing, true},
	{AnyVendor, 403, "", Forbidden, BillsNothing, true},
	{AnyVendor, 404, "", NotFound, BillsNothing, false},
	{AnyVendor, 413, "Request Entity Too Large", RequestFault, BillsNothing, false},
	{AnyVendor, 429, "", RateLimited, BillsNothing, true},
	{AnyVendor, 529, "", ServerError, BillsNothing, true},
}

func TestAnErrorHasItsCauseAndItsBill(t *testing.T) {
	for _, c := range errorCases {
		for _, added := range []AddedLimit{{}, {Tokens: 32_000, Field: "max_tokens"}} {
			got := Read(Response{Vendor: c.vendor, Status: c.status, Body: bodyOf(c.body), Added: added})
			if got != (Reading{Cause: c.cause, Billing: c.billing}) || got.FailsOver() != c.failsOver {
				t.Errorf("%+v with %+v is read as %+v", c, added, got)
			}
		}
	}
}

// limitCases answer a request with max_tokens 32,000.
var limitCases = []struct {
	status int
	body   string
	want   Reading
}{
	{413, "(TPM): Limit 8000, Requested 32979", Reading{Cause: LimitTooLarge, Window: 8000, Excess: 24_979}},
	{429, "(TPM): Limit 32000, Used 5, Requested 32001", Reading{Cause: LimitTooLarge, Window: 32_000, Excess: 1}},
	{429, "(TPM): Limit 32001, Used 5, Requested ~32001", passesLater},
	{429, "(OTPM): Limit 1000, Requested 1557", Reading{Cause: LimitTooLarge, MaxOutput: 1000}},
	{429, "(OTPM): Limit 1000, Used 528, Requested 600", passesLater},
	{429, "(OTPM): Limit 32000, Requested 33000", passesLater},
	{429, "(ITPM): Limit 7000, Requested 9000", passesLater},
	{429, "(TPD): Limit 100000, Used 99000, Requested 32000", passesLater},
	{429, cerebrasMinute, Reading{Cause: LimitTooLarge, MaxOutput: 16_384}},
	{402, "but can only afford 900.", Reading{Cause: LimitOverCredit, Excess: 31_100}},
	{402, "but can only afford 99999999999999999999999", Reading{Cause: OutOfCredit}},
	{400, "The maximum tokens you requested exceeds the model limit of 4096.",
		Reading{Cause: LimitTooLarge, MaxOutput: 4096}},
	{400, "too large: 32000. This model's maximum context length is 4096", Reading{Cause: LimitTooLarge, Window: 4096}},
	{400, "This model's maximum context length is 4096, and your messages have 5000", Reading{Cause: RequestFault}},
	{400, "max_tokens: supports at most 4096 completion tokens", Reading{Cause: LimitTooLarge, MaxOutput: 4096}},
	{400, "`max_tokens` must be less than or equal to `8192`", Reading{Cause: LimitTooLarge, MaxOutput: 8192}},
	{400, "`n` must be less than or equal to `1`", Reading{}},
	{400, "Unsupported parameter: 'max_tokens'", Reading{Cause: WrongLimitName}},
	{400, "Unrecognized request argument: seed=32000", Reading{}},
	{422, "max_tokens is too large", Reading{Cause: LimitTooLarge}},
	{500, "max_tokens is too large", Reading{Cause: ServerError}},
}

func TestOnlyALimitThatCanNeverFitIsTooLarge(t *testing.T) {
	added := AddedLimit{Tokens: 32_000, Field: "max_tokens"}
	for _, c := range limitCases {
		if got := Read(Response{Status: c.status, Body: bodyOf(c.body), Added: added}); got != c.want {
			t.Errorf("%d %s is read as %+v, want %+v", c.status, c.body, got, c.want)
		}
	}
}

func TestCerebrassHeaderTellsASpentMinuteFromALargeRequest(t *testing.T) {
	for _, c := range []struct {
		allowance     string
		prompt, limit int64
		want          Reading
	}{
		{"30000", 1000, 32_000, Reading{Cause: LimitTooLarge, Window: 27_000}},
		{"30000", 1000, 26_000, passesLater},
		{"30000", 28_000, 32_000, Reading{Cause: LimitTooLarge, Window: 29_000}},
		{"30000", 40_000, 32_000, passesLater},
		{"1000000", 1000, 32_000, passesLater},
		{"", 0, 16_384, passesLater},
	} {
		got := Read(Response{
			Status: 429, Header: http.Header{cerebrasAllowance: {c.allowance}}, Body: bodyOf(cerebrasMinute),
			Added: AddedLimit{Tokens: c.limit, Prompt: c.prompt},
		})
		if got != c.want {
			t.Errorf("%+v is read as %+v", c, got)
		}
	}
}

func TestAFailoverDoesNotWaitForABodyThatDecidesNothing(t *testing.T) {
	for _, status := range []int{200, 401, 402, 404, 429, 500, 503} {
		Read(Response{Vendor: Gemini, Status: status, Body: func() []byte {
			t.Errorf("the body of a %d is read", status)
			return nil
		}})
	}
}

func TestACodeMeansTheSameBeforeAStreamAndWithinIt(t *testing.T) {
	for code, status := range map[string]int{
		"safety": 400, "invalid_prompt": 400, "parameter_unknown": 400, "failed_precondition": 400, "blocked_api_access": 400,
		"invalid_encrypted_content": 400, "invalid-argument": 400, "image_too_small": 400, "context_length_exceeded": 400, "no_image": 400,
		"authentication": 401, "billing_error": 402, "permission_denied": 403, "model_not_found": 404, "request_too_large": 413,
		"422": 422, "insufficient_quota": 429, "capacity_exceeded": 498, "api_error": 500, "overloaded_error": 529,
	} {
		want := Read(Response{Status: status, Body: bodyOf(`{"error":{"code":"` + code + `"}}`)})
		for _, form := range []string{
			`{"error":{"type":%q}}`,
			"data: {\"error\":null}\n\ndata: {\"type\":\"error\",\ndata: \"code\":%q}\n\ndata: [DONE]\n\n",
			`data: {"response":{"error":{"code":%q},"instructions":"` + strings.Repeat("The prompt is too long. ", 500) + `"}}`,
		} {
			if got := ReadLate(fmt.Appendf(nil, form, code)); got != want {
				t.Errorf("%s in %.50q is read as %+v, want %+v", code, form, got, want)
			}
		}
	}
}

func TestALateErrorIsReadFromItsEvent(t *testing.T) {
	for end, want := range map[string]Cause{
		googlesKey:                     KeyRejected,
		"data: " + googlesKey + "\n\n": KeyRejected,
		"data: {}\n\nevent: error\ndata: " + googlesKey + "\n\n": KeyRejected,
		"data: " + saying("data: "+googlesKey):                   Unnamed,
	} {
		if got := ReadLate([]byte(end)).Cause; got != want {
			t.Errorf("%q has cause %d, want %d", end, got, want)
		}
	}
}

func TestGooglesCompatibleEndpointsAreKnownByTheirHosts(t *testing.T) {
	for host, want := range map[string]Vendor{
		"generativelanguage.googleapis.com":     Gemini,
		"us-central1-aiplatform.googleapis.com": Vertex,
		"aiplatform.googleapis.com.example":     AnyVendor,
	} {
		if got := GoogleService(host, nil); got != want {
			t.Errorf("%s is vendor %d, want %d", host, got, want)
		}
	}
}

func TestEveryRowHasASource(t *testing.T) {
	for i, row := range table {
		if !strings.HasPrefix(row.source, "https://") {
			t.Errorf("row %d, for %v %v, has the source %q", i, row.statuses, row.words, row.source)
		}
	}
}

func FuzzRead(f *testing.F) {
	for _, c := range errorCases {
		f.Add(uint8(c.vendor), uint16(c.status), c.body, "", uint32(0))
	}
	for _, c := range limitCases {
		f.Add(uint8(AnyVendor), uint16(c.status), c.body, "30000", uint32(32_000))
	}
	f.Fuzz(func(t *testing.T, vendor uint8, status uint16, body, allowance string, limit uint32) {
		ReadLate([]byte(body))
		r := Response{Vendor: Vendor(vendor), Status: int(status), Body: bodyOf(body)}
		r.Header = http.Header{cerebrasAllowance: {allowance}}
		plain := Read(r)
		r.Added = AddedLimit{Tokens: int64(limit), Field: "max_tokens"}
		strict := Read(r)
		if plain.Cause >= WrongLimitName {
			t.Errorf("a request without an added limit is read as %+v", plain)
		}
		if plain.Billing != BillsNothing && strict != plain {
			t.Errorf("an added limit turns the billed %+v into %+v", plain, strict)
		}
		for _, bound := range []int64{strict.MaxOutput, strict.Window, strict.Excess} {
			if bound < 0 || bound > maxTokens {
				t.Errorf("%+v has a bound out of range", strict)
			}
		}
	})
}

func TestASpendCapIsALackOfCredit(t *testing.T) {
	for body, want := range map[string]bool{
		`{"type":"error","error":{"type":"rate_limit_error","message":"m","details":{"error_code":"enforced_spend_limit_reached"}}}`: true,
		`{"error":{"type":"insufficient_quota","code":"project_spend_limit_exceeded","message":"m"}}`:                                true,
		`{"type":"error","error":{"type":"rate_limit_error","message":"enforced_spend_limit_reached","details":{"error_code":7}}}`:   false,
		`{"error":{"code":429,"status":"RESOURCE_EXHAUSTED","details":[{"reason":"RATE_LIMIT_EXCEEDED"}]}}`:                          false,
	} {
		if LacksCredit([]byte(body)) != want {
			t.Errorf("%s: want %v", body, want)
		}
	}
}
