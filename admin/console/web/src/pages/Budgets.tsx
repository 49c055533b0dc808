// The whole tree of budgets, or the fullest of them.
import { Button, SegmentedControl } from "@mantine/core";
import { useDebouncedCallback } from "@mantine/hooks";
import { IconPlus, IconSearch } from "@tabler/icons-react";
import { useEffect, useMemo } from "react";
import { To, useAddress } from "../address";
import { get } from "../api/client";
import { useChain, useMayBelow, useMe } from "../api/me";
import { useAccount, useAsk, useCapabilities } from "../api/queries";
import { BudgetTree } from "../parts/BudgetTree";
import { Head } from "../parts/Card";
import { Field } from "../parts/controls";
import { CustomerCredits } from "../parts/Credits";
import { NewEntity, useChildTypes } from "../parts/EntityMenu";
import { EntityPanel } from "../parts/EntityPanel";
import { FirstStep } from "../parts/FirstStep";
import { NewBudget } from "../parts/NewBudget";
import { Unallocated } from "../parts/Pool";
import { OwnSpendable } from "../parts/Spendable";
import { useStructure } from "../parts/useTypes";
import { UnitPicker } from "../parts/ViewPicker";
import { place } from "../place";
import { Defaults } from "./budgets/Defaults";
import { Found } from "./budgets/Found";

/** In the address, in place of the open entities. */
const allClosed = "~";

/** The id of the account's only child, or "". It starts open, because the tree would have two rows. */
function useOnlyChild(enabled: boolean): string {
  const top = useAsk(["only child"], (account) => get("/v1/accounts/{account}/entities/{id}/children", { account, id: account }, { limit: 2 }), { enabled, refetchInterval: false }).data?.items;
  return top?.length === 1 ? top[0]!.id : "";
}

export function Budgets() {
  const { query, set, go } = useAddress();
  const { id: account } = useAccount();
  const me = useMe();
  const capabilities = useCapabilities();
  const places = place.root || (me.holds("entity:read") ? account : me.places("entity:read").join(","));
  const roots = useMemo(() => places.split(",").filter(Boolean), [places]); // what one may see begins there
  const defaults = query.view === "defaults";
  const hasDefaults = !place.root || me.can("assignment:write");
  const flat = query.view === "fullest" || !!query.search || !roots.length;
  const only = useOnlyChild(places === account && !flat && !query.open);
  const open = useMemo(() => (query.open ?? only).split(",").filter((id) => id && id !== allClosed), [query.open, only]);
  useReveal(query.entity, roots, open, flat);
  const search = useDebouncedCallback((text: string) => set({ search: text }, { replace: true }), 200);
  const select = (entity?: string) => set({ entity });
  return (
    <div className="page fill">
      <Head title="Budgets">
        {!defaults && <Field size="xs" type="search" aria-label="Find by name" placeholder="Find by name" leftSection={<IconSearch size={14} />} defaultValue={query.search} onChange={(text) => search(text)} w={170} />}
        {!defaults && capabilities.length !== 1 && <UnitPicker param="capability" placeholder="All metrics" value={query.capability} />}
        <SegmentedControl size="xs" aria-label="View" value={query.view ?? "tree"} onChange={(v) => go("budgets", v === "defaults" ? { view: v } : { ...(!defaults && query), view: v === "tree" ? undefined : v })}
          data={[{ value: "tree", label: "Tree" }, { value: "fullest", label: "Highest utilization" }, ...(hasDefaults ? [{ value: "defaults", label: place.root ? "Limits for everyone" : "Defaults" }] : [])]} />
        {me.can("assignment:write") && <Button leftSection={<IconPlus size={15} />} onClick={() => set({ new: defaults ? "default" : "budget" })}>{defaults ? "New default" : "New budget"}</Button>}
        {!defaults && roots.length === 1 && <AddBelow id={roots[0]!} />}
      </Head>
      {place.root && <CustomerCredits />}
      {place.root && <OwnSpendable />}
      {place.root && me.can("assignment:write") && <Unallocated />}
      {defaults ? <Defaults /> : <div className={query.entity ? "split open" : "split"}>
        {flat ? <Found select={select} />
          : <BudgetTree account={account} roots={roots} capability={query.capability} open={open} selected={query.entity} onOpen={(o) => set({ open: o.join(",") || allClosed }, { replace: true })} onSelect={select}
            empty={!place.root && me.holds("assignment:write") && <div className="empty"><b>No budgets yet</b><span>Start with one for the whole account, or give everybody their own with a <To page="budgets" q={{ view: "defaults" }} underline="always">default budget</To>.</span><FirstStep to="budget" /></div>} />}
        {query.entity && <EntityPanel key={query.entity} id={query.entity} close={() => select(undefined)} />}
      </div>}
      {query.new === "budget" && me.can("assignment:write") && <NewBudget entity={query.entity} close={() => set({ new: undefined }, { replace: true })} />}
    </div>
  );
}

/** Adds an entity at the top of the tree. The menu of every other entity has the same. */
function AddBelow({ id }: { id: string }) {
  const { query, set } = useAddress();
  const parent = useChain(id).data?.items.at(-1);
  const { types, usual } = useChildTypes(parent);
  const { lacksTeams, knowsProjects } = useStructure();
  if (!useMayBelow("entity:write", id) || !parent || !usual) return null;
  const hasOnlyTeams = !lacksTeams && !knowsProjects;
  const further = hasOnlyTeams || place.root ? [] : types.filter((t) => t !== usual && ["org", "project"].includes(t.id));
  const adding = query.new === "place" ? usual : further.find((t) => t.id === query.new);
  return (
    <>
      {[usual, ...further].map((t) => (
        <Button key={t.id} variant="default" onClick={() => set({ new: t === usual ? "place" : t.id })}>
          Add {(t.name || t.id).toLowerCase()}
        </Button>
      ))}
      {adding && (
        <NewEntity
          parent={parent}
          firstType={query.new === "place" ? undefined : adding.id}
          close={() => set({ new: undefined }, { replace: true })}
        />
      )}
    </>
  );
}

/** Opens the tree down to an entity that the address names without saying where it hangs. */
function useReveal(entity: string | undefined, roots: string[], open: string[], flat: boolean) {
  const { set } = useAddress();
  const { data } = useChain(flat ? undefined : entity);
  useEffect(() => {
    const path = data?.items.map((k) => k.id) ?? [];
    const above = path.slice(path.findIndex((id) => roots.includes(id)) + 1, -1);
    if (entity && !flat && above.some((a) => !open.includes(a))) set({ open: [...new Set([...open, ...above])].join(",") }, { replace: true });
    // Only when another entity is chosen: closing a branch by hand must not open it again.
    // eslint-disable-next-line react-hooks/exhaustive-deps
  }, [data?.items.at(-1)?.id, entity, flat]);
}
