// Accounts and people for tests that are about somebody other than the operator.
import type { Page } from "@playwright/test";
import { randomBytes } from "node:crypto";
import { ask, expect, url } from "./console";

export const dollars = (n: number) => n * 1_000_000_000;

/** A name that no other test has. It sorts after the demo's account, which the console opens first. */
export const unique = (name: string) => `z-${name.replace("_", "-")}-${randomBytes(3).toString("hex")}`;

/** A new account with only the places at which the built-in roles are held: the org "eng" and its project "search". */
export async function emptyAccount(name: string) {
  const account = unique(name);
  await ask(`/v1/accounts/${account}`, "PUT", { name: "Initech" });
  await ask(`/v1/accounts/${account}/entities`, "PUT", { entities: [{ id: "eng", type: "org", name: "Engineering" }, { id: "search", type: "project", parent: "eng", name: "Search" }] });
  return account;
}

export type Held = { role: string; entity: string };

export const invite = (account: string, email: string, name: string, ...roles: Held[]) =>
  ask(`/v1/accounts/${account}/members`, "POST", { email, name, roles }) as Promise<{ id: string; invitation: { link: string } }>;

/** Makes the browser's person a member. Only the first invitation hashes a password; later ones are accepted with the session. */
export async function join(page: Page, account: string, email: string, ...roles: Held[]) {
  const { invitation } = await invite(account, email, "Ada Lovelace", ...roles);
  const data = { token: invitation.link.split("/").at(-1), name: "Ada Lovelace", password: "correct horse battery staple" };
  await expect.poll(async () => (await page.request.post(`${url}/v1/invitations/accept`, { data })).status(), "a busy node says 429").toBe(200);
}

/** A call of the API as the browser's person. */
export async function as<T>(page: Page, path: string, data: unknown): Promise<T> {
  const answer = await page.request.post(url + path, { data });
  expect(answer.ok(), await answer.text()).toBe(true);
  return (await answer.json()) as T;
}
