package trust

import (
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/replay"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// The hazard: a public issuer signs tokens for anybody who has an account there, with any audience. Most claims,
// such as a branch or a repository's own name, are the bearer's choice. So a trust in such an issuer must fix the
// owner: one of its patterns must match only what a single organization or person can get.
//
// Applying an entry depends on these tables, so a change of them needs a new cluster version.

// publicIssuer says how the tokens of a public issuer name their owner.
type publicIssuer struct {
	owners  map[string]*regexp.Regexp // by claim: the patterns that fix the owner
	example string                    // of claims that do, as JSON
}

// The forms of patterns that fix an owner. A name must be whole before the first star: acme* also matches acme-other.
var (
	exact        = regexp.MustCompile(`^[^*]+$`)
	pathOfOwner  = regexp.MustCompile(`^[^*/]+(/|$)`)
	organization = regexp.MustCompile(`^organization:[^*:]+(:|$)`)
	// A repository since July 2026 has the subject repo:acme@123/app@456:…. An organization can also choose other leading claims.
	gitHubSubject = regexp.MustCompile(`^((repo|repository):[^*/@:]+[/@]|(repository_owner|repository_owner_id|repository_id):[^*:]+(:|$))`)
	// A person who signs in has a number.
	gitLabSubject = regexp.MustCompile(`^(project_path:[^*/:]+/|project_id:\d+(:|$)|\d+$)`)
	// One address, or all of one domain; see sharedDomain.
	addressOfOwner = regexp.MustCompile(`^([^*]+|.*@[^*@]+)$`)
)

// sharedDomain matches patterns for many addresses of a domain in which Google gives addresses to anybody.
var sharedDomain = regexp.MustCompile(`(?i)\*.*@(gmail\.com|googlemail\.com|([^.]+|gcp-sa-[^.]+\.iam)\.gserviceaccount\.com)$`)

var google = publicIssuer{
	example: `{"email":"ci@my-project.iam.gserviceaccount.com"}`,
	owners: map[string]*regexp.Regexp{
		"sub": exact, "hd": exact, "email": addressOfOwner, "google.compute_engine.project_id": exact, "google.compute_engine.project_number": exact,
	},
}

// ownerClaims has the public issuers. GitHub's job_workflow_ref and actor are missing on purpose: anybody's workflow can
// call a public workflow, and can be triggered by another person. The claims are from:
//
//	https://docs.github.com/en/actions/reference/security/oidc
//	https://buildkite.com/docs/agent/cli/reference/oidc
//	https://developers.google.com/identity/openid-connect/openid-connect
//	https://cloud.google.com/compute/docs/instances/verifying-instance-identity
var ownerClaims = map[string]publicIssuer{
	"https://token.actions.githubusercontent.com": {
		example: `{"repository_owner_id":"123456"}`,
		owners: map[string]*regexp.Regexp{
			"repository_owner_id": exact, "repository_owner": exact, "repository_id": exact, "enterprise_id": exact, "enterprise": exact,
			"repository": pathOfOwner, "workflow_ref": pathOfOwner, "sub": gitHubSubject,
		},
	},
	"https://gitlab.com": {
		example: `{"namespace_id":"123456"}`,
		owners: map[string]*regexp.Regexp{
			"namespace_id": exact, "project_id": exact, "job_namespace_id": exact, "job_project_id": exact,
			"namespace_path": pathOfOwner, "project_path": pathOfOwner, "job_namespace_path": pathOfOwner, "job_project_path": pathOfOwner,
			"groups_direct": pathOfOwner, "email": addressOfOwner, "sub": gitLabSubject,
		},
	},
	"https://accounts.google.com": google,
	"accounts.google.com":         google,
	"https://agent.buildkite.com": {
		example: `{"organization_slug":"acme"}`,
		owners:  map[string]*regexp.Regexp{"organization_id": exact, "organization_slug": exact, "pipeline_id": exact, "cluster_id": exact, "sub": organization},
	},
	"https://app.terraform.io": {
		example: `{"terraform_organization_name":"acme"}`,
		owners: map[string]*regexp.Regexp{
			"terraform_organization_id": exact, "terraform_organization_name": exact, "terraform_project_id": exact, "terraform_workspace_id": exact,
			"terraform_full_workspace": organization, "sub": organization,
		},
	},
}

// HasPublicIssuer reports whether anybody can get a token from the trust's issuer.
func (x *Trust) HasPublicIssuer() bool {
	_, public := ownerClaims[x.Issuer]
	return public
}

// Unsafe says why strangers can get tokens that a trust accepts, and how to change that. It returns "" if they cannot.
func (x *Trust) Unsafe() string {
	issuer, public := ownerClaims[x.Issuer]
	fixesOwner := func(c Pair) bool {
		form := issuer.owners[c.Name]
		return form != nil && form.MatchString(c.Value) && !sharedDomain.MatchString(c.Value)
	}
	namesItsBearer := x.MemberClaim == "email" && issuer.owners["email"] != nil // a stranger's token names no member
	if !public || namesItsBearer || slices.ContainsFunc(x.Claims, fixesOwner) {
		return ""
	}
	return fmt.Sprintf("Anybody can get a token from %[2]s, so the trust needs a claim that says whose tokens to accept, such as %[1]s. Put the full name or ID of your organization or user, before any wildcard (*), in one of these claims: %[3]s.",
		issuer.example, x.Issuer, strings.Join(sorting.Keys(issuer.owners), ", "))
}

// CheckOwner refuses an unsafe trust.
func (x *Trust) CheckOwner(f *schema.Faults) {
	if why := x.Unsafe(); why != "" {
		f.Add("claims", "%s", why)
	}
}

// LacksClaim reports whether a trust lets every token of its issuer and audience spend with a key, although nobody has
// said so. The claims iss and aud say nothing about a token's bearer.
func (x *Trust) LacksClaim() bool {
	isOfBearer := func(c Pair) bool { return c.Name != "iss" && c.Name != "aud" }
	return x.Key != "" && !slices.ContainsFunc(x.Claims, isOfBearer)
}

// CheckClaim refuses a trust that lacks a claim. It leaves an unsafe trust to CheckOwner, which asks for more.
func (x *Trust) CheckClaim(f *schema.Faults) {
	if x.LacksClaim() && x.Unsafe() == "" {
		f.Add("claims", "A trust with a key needs a claim that says whose tokens to accept, such as org=acme. If every token of this issuer and audience may spend with the key, add the claim sub=*.")
	}
}

func (x *Trust) sameAs(other *Trust) bool { return reflect.DeepEqual(x.document(), other.document()) }

// AcceptsTokens reports whether a stored trust is in force. An unsafe one is not, until it is given an owner.
func (x *Trust) AcceptsTokens() bool { return x.Unsafe() == "" }

// Upgraded implements fsm.UpgradeListener. It raises an alert for each unsafe trust when that is found, and when it stops.
func (s *State) Upgraded(t *fsm.Txn, v fsm.ModuleView, from schema.Version) {
	areFound := from.Old(replay.TrustsNeedNoOwner) && !v.Old(replay.TrustsNeedNoOwner)
	areStopped := from.Old(replay.UnsafeTrustsWork) && !v.Old(replay.UnsafeTrustsWork)
	if !areFound && !areStopped {
		return
	}
	for _, account := range sorting.Keys(s.byAccount) {
		for _, x := range s.byAccount[account] {
			if x.Unsafe() == "" {
				continue
			}
			t.Alert(schema.Alert{
				Event: schema.EventTrustUnsafe, Account: account, Target: x.ID,
			}, unsafeDetails{x.Issuer, Map(x.Claims)})
			if areStopped {
				t.TrustEnded(account, x.ID, x.Key)
				t.TouchTokens()
			}
		}
	}
}

// unsafeDetails are the details of the alert trust.unsafe.
type unsafeDetails struct {
	Issuer string            `json:"issuer"`
	Claims map[string]string `json:"claims"`
}
