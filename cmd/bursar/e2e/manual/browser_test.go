package manual

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/cookiejar"
	"regexp"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
)

var (
	setupSecret = regexp.MustCompile(`/setup/(bs_\S+)`)
	loginCode   = regexp.MustCompile(`code=([A-Z-]+)\s`)
)

// setUpAndLogIn does what the quick start asks for in the browser: it opens the setup link, skips the later steps, and
// approves the login that s begins.
func (r *reader) setUpAndLogIn(s step) error {
	jar, err := cookiejar.New(nil)
	if err != nil {
		return err
	}
	browser := &http.Client{Jar: jar}
	defer browser.CloseIdleConnections()
	post := func(path string, body any) error {
		text, err := json.Marshal(body)
		if err != nil {
			return err
		}
		request, err := http.NewRequestWithContext(r.t.Context(), http.MethodPost, "http://"+e2e.Loopback(r.port+e2e.DevAdminOffset)+path, bytes.NewReader(text))
		if err != nil {
			return err
		}
		request.Header = http.Header{"Content-Type": {"application/json"}, "Sec-Fetch-Site": {"same-origin"}}
		response, err := browser.Do(request)
		if err != nil {
			return err
		}
		defer response.Body.Close()
		if text, _ = io.ReadAll(response.Body); response.StatusCode >= http.StatusMultipleChoices {
			return fmt.Errorf("POST %s: %s: %s", path, response.Status, text)
		}
		return nil
	}

	secret := setupSecret.FindStringSubmatch(r.node.Stdout.String())[1] // serve has seen it
	setup := client.Setup{Token: secret, Account: "acme", AccountName: "Acme", Email: "olga@acme.test", Password: "correct horse battery staple", Pseudonyms: new(true)}
	if err := e2e.Retry(r.t.Context(), e2e.CommandWithin, func() error { return post("/v1/setup", setup) }); err != nil {
		return err
	}
	login := r.shell(s.Command)
	err = e2e.Retry(r.t.Context(), e2e.CommandWithin, func() error {
		code := loginCode.FindStringSubmatch(login.Stdout.String() + login.Logged())
		if code == nil {
			return errors.New("it shows no code" + login.Tail())
		}
		return post("/v1/me/login-requests/"+code[1]+"/approve", struct{}{})
	})
	if err != nil {
		return err
	}
	if code := login.Wait(e2e.CommandWithin); code != e2e.ExitDone || !shows(login.Logged()+login.Stdout.String(), s.Output) {
		return fmt.Errorf("exited with %d and printed\n%s%s\nbut the page shows\n%s", code, login.Logged(), login.Stdout, s.Output)
	}
	return nil
}
