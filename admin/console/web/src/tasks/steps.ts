// A task is a list of writes. A form runs the very list that it shows as commands.
import { typed } from "../api/amount";
import type { Schemas } from "../api/client";
import { send, type Write } from "../api/edit";
import type { Held } from "../api/roles";
import { budgetOptions } from "../parts/BudgetFields";
import type { Call } from "../api/edit";
import { flags, quote } from "../parts/Same";

/** Without `cli`, no command says all of it. */
export type Step = { cli?: string; call: Call };

/** Every step can be sent twice, so a task that has failed halfway can be repeated. */
export const put = (cli: string | undefined, path: string, body: unknown, from?: unknown): Step => ({ cli, call: { method: "PUT", path, from, body } });

/** A step that replaces nothing. Its form sends it through useCreation, so that it can be sent twice, too. */
export const create = (cli: string | undefined, path: string, body: unknown): Step => ({
  cli,
  call: { method: "PUT", path, create_only: true, body },
});

export const writeOf = (step: Step) => step.call as Write;

export async function run(steps: Step[], sendOne = send) {
  for (const step of steps) await sendOne(writeOf(step));
}

export const pathOf = (account: string, ...parts: string[]) => `/v1/accounts/${[account, ...parts].map(encodeURIComponent).join("/")}`;

export const entityStep = (account: string, e: { id: string; type: string; parent: string; name: string }) =>
  create(`entity set ${quote(account)} ${quote(e.id)} ${quote(e.type)}${flags({ parent: e.parent, name: e.name })}`, pathOf(account, "entities"), { entities: [e] } satisfies Schemas["Entities"]);

export const moveStep = (account: string, member: Schemas["Member"], from: string, to: string): Step => ({
  cli: `member move ${[account, member.email!, from, to].map(quote).join(" ")}`,
  call: { method: "POST", path: pathOf(account, "members", member.id!, "move"), body: { from, to } satisfies Schemas["MemberMove"] },
});

const writable = ({ under, subject, budgets, approval_limits, max, idle_days }: Schemas["Default"]): Schemas["Default"] => ({ under, subject, budgets, approval_limits, max, idle_days });

/** Creates a default, or changes it from what it `was`. */
export function defaultStep(account: string, id: string, to: Schemas["Default"], was?: Schemas["Default"]): Step {
  const { under, subject, max, idle_days: idle } = to;
  const budget = budgetOptions(to.budgets);
  const approvals = Object.entries(to.approval_limits ?? {}).map(([capability, n]) => `${capability}=${typed(capability, n)}`);
  const cli = budget && `default set ${quote(account)} ${quote(id)}${flags({ subject, under: under !== account && under, ...budget, "approval-limit": approvals, max, "idle-days": idle })}`;
  const path = pathOf(account, "defaults", id);
  return was ? put(cli, path, writable(to), writable(was)) : create(cli, path, writable(to));
}

export type Invitees = { emails: string[]; role: Held };

export const inviteSteps = (account: string, all: Invitees[]): Step[] => all.flatMap(({ emails, role }) => emails.map((email) => ({
  cli: `member invite ${quote(account)} ${quote(email)} --role ${quote(`${role.role}=${role.entity}`)}`,
  call: { method: "POST", path: pathOf(account, "members"), body: { email, roles: [role] } },
})));
