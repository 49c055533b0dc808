// The columns and filters of the table of keys, and what each key has spent.
import { show } from "../../api/amount";
import { useHome } from "../../api/home";
import { useMe, useScope } from "../../api/me";
import { useAccount, useAsk } from "../../api/queries";
import { fromNow, moment, span } from "../../api/time";
import { allGroups, less, top } from "../../api/top";
import { percentOf } from "../../api/words";
import { Amount } from "../../parts/Amount";
import { tone } from "../../parts/Bar";
import { Name } from "../../parts/Name";
import type { Filter, TableColumn } from "../../parts/Table";
import { atLimit, OwnerLeft, Status, statusOf, type Key } from "./KeyPanel";
import type { KeyLimit } from "./limits";

/** The remainder has no id. */
export type Used = Partial<Key> & { usd?: number; calls?: number; limit?: KeyLimit };

function Limit({ of: limit }: { of?: KeyLimit }) {
  if (!limit) return <span className="dim">None of its own</span>;
  return (
    <span title={`${show(limit.capability, limit.used)} of ${limit.text}`}>
      <span className={tone(limit.share)}>{percentOf(limit.share)}</span> <span className="dim">of {limit.text}</span>
    </span>
  );
}

/** A key is idle after so many days without a call. */
const idleDays = 30;

/** A key is announced so many days before it expires. */
const noticeDays = 14;

/** Gives keys what they have spent this month, as far as the caller can tell, and returns what they leave of the total. */
export function useSpend(keys: Key[] | undefined): { rows?: Used[]; remainders: Used[] } {
  const me = useMe();
  const { zone } = useAccount();
  const entity = useScope("ledger:read");
  const ranked = useAsk(
    ["top", "key", entity],
    (a) => top(a, span("month", zone), { by: "key", entity, limit: allGroups }),
    { enabled: me.can("ledger:read") },
  ).data;
  const own = useHome(!me.holds("ledger:read")).data?.keys;
  const all = ranked && ranked.groups === ranked.items.length && me.places("ledger:read").length === 1; // a key that is not ranked has spent nothing
  const items = new Map(ranked?.items.map((item) => [item.id, item]));
  const rows = keys?.map((k): Used => {
    const item = items.get(k.id!),
      mine = own?.find((x) => x.key.id === k.id)?.spend;
    if (item) return { ...k, usd: item.usage.usd ?? 0, calls: item.events };
    return mine
      ? { ...k, usd: mine.month.usd ?? 0, calls: mine.events_month ?? 0 }
      : all && !k.parent
        ? { ...k, usd: 0, calls: 0 }
        : k;
  });
  const left =
    ranked && keys?.length && me.can("key:read")
      ? less(
          ranked.total,
          keys.flatMap((k) => items.get(k.id!) ?? []),
        )
      : undefined;
  return {
    rows,
    remainders:
      left && Number(left.events) ? [{ name: "Other calls", usd: left.usage.usd ?? 0, calls: left.events }] : [],
  };
}

/** Active keys come first, by their last call or else their creation. */
export const latestFirst = (a: Key, b: Key) =>
  Number(b.status === "active") - Number(a.status === "active") ||
  (b.last_used_at ?? b.created_at ?? "").localeCompare(a.last_used_at ?? a.created_at ?? "");

export function filtersOf(keys: Key[]): Filter<Used>[] {
  const owners = new Map(keys.flatMap((k) => (k.owner ? [[k.owner.id, k.owner.name || k.owner.email] as const] : [])));
  const idleSince = Date.now() - idleDays * 86_400_000;
  const soon = Date.now() + noticeDays * 86_400_000;
  return [
    {
      id: "owner",
      label: "Owner",
      all: "All owners",
      options: [
        { value: "shared", label: "Shared keys", has: (k) => !k.member },
        { value: "left", label: "Owners who have left", has: (k) => !!k.owner_status },
        { value: "no-role", label: "Owners with no role in the key’s team", has: (k) => !!k.owner_without_role },
        ...[...owners].map(([value, label]) => ({ value, label, has: (k: Used) => k.member === value })),
      ],
    },
    {
      id: "use",
      label: "Use",
      all: "Any use",
      options: [
        {
          value: "idle",
          label: `Idle for ${idleDays} days`,
          has: (k) => k.status === "active" && Date.parse(k.last_used_at ?? k.created_at!) < idleSince,
        },
        { value: "never", label: "Never used", has: (k) => k.status === "active" && !k.last_used_at },
        {
          value: "expiring",
          label: `Expires within ${noticeDays} days`,
          has: (k) => k.status === "active" && !!k.expires_at && Date.parse(k.expires_at) < soon,
        },
        { value: "reached", label: "At its limit", has: (k) => statusOf(k, k.limit) === atLimit },
        { value: "outliving", label: "Outlives its policy", has: (k) => !!k.outlives_policy },
        { value: "inactive", label: "Not active", has: (k) => k.status !== "active" },
      ],
    },
  ];
}

export const columnsOf = (zone: string, nameOfPlace: (id?: string) => string | undefined): TableColumn<Used>[] => [
  {
    name: "Name",
    sort: "name",
    value: (k) => k.name,
    width: "minmax(6rem, 2fr)",
    cell: (k) => (
      <>
        <b className={k.id ? "who" : "dim"}>{k.name}</b>{" "}
        {k.parent && (
          <small>
            child of <Name id={k.parent} />{" "}
          </small>
        )}
        <small>
          <code>{k.hint}</code>
        </small>
      </>
    ),
  },
  { name: "ID", width: "", exportOnly: true, value: (k) => k.id },
  {
    name: "Owner",
    sort: "owner",
    value: (k) => k.owner?.email,
    width: "minmax(5rem, 1.4fr)",
    mid: true,
    cell: (k) =>
      k.owner ? (
        <>
          <OwnerLeft of={k} />
          {k.owner.name || k.owner.email}
        </>
      ) : (
        k.id && <span className="dim">Shared</span>
      ),
  },
  {
    name: "Charged to",
    sort: "entity",
    value: (k) => k.entity,
    width: "minmax(6rem, 1fr)",
    wide: true,
    cell: (k) => nameOfPlace(k.entity) ?? <Name id={k.entity} />,
  },
  {
    name: "Status",
    sort: "status",
    value: (k) => k.status,
    width: "6.2rem",
    mid: true,
    cell: (k) => k.id && <Status of={statusOf(k, k.limit)} />,
  },
  {
    name: "Limit used",
    sort: "limit",
    value: (k) => k.limit && Math.floor(k.limit.share * 100),
    width: "minmax(7rem, 1.5fr)",
    right: true,
    wide: true,
    cell: (k) => k.id && <Limit of={k.limit} />,
  },
  {
    name: "Last used",
    sort: "last_used",
    value: (k) => k.last_used_at ?? undefined,
    width: "8rem",
    right: true,
    wide: true,
    cell: (k) =>
      k.last_used_at ? (
        <span title={moment(k.last_used_at, zone)}>{fromNow(k.last_used_at)}</span>
      ) : (
        k.id && <span className="dim">Never</span>
      ),
  },
  {
    name: "Calls",
    sort: "calls",
    value: (k) => k.calls,
    total: true,
    width: "5rem",
    right: true,
    wide: true,
    cell: (k) => <Amount capability="requests" value={k.calls} />,
  },
  {
    name: "This month",
    sort: "month",
    value: (k) => k.usd,
    capability: "usd",
    total: true,
    width: "6.5rem",
    right: true,
    cell: (k) => <Amount capability="usd" value={k.usd} />,
  },
  { name: "Limit", width: "", exportOnly: true, value: (k) => k.limit?.text },
  { name: "Created", width: "", exportOnly: true, value: (k) => k.created_at },
  { name: "Rotated", width: "", exportOnly: true, value: (k) => k.rotated_at ?? undefined },
  { name: "Expires", width: "", exportOnly: true, value: (k) => k.expires_at ?? undefined },
];
