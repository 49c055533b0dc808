// May she? With what decides it: the place, or the role that is missing.
import { Alert, Group, Select, Text } from "@mantine/core";
import { useState } from "react";
import { post } from "../api/client";
import { useAccount, useAsk } from "../api/queries";
import { useNames } from "../api/names";
import { permissions, useNameOfRole } from "../api/roles";
import { EntityField } from "./EntityField";
import { Failure } from "./Say";
import { quote, Same } from "./Same";

export function Explain({ member, name }: { member: string; name: string }) {
  const { id: account } = useAccount();
  const nameOfRole = useNameOfRole();
  const [action, setAction] = useState("assignment:write");
  const [entity, setEntity] = useState("");
  const [asked, setAsked] = useState("");
  const body = { member, action, entity: asked };
  const { data, error } = useAsk(["explain", body], (a) => post("/v1/accounts/{account}/explain", { account: a }, body), { enabled: !!asked, refetchInterval: false, placeholderData: undefined });
  const place = useNames(data?.place.path ?? []).name;
  const held = data?.role.held.map((h) => `${nameOfRole(h.role, h.entity)} at ${place(h.entity)}`) ?? [];
  return (
    <div className="explain">
      <div className="section"><h3>Check a permission of {name}</h3></div>
      <Group gap={8} grow align="end">
        <Select size="xs" aria-label="Permission" searchable value={action} onChange={(v) => v && setAction(v)} data={Object.entries(permissions).map(([value, label]) => ({ value, label }))} />
        <EntityField size="xs" aria-label="Where" placeholder={`at ${account}, or a team`} value={entity} onChange={setEntity} onChosen={setAsked} />
      </Group>
      <Failure error={error} />
      {data && (
        <Alert role="status" mt={8} p="xs" variant="light" color={data.allowed ? "teal" : "red"} title={data.allowed ? "Yes" : "No"}>
          {data.allowed && <Text size="sm">{name} has this permission as {held.join(", ")}.</Text>}
          {!data.allowed && data.decided_by === "place" && <Text size="sm">{place(asked)} is at {data.place.path.map(place).join(" › ")}, where {name} has no role{held.length ? <>: only {held.join(", ")}</> : ""}.</Text>}
          {!data.allowed && data.decided_by === "role" && (
            <Text size="sm">This permission needs a role at <b>{place(data.role.at)}</b>{data.role.given_by.length ? <>: {data.role.given_by.map((r) => nameOfRole(r, data.role.at)).join(" or ")}</> : ""}. {name} {held.length ? `is ${held.join(", ")}` : "has no active role"}.</Text>
          )}
        </Alert>
      )}
      {data && <Same cli={`member explain ${quote(account)} ${quote(member)} ${quote(action)} ${quote(asked)}`} call={{ method: "POST", path: `/v1/accounts/${account}/explain`, body }} />}
    </div>
  );
}
