// Who may reach the API: applications, scripts, and people without an account of their own.
import { Badge, Button, Group, Modal, MultiSelect, Select, Stack, Text } from "@mantine/core";
import { useState } from "react";
import { api, take, type Schemas } from "../../api/client";
import { useMe } from "../../api/me";
import { useAccount, useAsk, useChange } from "../../api/queries";
import { permissions } from "../../api/roles";
import { date } from "../../api/time";
import { Box } from "../../parts/Card";
import { Confirm } from "../../parts/Confirm";
import { Check, Field } from "../../parts/controls";
import { Form, SaveButtons } from "../../parts/Form";
import { Loading, Note } from "../../parts/Say";
import { Copyable, quote, Same } from "../../parts/Same";
import { usePaged } from "../../parts/usePaged";
import { usePerChoice } from "../../parts/usePerChoice";

type Token = Schemas["Token"];

const roles = { service: "service: checks and records calls, for applications", backend: "backend: checks and records calls, and manages customers", auditor: "auditor: read-only", admin: "admin: read and write", root: "root: everything", backup: "backup: backups only" };

export function Tokens() {
  const { id: account, zone } = useAccount();
  const me = useMe();
  const [making, setMaking] = useState(false);
  const [revoking, setRevoking] = useState<Token>();
  const { data, error } = useAsk(["tokens"], () => take(api.GET("/v1/tokens", { params: { query: { account: me.everywhere ? undefined : account, limit: 1000 } } })));
  const rows = data?.items.filter((t) => !t.account || t.account === account);
  const paged = usePaged("tokens", rows);
  return (
    <Box>
      <Group justify="space-between" mb="sm"><Note>Access tokens authenticate to the API: applications use them to check and record calls, and people and scripts use them to manage Bursar.</Note>{me.can("token:write") && <Button onClick={() => setMaking(true)}>New token</Button>}</Group>
      <Loading of={rows} error={error} rows={4} />
      {paged.pager}
      {rows && (
        <div className="table-scroll" tabIndex={0}><table>
          <thead><tr><th scope="col">Name</th><th scope="col" className="text">Role</th><th scope="col" className="text">Covers</th><th scope="col" className="text">Created by</th><th scope="col" className="text">Expires</th><th scope="col"><span className="unseen">Actions</span></th></tr></thead>
          <tbody>{paged.rows.map((t) => (
            <tr key={t.id}>
              <th scope="row">{t.name}</th><td className="text"><Badge size="sm" variant="light" color={t.role === "root" ? "red" : "indigo"}>{t.role}</Badge>{t.permissions && <small> only: {t.permissions.map((p) => permissions[p] ?? p).join(", ")}</small>}</td>
              <td className="text">{t.account ?? "all accounts"}</td><td className="text" title={t.created_by?.email}>{t.created_by ? t.created_by.name || t.created_by.email : "an operator"}</td><td className="text">{t.expires_at ? date(t.expires_at, zone) : "never"}</td>
              <td>{me.can("token:write") && <Button size="compact-xs" variant="subtle" color="red" aria-label={`Revoke ${t.name}`} onClick={() => setRevoking(t)}>Revoke</Button>}</td>
            </tr>
          ))}</tbody>
        </table></div>
      )}
      {making && <NewToken close={() => setMaking(false)} />}
      {revoking && <Revoke of={revoking} close={() => setRevoking(undefined)} />}
    </Box>
  );
}

const opens: Record<string, string> = { backup: "Backup jobs that use it", service: "Applications that use it", backend: "Backends that use it", auditor: "Clients that read with it", admin: "Clients that administer with it", root: "Clients that administer the cluster with it" };

function Revoke({ of: t, close }: { of: Token; close: () => void }) {
  return (
    <Confirm title={`Revoke “${t.name}”?`} action="Revoke" close={close} same={{ cli: `token delete ${quote(t.id!)}`, call: { method: "DELETE", path: `/v1/tokens/${t.id}` } }}>
      {opens[t.role] ?? "Clients that use it"} will be refused on every node, {t.account ? `in ${t.account}` : "in every account"}, permanently. {(t.role === "service" || t.role === "backend") && "Switch your application to another token first. After you revoke this one, the application cannot use it to record calls that are still in progress."}
    </Confirm>
  );
}

const ofBackend = /^(entity|assignment|credit|key|request):(read|write|grant|approve)$|^(policy|ledger|usage|alert):read$/;

/** The permissions to which a token with a role can be narrowed. */
function permissionsOf(role: keyof typeof roles): { value: string; label: string }[] {
  const all = Object.entries(permissions).map(([value, label]) => ({ value, label }));
  switch (role) {
    case "root":
    case "admin":
      return all;
    case "auditor":
      return all.filter((p) => p.value.endsWith(":read"));
    case "backend":
      return all.filter((p) => ofBackend.test(p.value));
    default:
      return [];
  }
}

function NewToken({ close }: { close: () => void }) {
  const { id: account } = useAccount();
  const me = useMe();
  const [name, setName] = useState("");
  const [role, setRole] = useState<keyof typeof roles>("service");
  const [onlyHere, setOwn] = useState(true);
  const [may, setMay] = usePerChoice<string[]>(role, []);
  const own = role === "backend" || (onlyHere && role !== "backup");
  const choices = permissionsOf(role);
  const body = { name, role, account: own ? account : null, permissions: may.length > 0 ? may : undefined };
  const chooseRole = (next: string | null) => {
    if (next !== null) setRole(next as typeof role);
  };
  const create = useChange((_: void) => take(api.POST("/v1/tokens", { body })));
  return (
    <Modal opened onClose={close} title={create.data ? `The token “${create.data.name}”` : "New token"} closeOnClickOutside={!create.data}>
      {create.data ? (
        <Stack gap="sm"><Text size="sm">Copy it now. It is not shown again.</Text><Copyable text={create.data.token!} label="Secret" /><Group justify="end"><Button onClick={close}>Done</Button></Group></Stack>
      ) : (
        <Form submit={() => create.mutate()}>
          <Field label="Name" placeholder="e.g. chat-backend" value={name} onChange={setName} required data-autofocus />
          <Select label="Role" value={role} onChange={chooseRole} data={Object.entries(roles).filter(([r]) => (r === "backup" ? me.role === "root" && me.everywhere : r !== "root" || me.role === "root")).map(([value, label]) => ({ value, label }))} />
          {choices.length > 0 && (
            <MultiSelect
              label="Permissions"
              description="Choose some to limit the token to them."
              placeholder={may.length > 0 ? "" : "All that the role allows"}
              searchable
              value={may}
              onChange={setMay}
              data={choices}
            />
          )}
          {me.everywhere && role !== "backup" && role !== "backend" && <Check label={`Only for ${account}`} checked={own} onChange={setOwn} />}
          <SaveButtons save={create} label="Create" disabled={!name} close={close} />
          <Same cli={`token create ${quote(name || "NAME")} --role ${role}${own ? ` --account ${quote(account)}` : " --all-accounts"}${may.map((p) => ` --may ${quote(p)}`).join("")}`} call={{ method: "POST", path: "/v1/tokens", body }} />
        </Form>
      )}
    </Modal>
  );
}
