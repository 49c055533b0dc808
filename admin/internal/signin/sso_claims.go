package signin

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/fsm/people"
)

// claims are what an identity provider says of somebody.
type claims struct {
	Subject  string   `json:"-"`
	Email    string   `json:"email"`
	Verified flexBool `json:"email_verified"`
	Entra    flexBool `json:"xms_edov"` // Microsoft's name for the same
	Name     string   `json:"name"`

	all map[string]json.RawMessage
}

// email returns the email in lower case, or "" if the provider does not say that it is the person's.
func (c *claims) email() string {
	if !c.Verified && !c.Entra {
		return ""
	}
	return strings.ToLower(c.Email)
}

// groups returns the person's groups. No claim means no groups: Keycloak and Entra leave an empty list out.
func (c *claims) groups(claim string) (groups []string) {
	if json.Unmarshal(c.all[claim], &groups) == nil {
		return groups[:min(len(groups), maxGroups)]
	}
	var one string // some providers send no list for one group
	if json.Unmarshal(c.all[claim], &one) != nil || one == "" {
		return nil
	}
	return []string{one}
}

// overage reports whether the provider has left the groups out because there are too many, as Entra does
// above 200.
func (c *claims) overage(claim string) bool {
	if len(c.groups(claim)) > 0 {
		return false
	}
	var elsewhere map[string]json.RawMessage
	return json.Unmarshal(c.all["_claim_names"], &elsewhere) == nil && elsewhere[claim] != nil ||
		claim == defaultGroupsClaim && string(c.all["hasgroups"]) == "true"
}

const overageAdvice = "You are in too many groups for your identity provider to list them, so none of them gives you a role. " +
	`Ask its admin to limit the groups claim to "Groups assigned to the application", or to assign groups by SCIM.`

const googleIssuer = "https://accounts.google.com"

// checkHostedDomain refuses a personal Google account. Anyone can make one with a work address, and Google
// calls that address verified for good. Only the claim hd says that an organization manages the account.
func (c *claims) checkHostedDomain(p *people.Provider) error {
	if p.Issuer != googleIssuer {
		return nil
	}
	var hd string
	_ = json.Unmarshal(c.all["hd"], &hd) // absent of a personal account
	hd = strings.ToLower(hd)
	if hd != "" && slices.Contains(p.Domains, hd) || strings.HasSuffix(c.email(), "@"+cmp.Or(hd, "gmail.com")) {
		return nil
	}
	return api.Forbidden("This Google account is not managed by your organization. Sign in with your Google Workspace account.")
}

// flexBool is true for true, "true", 1 and "1": providers differ.
type flexBool bool

// UnmarshalJSON implements json.Unmarshaler.
func (f *flexBool) UnmarshalJSON(b []byte) error {
	switch strings.Trim(string(b), `"`) {
	case "true", "1":
		*f = true
	default:
		*f = false
	}
	return nil
}
