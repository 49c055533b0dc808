package trust

import (
	"strings"
	"testing"
)

func TestATrustInAPublicIssuerMustFixTheOwner(t *testing.T) {
	for issuer, c := range map[string]struct{ safe, unsafe string }{
		"https://token.actions.githubusercontent.com": {
			safe: "repository_owner_id=123456 repository_owner=acme repository_id=7 repository=acme/* repository=acme/app sub=repo:acme/* sub=repo:acme@123/* " +
				"sub=repo:acme@* sub=repo:acme/app:ref:refs/heads/main sub=repository_owner_id:123:* workflow_ref=acme/app/*",
			unsafe: "sub=* sub=repo:* sub=repo:acme* sub=repo:acme*/* sub=*:ref:refs/heads/main sub=*repo:acme/* sub=repo:*@123/* sub=repo:*/app:* " +
				"sub=repository_owner_id:12* sub=environment:prod ref=refs/heads/main environment=prod repository=*/app repository=acme* " +
				"repository_owner=acme* repository_owner_id=12* job_workflow_ref=acme/shared/* actor=kim repository_visibility=private aud=bursar",
		},
		"https://gitlab.com": {
			safe:   "namespace_id=12 namespace_path=acme namespace_path=acme/* project_path=acme/* sub=project_path:acme/* sub=123",
			unsafe: "namespace_path=acme* project_path=*/app sub=project_path:acme* sub=12* ref=main ref_protected=true user_email=kim@acme.example",
		},
		"https://accounts.google.com": {
			safe: "hd=acme.example email=kim@gmail.com email=*@acme.example email=*@my-project.iam.gserviceaccount.com sub=1234",
			unsafe: "email_verified=true email=*acme.example email=kim@acme* email=*@*.iam.gserviceaccount.com email=*@gmail.com " +
				"email=1*@developer.gserviceaccount.com email=*@gcp-sa-pubsub.iam.gserviceaccount.com hd=*",
		},
		"https://agent.buildkite.com": {safe: "organization_slug=acme sub=organization:acme:*", unsafe: "sub=organization:acme* pipeline_slug=app build_branch=main"},
		"https://app.terraform.io":    {safe: "terraform_organization_name=acme sub=organization:acme:*", unsafe: "sub=organization:*:project:web:* terraform_workspace_name=prod"},
		"https://sso.acme.example":    {safe: "sub=* ref=refs/heads/main"},
	} {
		for claims, wantUnsafe := range map[string]bool{c.safe: false, c.unsafe: true} {
			for claim := range strings.FieldsSeq(claims) {
				name, pattern, _ := strings.Cut(claim, "=")
				x := Trust{Issuer: issuer, Key: "key_1", Claims: []Pair{{"branch", "main"}, {name, pattern}}}
				if why := x.Unsafe(); (why != "") != wantUnsafe {
					t.Errorf("%s with %s: unsafe is %q, want one: %t", issuer, claim, why, wantUnsafe)
				}
			}
		}
	}
}

func TestAMembersClaimFixesTheOwnerOnlyIfItIsTheBearersAddress(t *testing.T) {
	for _, c := range []struct {
		issuer, claim string
		unsafe        bool
	}{
		{"https://accounts.google.com", "email", false},
		{"https://accounts.google.com", "name", true},
		{"https://gitlab.com", "user_email", true}, // a member can trigger a stranger's pipeline
		{"https://token.actions.githubusercontent.com", "environment", true},
	} {
		if x := (Trust{Issuer: c.issuer, MemberClaim: c.claim}); (x.Unsafe() != "") != c.unsafe {
			t.Errorf("%s with the member in %s: unsafe is %q", c.issuer, c.claim, x.Unsafe())
		}
	}
}
