import { To } from "../../address";
import type { Schemas } from "../../api/client";
import { count } from "../../api/words";

/** What stops when a member leaves, and what does not. */
export function WhatEnds({ member: m }: { member: Schemas["Member"] }) {
  const keys = Number(m.active_keys ?? 0);
  return (
    <>
      This takes effect immediately:
      <ul className="says">
        <li>{keys ? <><b>{count(keys, "API key")}</b> of their own {keys === 1 ? "stops" : "stop"}, with all child keys. To keep one working, <To page="keys" q={{ owner: m.id }} size="sm" underline="always">hand it over</To>.</> : "They have no working API key of their own."}</li>
        {keys > 0 && <li>A response that is already streaming continues until it finishes or uses up the budget reserved for it.</li>}
        <li>Their terminal logins stop working. JWTs that identify this member are no longer accepted.</li>
        <li>Their sessions and personal tokens end.</li>
        <li>Access tokens that they created stop working, except for service tokens.</li>
        <li>Shared keys and service tokens that they created keep working.</li>
      </ul>
    </>
  );
}
