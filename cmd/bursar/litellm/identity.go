package litellm

import (
	"strings"

	"github.com/bursar-dev/bursar/client"
)

// Without a secret, LiteLLM signs in as the machine that it runs on. An account's own provider never may, so such a
// deployment becomes a provider of the cluster, which every account can call.

const workloadIdentity = "workload_identity"

// IsShared reports whether a planned provider signs in as the gateway's machine, and so must be the cluster's.
func IsShared(x client.Provider) bool {
	return strings.Contains(x.Credential, `"type":"`+workloadIdentity+`"`)
}

// awsRole returns the role that a deployment's or a guardrail's keys assume, or nothing.
func (p *planner) awsRole(param func(name string) *setting) (arn, externalID string) {
	arn = p.textOr(param("aws_role_name"), "AWS_ROLE_NAME")
	if arn == "" {
		return "", ""
	}
	return arn, p.textOr(param("aws_external_id"), "AWS_EXTERNAL_ID")
}

// signInAtAWS gives a provider without an API key the deployment's keys, or else the machine's identity.
func (p *planner) signInAtAWS(x *client.Provider, d *deployment) {
	if x.Credential == "" {
		x.Credential = p.awsKeys(d.param)
	}
	if x.Credential != "" || p.textOr(d.param("aws_profile_name"), "AWS_PROFILE_NAME AWS_PROFILE") != "" {
		return
	}
	role, externalID := p.awsRole(d.param)
	if role == p.variable("AWS_ROLE_ARN") { // the pod has that role already
		role = ""
		externalID = ""
	}
	x.Credential = structured(map[string]string{"type": workloadIdentity, "role_arn": role, "external_id": externalID})
}

// useAzureIdentity gives a provider without a secret the machine's identity, if LiteLLM uses that.
func (p *planner) useAzureIdentity(x *client.Provider, d *deployment) {
	if x.Credential != "" {
		return
	}
	refreshes := p.flag(p.setting("enable_azure_ad_token_refresh"), false)
	token := d.param("azure_ad_token")
	if isFederated := strings.HasPrefix(token.written(), "oidc/azure/"); refreshes || isFederated {
		dismiss(token)
		x.Credential = structured(map[string]string{"type": workloadIdentity, "scope": p.textOr(d.param("azure_scope"), "AZURE_SCOPE")})
	}
}

// share makes a provider that signs in as the machine one of the cluster's. It reports whether the import may.
func (p *planner) share(x *client.Provider, d *deployment) bool {
	if p.NoSharedProviders {
		p.leaveOut(Refused, d.item, "This deployment is left out, because it uses the machine's own cloud credentials. To import it, give it its own credential. "+
			"Or add --shared-providers, which lets every account in the cluster call it with the machine's credentials.")
		return false
	}
	x.ID = p.Account + "-" + x.ID
	p.note(Changed, d.where, "This deployment will use the gateway's own cloud credentials, so every account in the cluster can call it. An account's own providers are tried first. "+
		"If the gateway runs on a VM, change the imported provider's credential type from workload_identity to instance_identity.")
	return true
}
