// What a person may do: their roles, why, and the ways to end their access.
import { Text } from "@mantine/core";
import { useState } from "react";
import { To, useAddress } from "../../address";
import { type Schemas } from "../../api/client";
import { put, send } from "../../api/edit";
import { useMe } from "../../api/me";
import { useNames } from "../../api/names";
import { useAccount, useChange } from "../../api/queries";
import { useNameOfRole, type Held } from "../../api/roles";
import { nameOfMember, usePlacesOfType } from "../../api/teams";
import { date, fromNow } from "../../api/time";
import { count } from "../../api/words";
import { Actions } from "../../parts/Actions";
import { Card } from "../../parts/Card";
import { Confirm } from "../../parts/Confirm";
import { RowButton, SmallButton } from "../../parts/controls";
import { Explain } from "../../parts/Explain";
import { GiveRole } from "../../parts/Invite";
import { Name } from "../../parts/Name";
import { quote } from "../../parts/Same";
import { Failure, Note } from "../../parts/Say";
import { useWarnedEdit } from "../../parts/useWarnedEdit";
import { EndingTokens } from "./AccessTokens";
import { EndDate } from "./EndDate";
import { Invitation } from "./Invitation";
import { Move, useMovableFrom } from "./Move";
import { ResetSignIn } from "./ResetSignIn";
import { WhatEnds } from "./WhatEnds";

type Member = Schemas["Member"];

const factors = { none: "No 2FA", totp: "2FA with an app", passkey: "2FA with a passkey", sso: "Uses SSO" };

/** The roles that were granted by hand, as they are written. */
const granted = (held: Held[]) => ({
  roles: held.filter((r) => !r.source).map(({ role, entity }) => ({ role, entity })),
});

export function Access({ of: m }: { of: Member }) {
  const { id: account, zone } = useAccount();
  const me = useMe();
  const nameOfRole = useNameOfRole();
  const teams = usePlacesOfType("team").data;
  const [giving, setGiving] = useState(false);
  const held = m.roles ?? [];
  const places = useNames(held.map((r) => r.entity));
  const name = nameOfMember(m);
  const changeTo = (to: Held[]) => ({
    ...put(["accounts", account, "members", m.id!, "roles"], granted(to)),
    from: granted(held),
  });
  const add = useChange((role: Held) => send(changeTo([...held, role])));
  const { set } = useAddress();
  const leavesSight = held.length === 1 && !me.holds("member:read") && m.id !== me.member;
  const remove = useWarnedEdit("Remove role", {
    alsoAsksAt: ["stops_callers"],
    then: leavesSight ? () => set({ person: undefined, member: undefined }) : undefined,
  });
  const lend = useChange(({ role, entity, ends_at }: Held) => {
    const body = { email: m.email, roles: [{ role, entity }], ends_at };
    return send({ method: "POST", path: `/v1/accounts/${account}/members`, body });
  });
  const hasLeftTeam = !!m.team && m.team !== account && !held.some((r) => r.entity === m.team);
  const own = m.id === me.member;
  const writes = own ? me.holds("member:write") : me.can("member:write"); // nobody appoints themselves below the account
  const since = m.invitation
    ? `the invitation expires ${fromNow(m.invitation.expires_at)}`
    : m.created_at && `since ${date(m.created_at, zone)}`;
  const addressOf = (entity: string) =>
    teams?.some((t) => t.id === entity) ? { page: "teams", q: { team: entity } } : { page: "budgets", q: { entity } };
  return (
    <Card
      title="Roles"
      note={since}
      tools={writes && <SmallButton onClick={() => setGiving(true)}>Add role</SmallButton>}
    >
      <Invitation of={m} />
      <dl className="parts">
        {held.map((r) => (
          <div key={`${r.role} ${r.entity} ${r.source}`}>
            <dt>
              <b>{nameOfRole(r.role, r.entity)}</b> at{" "}
              <To {...addressOf(r.entity)} size="sm">
                <Name id={r.entity} />
              </To>
              {r.ends_at && <small>until {date(r.ends_at, zone)}</small>}
              {m.suspended_in?.includes(r.entity) && <small>suspended</small>}
            </dt>
            <dd>
              {r.source ? (
                <small>managed by {r.source}</small>
              ) : (
                writes && (
                  <RowButton
                    aria-label={`Remove role ${nameOfRole(r.role, r.entity)} at ${places.name(r.entity)}`}
                    loading={remove.isPending}
                    onClick={() => remove.mutate(changeTo(held.filter((h) => h !== r)))}
                  >
                    Remove role
                  </RowButton>
                )
              )}
            </dd>
          </div>
        ))}
      </dl>
      {!held.length && <Note>{name} has no role here, and can see only their own keys.</Note>}
      <Failure error={remove.error} />
      {remove.question}
      {hasLeftTeam && held.length > 0 && (
        <Text size="sm" className="warm">
          The per-member limit and the model rules of <Name id={m.team} /> apply to this member until you move them to
          another team.
        </Text>
      )}
      {m.second_factor && (
        <Note mt={8}>
          {m.last_sign_in_at && `Last sign-in ${fromNow(m.last_sign_in_at)} · `}
          {factors[m.second_factor]}
        </Note>
      )}
      <EndDate of={m} />
      <Explain member={m.id!} name={name} />
      {giving && (
        <GiveRole
          name={name}
          close={() => setGiving(false)}
          mayEnd={!own && m.status === "active"}
          give={(r) => (r.ends_at ? lend.mutateAsync(r) : add.mutateAsync(r))}
          error={lend.error ?? add.error}
        />
      )}
    </Card>
  );
}

/** The menu that moves a member, and suspends, signs out and removes somebody else. */
export function MemberActions({ of: m }: { of: Member }) {
  const { account, set } = useAddress();
  const me = useMe();
  const homes = useMovableFrom(m);
  const [doing, setDoing] = useState<"move" | "suspend" | "sign-out" | "revoke-keys" | "reset" | "remove">();
  const path = `/v1/accounts/${account}/members/${m.id}`;
  const done = () => setDoing(undefined);
  const writes = me.can("member:write") && m.id !== me.member;
  const manages = writes && !m.read_only;
  const withdraws = m.status === "invited" && !m.outlasts_removal;
  const removal = withdraws ? "Withdraw invitation" : "Remove";
  const isActive = manages && m.status === "active";
  const inPart = writes && m.part_only;
  const isSuspendedHere = !!m.roles?.every((r) => m.suspended_in?.includes(r.entity));
  const maySuspend = inPart ? m.status === "active" && !isSuspendedHere : isActive;
  const mayReset = isActive && me.operates && m.second_factor !== "sso";
  const name = nameOfMember(m);
  const roles = m.roles?.length ?? 0;
  const same = (what: string) => ({
    cli: `member ${quote(what)} ${quote(account)} ${quote(m.id!)}`,
    call: { method: "POST", path: `${path}/${what}` },
  });
  return (
    <>
      <Actions
        of={name}
        items={[
          { may: homes.length, label: "Move", run: () => setDoing("move") },
          { may: isActive && !inPart, label: "Sign out", run: () => setDoing("sign-out") },
          {
            may: (manages || inPart) && m.status !== "invited",
            label: "Revoke keys",
            run: () => setDoing("revoke-keys"),
          },
          { may: mayReset, label: "Reset password and 2FA", run: () => setDoing("reset") },
          { may: maySuspend, label: "Suspend", run: () => setDoing("suspend"), danger: true },
          {
            may: manages || (writes && m.outlasts_removal),
            label: removal,
            run: () => setDoing("remove"),
            danger: true,
          },
        ]}
      />
      {doing === "move" && <Move member={m} homes={homes} close={done} />}
      {doing === "reset" && <ResetSignIn of={m} close={done} />}
      {doing === "suspend" && inPart && (
        <Confirm
          title={`Suspend ${name} in your part of the account?`}
          action="Suspend"
          close={done}
          same={same("suspend")}
        >
          Their roles and personal keys in the part that you manage stop working at once, until you reinstate them.{" "}
          {name} also has a role that you do not manage, so they can still sign in, and their other keys keep working.
          An owner can suspend them everywhere.
        </Confirm>
      )}
      {doing === "suspend" && !inPart && (
        <Confirm title={`Suspend ${name}?`} action="Suspend" close={done} same={same("suspend")}>
          <WhatEnds member={m} /> Reinstating {name} brings back their roles, keys and logins.
        </Confirm>
      )}
      {doing === "sign-out" && (
        <Confirm title={`Sign ${name} out?`} action="Sign out" close={done} same={same("sign-out")}>
          Every session, login and personal token for this account ends at once, on every node. {name} may sign in
          again. Their API keys keep working.
        </Confirm>
      )}
      {doing === "revoke-keys" && inPart && (
        <Confirm
          title={`Revoke the keys of ${name} in your part of the account?`}
          action="Revoke"
          close={done}
          same={same("revoke-keys")}
        >
          Their personal keys and logins in the part that you manage end permanently. {name} also has a role that you do
          not manage, so their other keys and their sessions keep working. If a device was lost or stolen, ask an owner
          to revoke all of them.
        </Confirm>
      )}
      {doing === "revoke-keys" && !inPart && (
        <Confirm
          title={`Revoke all keys of ${name}?`}
          action="Revoke and sign out"
          close={done}
          same={same("revoke-keys")}
        >
          Use this if a device was lost or stolen. All their personal keys, sessions, logins and personal tokens end
          permanently. {name} stays a member, and can sign in and create new keys. Their password keeps working, and so
          do any shared keys and service tokens whose secrets they know.
          <EndingTokens of={m} />
        </Confirm>
      )}
      {doing === "remove" && m.outlasts_removal && (
        <Confirm
          title={`Remove ${name} from your part of the account?`}
          action="Remove"
          close={done}
          then={() => set({ person: undefined, member: undefined })}
          same={{ ...same("remove"), call: { method: "DELETE", path } }}
        >
          {name} loses the roles that you manage, and their personal keys that depend on those roles stop working. Those
          keys work again if {name} gets those roles back. {name} stays a member of the account.
        </Confirm>
      )}
      {doing === "remove" && !m.outlasts_removal && (
        <Confirm
          title={withdraws ? `Withdraw the invitation of ${name}?` : `Remove ${name}?`}
          action={removal}
          close={done}
          then={() => set({ person: undefined, member: undefined })}
          same={{ ...same("remove"), call: { method: "DELETE", path } }}
        >
          {withdraws ? (
            "Their invitation link stops working. You can invite them again later."
          ) : (
            <>
              <WhatEnds member={m} /> <b>{count(roles, "role is", "roles are")}</b> removed. Inviting them again does
              not restore their roles or keys. Changes made by {name} stay in the audit trail, under their name.
            </>
          )}
          <EndingTokens of={m} />
        </Confirm>
      )}
    </>
  );
}
