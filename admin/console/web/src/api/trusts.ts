// Safe trusts for common issuers. Each asks for the one value that says whose tokens pass.

export interface TrustPreset {
  label: string;
  issuer: string;
  issuerHelp?: string;
  /** The value that fixes the owner. Its form has no room for a star. */
  owner: { label: string; help: string; example: string; form: RegExp; fix: string };
  claim: (owner: string) => string;
  /** An example of a claim that narrows the trust further. */
  further: string;
  subject: string;
}

const number = { example: "123456", form: /^\d+$/, fix: "Enter the numeric ID, not the name." };

export const trustPresets: Record<string, TrustPreset> = {
  github: {
    label: "GitHub Actions",
    issuer: "https://token.actions.githubusercontent.com",
    owner: { ...number, label: "Organization ID", help: "Only this organization’s workflows are allowed. To find it, run: gh api orgs/YOUR_ORG --jq .id" },
    claim: (id) => `repository_owner_id=${id}`,
    further: "ref=refs/heads/main",
    subject: "job=run_id",
  },
  gitlab: {
    label: "GitLab CI",
    issuer: "https://gitlab.com",
    issuerHelp: "For a self-managed GitLab, its URL.",
    owner: { ...number, label: "Group ID", help: "Only projects directly in this group are allowed. To find the ID, print CI_PROJECT_NAMESPACE_ID in a job." },
    claim: (id) => `namespace_id=${id}`,
    further: "ref_protected=true",
    subject: "job=pipeline_id",
  },
  kubernetes: {
    label: "Kubernetes",
    issuer: "https://kubernetes.default.svc.cluster.local",
    issuerHelp: "To find yours, run: kubectl get --raw /.well-known/openid-configuration",
    owner: { label: "Namespace", help: "Only service accounts in this namespace are allowed.", example: "search", form: /^[a-z0-9-]+$/, fix: "Enter one full namespace, without *." },
    claim: (namespace) => `sub=system:serviceaccount:${namespace}:*`,
    further: "kubernetes.io.serviceaccount.name=agent",
    subject: "service=kubernetes.io.serviceaccount.name",
  },
};
