// A stand-in for your own sign-in. Whatever replaces it, take the ids from the session and never from a request.
import { randomUUID } from "node:crypto";

import type { Context } from "hono";
import { getCookie, setCookie } from "hono/cookie";
import { HTTPException } from "hono/http-exception";

/** Member has the ids of a user's entity and of their customer's. Ids are unique in the account. */
export interface Member {
  customer: string;
  user: string;
}

/** Sessions are kept in memory, so a restart ends them. */
export class Sessions {
  readonly #members = new Map<string, Member>();

  start(c: Context, member: Member): void {
    const session = randomUUID();
    this.#members.set(session, member);
    setCookie(c, "session", session, { httpOnly: true, sameSite: "Strict" });
  }

  find(c: Context): Member | undefined {
    return this.#members.get(getCookie(c, "session") ?? "");
  }

  /** Returns the signed-in member, or responds with 401. */
  require(c: Context): Member {
    const member = this.find(c);
    if (!member) throw new HTTPException(401, { message: "Sign up first.\n" });
    return member;
  }
}
