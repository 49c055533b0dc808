// Issuers whose tokens the gateway accepts in place of API keys.
import { Alert, Badge, Button, Group, JsonInput, SegmentedControl, Select, TagsInput } from "@mantine/core";
import { useState } from "react";
import { get, type Schemas } from "../../api/client";
import { useNamedEdit } from "../../api/edit";
import { longPicker } from "../../api/lists";
import { useMe } from "../../api/me";
import { useNames } from "../../api/names";
import { useAccount, useAsk, useChange } from "../../api/queries";
import { trustPresets } from "../../api/trusts";
import { Card } from "../../parts/Card";
import { Confirm } from "../../parts/Confirm";
import { EditOrDelete, Field, SmallButton } from "../../parts/controls";
import { EntityField } from "../../parts/EntityField";
import { FormDialog } from "../../parts/Form";
import { More } from "../../parts/More";
import { Name } from "../../parts/Name";
import { NameField } from "../../parts/NameField";
import { flags, quote, replacing, Same } from "../../parts/Same";
import { Failure, Loading, Note } from "../../parts/Say";
import { Taken } from "../../parts/Taken";
import { usePerChoice } from "../../parts/usePerChoice";

type Trust = Schemas["Trust"];

const texts = (pairs: Record<string, string> = {}) => Object.entries(pairs).map(([name, value]) => `${name}=${value}`);
const pairs = (all: string[]) => Object.fromEntries(all.map((text) => [text.slice(0, text.indexOf("=")).trim(), text.slice(text.indexOf("=") + 1).trim()]));
const isPair = (text: string) => /^[^=]+=.+/.test(text);

export function Trusts() {
  const { id: account } = useAccount();
  const writes = useMe().can("token:write");
  const { data, error } = useAsk(["trusts"], (a) => get("/v1/accounts/{account}/trusts", { account: a }));
  const [editing, setEditing] = useState<Trust | "new">();
  const [deleting, setDeleting] = useState<Trust>();
  return (
    <Card title="Trusted tokens" tools={writes && <SmallButton onClick={() => setEditing("new")}>New trust</SmallButton>}>
      <Loading of={data} error={error} rows={2} />
      {data?.items.length === 0 && <Note>There are no trusts yet. A trust lets the gateway accept JWTs from an issuer that you choose. A CI job, a pod or your own app can then make calls without storing an API key.</Note>}
      {!!data?.items.length && (
        <div className="table-scroll" tabIndex={0}><table aria-label="Trusts">
          <thead><tr><th scope="col">Name</th><th scope="col" className="text">Issuer</th><th scope="col" className="text">Tokens</th><th scope="col" className="text">Act as</th><th scope="col"><span className="unseen">Actions</span></th></tr></thead>
          <tbody>{data.items.map((t) => (
            <tr key={t.id}>
              <th scope="row">{t.id} {t.unsafe && <Badge size="xs" variant="light" color="red" title={t.unsafe}>strangers can spend</Badge>} {!t.signing_keys?.length && <Badge size="xs" variant="light" color="orange">issuer not reached</Badge>}</th>
              <td className="text dim">{t.issuer}</td>
              <td className="text">{[`aud=${t.audience}`, ...texts(t.claims)].join(", ")}</td>
              <td className="text">{t.key ? <Name id={t.key} /> : `The member in ${t.member_claim}`}</td>
              <td>{writes && <EditOrDelete name={t.id} edit={() => setEditing(t)} remove={() => setDeleting(t)} />}</td>
            </tr>
          ))}</tbody>
        </table></div>
      )}
      {editing && <TrustForm of={editing === "new" ? undefined : editing} taken={data?.items.map((t) => t.id) ?? []} close={() => setEditing(undefined)} />}
      {deleting && (
        <Confirm title={`Delete the trust “${deleting.id}”?`} action="Delete" close={() => setDeleting(undefined)} same={{ cli: `trust delete ${quote(account)} ${quote(deleting.id!)}`, call: { method: "DELETE", path: `/v1/accounts/${account}/trusts/${deleting.id}` } }}>
          This trust’s tokens are refused immediately, unless another trust matches them. Responses that are already streaming with those tokens continue. Any child keys that the tokens created are revoked.
        </Confirm>
      )}
    </Card>
  );
}

/** The key set in a text: undefined if there is no text, and null if it is no key set. */
function keySet(text: string): Trust["jwks"] | null {
  if (!text.trim()) return undefined;
  try {
    const { keys } = JSON.parse(text) as Schemas["KeySet"];
    return Array.isArray(keys) ? { keys } : null;
  } catch {
    return null;
  }
}

function TrustForm({ of: t, taken, close }: { of?: Trust; taken: (string | undefined)[]; close: () => void }) {
  const { id: account } = useAccount();
  const [id, setID] = useState(t?.id ?? "");
  const [source, setSource] = useState("other");
  const usual = trustPresets[source];
  const [issuer, setIssuer] = usePerChoice(source, t?.issuer ?? usual?.issuer ?? "");
  const [audience, setAudience] = usePerChoice(source, t?.audience ?? (usual ? `bursar:${account}` : ""));
  const [claims, setClaims] = useState(texts(t?.claims));
  const [asMember, setAsMember] = useState(!!t?.member_claim);
  const [key, setKey] = useState(t?.key ?? null);
  const [memberClaim, setMemberClaim] = useState(t?.member_claim ?? "email");
  const [entity, setEntity] = useState(t?.entity ?? "");
  const [subjects, setSubjects] = usePerChoice(source, usual ? [usual.subject] : texts(t?.subjects));
  const [pasted, setPasted] = useState(t?.jwks ? JSON.stringify(t.jwks) : "");
  const [owner, setOwner] = usePerChoice(source, "");
  const preset = trustPresets[source], ownerWrong = !!preset && !preset.owner.form.test(owner.trim());
  const allClaims = preset && !ownerWrong ? [...claims, preset.claim(owner.trim())] : claims; // last, so that no other claim replaces it
  function choose(next: string) {
    const chosen = trustPresets[next];
    if (!id || id === source) setID(chosen ? next : "");
    setSource(next);
  }
  const keys = useAsk(["keys to trust"], (a) => get("/v1/accounts/{account}/keys", { account: a }, { limit: 1000 }), { refetchInterval: false });
  const usable = keys.data?.items.filter((k) => !k.parent && !k.sign_in && k.status === "active") ?? [];
  const { name } = useNames([key, ...usable.map((k) => k.entity)]);
  const choices = usable.map((k) => ({ value: k.id!, label: `${k.name} (${name(k.entity)})` }));
  const jwks = keySet(pasted);
  const target = asMember ? { member_claim: memberClaim, entity: entity || undefined } : { key: key ?? undefined };
  const body: Trust = { issuer: issuer.trim(), audience: audience.trim(), claims: pairs(allClaims), ...target, subjects: pairs(subjects), jwks: jwks ?? undefined };
  const form = useNamedEdit(!!t, body, id);
  const exists = !t && !form.wasSent && taken.includes(id);
  const save = useChange((_: void, a) => form.save(["accounts", a, "trusts", id]), close);
  const complete = id && !exists && !ownerWrong && body.issuer && body.audience && (asMember ? memberClaim : key) && [...claims, ...subjects].every(isPair) && jwks !== null;
  const cli = `trust set ${quote(account)} ${quote(id || "ID")}${flags({ issuer: body.issuer || "URL", audience: body.audience || "TEXT", claim: allClaims, key: body.key, "member-claim": body.member_claim, entity: body.entity, subject: subjects, "jwks-file": jwks && "jwks.json" })}`;
  const isTaken = exists || form.taken;
  const nameError = isTaken && <Taken by="trust" page="settings" q={{ show: "trusts" }} close={close} />;
  return (
    <FormDialog title={t ? `Edit “${t.id}”` : "New trust"} size="lg" close={close} submit={() => save.mutate()}>
      {t?.unsafe && <Alert color="red" title="People outside your company can spend through this trust">{t.unsafe}</Alert>}
      {!t && <SegmentedControl aria-label="Tokens come from" value={source} onChange={choose} data={[...Object.entries(trustPresets).map(([value, { label }]) => ({ value, label })), { value: "other", label: "Other" }]} />}
      <Group grow align="start">
        {!t && <NameField placeholder="ci" value={id} onChange={setID} error={nameError} data-autofocus />}
        <Field label="Audience" placeholder={`bursar:${account}`} value={audience} onChange={setAudience} required />
      </Group>
      {preset && <Field label={preset.owner.label} description={preset.owner.help} placeholder={preset.owner.example} value={owner} onChange={setOwner} error={!!owner && ownerWrong && preset.owner.fix} required />}
      <Field label="Issuer" description={preset?.issuerHelp} placeholder="https://acme.okta.com" value={issuer} onChange={setIssuer} required />
      <TagsInput label={preset ? "Further claims that must match" : "Claims that must match"} description={`Use * to match any text.${asMember || preset ? "" : " A trust that acts as a key needs a claim. To accept every token, enter sub=*."}`} placeholder={claims.length ? "" : preset?.further ?? "groups=ci"} value={claims} onChange={setClaims} splitChars={[]} error={!claims.every(isPair) && "Write each entry as claim=pattern."} />
      <SegmentedControl aria-label="A token acts as" value={asMember ? "member" : "key"} onChange={(v) => setAsMember(v === "member")} data={[{ value: "key", label: "Acts as a key" }, { value: "member", label: "Acts as a member" }]} />
      {asMember ? (
        <Group grow align="start">
          <Field label="Claim with the member’s email" value={memberClaim} onChange={setMemberClaim} required />
          <EntityField label="Charge to" placeholder="Each member’s own team" value={entity} onChange={setEntity} />
        </Group>
      ) : <Select
        {...longPicker}
        label="Key"
        description="This key’s budgets and policies apply to the calls."
        value={key}
        onChange={setKey}
        data={key && !choices.some((c) => c.value === key) ? [{ value: key, label: name(key) }, ...choices] : choices}
        nothingFoundMessage="Create a key first"
        required
      />}
      <More isSet={subjects.length > 0 || pasted !== ""} hasError={!subjects.every(isPair) || jwks === null}>
        <TagsInput label="Tags from claims" description="Enter tag=claim to tag each call with a value from its JWT. Callers cannot forge these tags. You can then set a default budget per value, such as one per job." placeholder={subjects.length ? "" : "job=run_id"} value={subjects} onChange={setSubjects} splitChars={[]} error={!subjects.every(isPair) && "Write each entry as tag=claim."} />
        <JsonInput label="Public keys (JWKS)" description="Leave this empty unless Bursar cannot reach the issuer, for example in a private Kubernetes cluster." placeholder='{"keys":[…]}' rows={2} value={pasted} onChange={setPasted} error={jwks === null && "Paste a JSON object with keys"} />
      </More>
      <Failure error={save.error ?? keys.error} />
      <Group justify="end"><Button variant="default" onClick={close}>Cancel</Button><Button type="submit" loading={save.isPending} disabled={!complete}>{t ? "Save" : "Create"}</Button></Group>
      <Same cli={cli + replacing(form.how)} call={{ method: "PUT", path: `/v1/accounts/${account}/trusts/${id || "ID"}`, ...form.how, body }} />
    </FormDialog>
  );
}
