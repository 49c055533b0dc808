package dev

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/bursar-dev/bursar/bench/company"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/cmdline"
	"github.com/bursar-dev/bursar/internal/durable"
)

const (
	devVendorFile    = "vendor.json"
	demoCustomerPath = "/customer" // among the demo's services
)

// devVendor is how far the demo's second account has got. A step is saved after it is done, and may be repeated.
type devVendor struct {
	Since    time.Time `json:"since"`
	Created  bool      `json:"created"` // from then on it is the user's to change
	Recorded bool      `json:"recorded"`

	path string
}

func (v *devVendor) save() error {
	data, _ := json.Marshal(v) // these fields can always be encoded
	return durable.WritePrivate(v.path, data)
}

// openVendor creates the vendor at the first start, without its calls.
func (c *Cmd) openVendor(ctx context.Context, root *client.Admin) (*devVendor, error) {
	v := &devVendor{Since: time.Now(), path: filepath.Join(c.DataDir, devVendorFile)}
	if kept, err := os.ReadFile(v.path); err == nil && json.Unmarshal(kept, v) == nil && v.Created {
		return v, nil
	}
	if err := errors.Join(v.save(), allowCustomerTrees(ctx, root)); err != nil {
		return nil, err
	}
	if err := company.CreateDemoVendor(ctx, root, v.Since); err != nil {
		return nil, err
	}
	if _, err := root.PutProvider(ctx, company.DemoVendor, demoProvider); err != nil {
		return nil, err
	}
	v.Created = true
	return v, v.save()
}

// allowCustomerTrees adds the entity types that the data directory of an earlier release lacks.
func allowCustomerTrees(ctx context.Context, root *client.Admin) error {
	types, err := client.Collect(root.EntityTypes(ctx))
	if err != nil {
		return err
	}
	var changed []client.EntityType
	parent := "account"
	for _, id := range []string{"customer", "department", "user"} {
		switch i := slices.IndexFunc(types, func(t client.EntityType) bool { return t.ID == id }); {
		case i < 0:
			changed = append(changed, client.EntityType{ID: id, Parents: []string{parent}})
		case len(types[i].Parents) > 0 && !slices.Contains(types[i].Parents, parent):
			types[i].Parents = append(types[i].Parents, parent)
			changed = append(changed, types[i])
		}
		parent = id
	}
	if len(changed) > 0 {
		_, err = root.PutEntityTypes(ctx, changed)
	}
	return err
}

// record sends the customers' calls, once.
func (v *devVendor) record(ctx context.Context, demo *demoTenant) error {
	if v.Recorded {
		return nil
	}
	if err := company.Record(ctx, demo.data, demo.token, company.DemoVendorEvents(v.Since)); err != nil {
		return err
	}
	v.Recorded = true
	return v.save()
}

// customerKey returns the secret of a new key that pays in credits.
func customerKey(ctx context.Context, root *client.Admin) (string, error) {
	key, err := root.CreateKey(ctx, company.DemoVendor, client.Key{Name: keyCustomer, Entity: company.DemoEnterprise})
	return key.Secret, err
}

// customerPage is a page of the vendor's product, as in docs/embedding.html.
const customerPage = `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width">
<title>Quill: credits and limits</title>
<style>
  :root { color-scheme: light dark; font-family: system-ui, sans-serif; }
  body { margin: 0; }
  header { display: flex; justify-content: space-between; padding: 0 22px; line-height: 52px; background: #0b7285; color: white; }
  bursar-governance { --bursar-primary: #0b7285; height: calc(100dvh - 84px); margin: 16px 22px; }
</style>
<script type="module" src="http://%s/console/embed.js"></script>
<header><b>Quill</b> Signed in as the admin of Globex</header>
<bursar-governance account="%s" entity="%s"></bursar-governance>
<script type="module">
  document.querySelector("bursar-governance").token = () => fetch(location.pathname, { method: "POST" }).then((r) => r.text());
</script>
</html>
`

// vendorProduct stands in for the vendor's own server. The page fetches a token whenever it needs one, so its link never expires.
func (c *Cmd) vendorProduct(root *client.Admin) http.Handler {
	host := c.addr(devServicesOffset)
	return http.NewCrossOriginProtection().Handler(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var body string
		var err error
		switch {
		case r.Host != host: // no other site may get a token by pointing its name here
			http.Redirect(w, r, "http://"+host+demoCustomerPath, http.StatusSeeOther)
			return
		case r.Method == http.MethodPost:
			body, err = customerToken(r.Context(), root)
		default:
			body = fmt.Sprintf(customerPage, c.addr(cmdline.AdminOffset), company.DemoVendor, company.DemoEnterprise)
			err = allowFraming(r.Context(), root, "http://"+host)
		}
		if err != nil {
			http.Error(w, err.Error(), http.StatusBadGateway)
			return
		}
		fmt.Fprint(w, body)
	}))
}

func customerToken(ctx context.Context, root *client.Admin) (string, error) {
	view, err := root.Embed(ctx, company.DemoVendor, client.Embed{
		Entity:       company.DemoEnterprise,
		Capabilities: []string{company.Credits},
		Permissions: []string{
			"entity:read", "assignment:read", "assignment:write", "usage:read", "alert:read", "request:read", "request:approve",
		},
	})
	return view.Token, err
}

// allowFraming adds the page's origin, which moves with --base-port, to those of the vendor.
func allowFraming(ctx context.Context, root *client.Admin, origin string) error {
	account, err := root.Account(ctx, company.DemoVendor)
	if err != nil {
		return err
	}
	origins := *cmp.Or(account.EmbedOrigins, new([]string))
	if !slices.Contains(origins, origin) {
		account.EmbedOrigins = new(append(origins, origin))
		_, err = root.PutAccount(ctx, account)
	}
	return err
}
