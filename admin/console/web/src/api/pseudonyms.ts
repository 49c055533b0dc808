// Lines and audit entries come with pseudonyms, which their hashes cover, and with the names of those. Pages show names.
import type { Schemas } from "./client";

/** The subjects that are people. */
export const people = ["end_user", "member"];

export function namedLine(line: Schemas["LedgerLine"]): Schemas["LedgerLine"] {
  const { names = {} } = line;
  const name = (stored: string) => (Object.hasOwn(names, stored) ? names[stored]! : stored);
  const reason = line.reason?.replace(/\{(~\d+)\}/g, (_, pseudonym: string) => names[pseudonym] ?? "[erased]");
  const subjects = Object.fromEntries(Object.entries(line.subjects ?? {}).map(([subject, value]) => [subject, name(value)]));
  return { ...line, reason, member: line.member && name(line.member), subjects };
}

export function namedEntry(entry: Schemas["AuditEntry"]): Schemas["AuditEntry"] {
  const { names } = entry;
  if (!names) return entry;
  const text = (stored: string) => stored.replace(/~\d+/g, (pseudonym) => names[pseudonym] ?? pseudonym);
  const within = (value: unknown): unknown => {
    if (typeof value === "string") return text(value);
    if (Array.isArray(value)) return value.map(within);
    return value && typeof value === "object" ? Object.fromEntries(Object.entries(value).map(([field, inner]) => [text(field), within(inner)])) : value;
  };
  const changes = entry.changes?.map((c) => ({ setting: text(c.setting), from: text(c.from), to: text(c.to) }));
  const actor = { ...entry.actor, name: text(entry.actor.name) };
  const texts = { target: text(entry.target), reason: text(entry.reason) };
  return { ...entry, ...texts, actor, changes, from: within(entry.from), to: within(entry.to) };
}
