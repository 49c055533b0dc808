import { Autocomplete, type AutocompleteProps } from "@mantine/core";
import { useDebouncedValue } from "@mantine/hooks";
import { get } from "../api/client";
import { useMe } from "../api/me";
import { useAsk } from "../api/queries";
import { kindOf } from "../api/words";

/** The entities of a type among the account's first ones, to offer before anything is typed. all: there are no others. */
export function useFirstOfType(type: string | string[] | undefined) {
  const reads = useMe().can("entity:read");
  const { data } = useAsk(["first entities"], (account) => get("/v1/accounts/{account}/entities", { account }, { limit: 500 }), { enabled: !!type && reads, refetchInterval: false });
  return { items: data?.items.filter((e) => [type].flat().includes(e.type) && !e.archived) ?? [], all: !!data && !data.next };
}

/** An entity's id, found by a part of its id or name; only of some types, if they are given. */
export function EntityField({ value, type, ...props }: Omit<AutocompleteProps, "data" | "type"> & { value: string; type?: string | string[] }) {
  const [text] = useDebouncedValue(value.trim(), 120);
  const reads = useMe().can("entity:read");
  const { data } = useAsk(["search", text], (account) => get("/v1/accounts/{account}/search", { account }, { text, limit: type ? 50 : 8 }), { enabled: text !== "" && reads, refetchInterval: false });
  const first = useFirstOfType(type).items.slice(0, 50).map((e) => ({ id: e.id, name: e.name, type: e.type, path: [] }));
  const found = value === "" ? first : (data?.items.filter((f) => f.kind !== "event" && (!type || [type].flat().includes(f.type))) ?? []);
  const ids = [...new Set(found.map((f) => f.id))];
  /** A name that was typed in full means its entity, also if nobody has clicked the suggestion. */
  function takeName() {
    const named = found.filter((f) => f.name?.toLowerCase() === value.trim().toLowerCase());
    const isOnlyAName = value.trim() !== "" && !ids.includes(value.trim());
    if (isOnlyAName && named.length === 1) props.onChange?.(named[0]!.id);
  }
  return (
    <Autocomplete onBlur={takeName} {...props} value={value} data={ids.length === 1 && ids[0] === value ? [] : ids} filter={({ options }) => options}
      renderOption={({ option }) => {
        const f = found.find((x) => x.id === option.value);
        return <span className="action"><span>{f?.name || option.value}</span><small>{[f?.type !== "key" && option.value, f && kindOf(f), f?.path.slice(1).join(" › ")].filter(Boolean).join(" · ")}</small></span>;
      }} />
  );
}
