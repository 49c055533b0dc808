// The one picker of entities and keys. It shows names, and its value has ids. Text that names nothing stays in the value
// as it was typed, so a form never saves as if the field were empty.
import { CloseButton, Combobox, InputBase, Pill, PillsInput, useCombobox, type TextInputProps } from "@mantine/core";
import { useCallbackRef, useDebouncedValue } from "@mantine/hooks";
import { useState, type ChangeEvent, type KeyboardEvent } from "react";
import { useAddress } from "../address";
import { get, type Schemas } from "../api/client";
import { useMe } from "../api/me";
import { loadName, useDistinctNames, useNames } from "../api/names";
import { useAsk } from "../api/queries";
import { withHints } from "../api/secrets";
import { kindOf } from "../api/words";

type Types = string | string[] | undefined;
type Option = Pick<Schemas["Found"], "id" | "name" | "type" | "path">;

const mostOffered = 50;

/** The entities of a type among the account's first ones, to offer before anything is typed. all: there are no others. */
export function useFirstOfType(type: Types) {
  const reads = useMe().can("entity:read");
  const { data } = useAsk(
    ["first entities"],
    (account) => get("/v1/accounts/{account}/entities", { account }, { limit: 500 }),
    { enabled: !!type && reads, refetchInterval: false },
  );
  return {
    items: data?.items.filter((e) => [type].flat().includes(e.type) && !e.archived) ?? [],
    all: !!data && !data.next,
  };
}

/** What a field without a type offers before anything is typed: teams and projects, and then the first other places. */
function useFirstPlaces(isWanted: boolean) {
  const reads = useMe().can("entity:read");
  async function read(account: string) {
    const ofType = (type?: string) => get("/v1/accounts/{account}/entities", { account }, { type, limit: mostOffered });
    const pages = await Promise.all([ofType("team"), ofType("project"), ofType()]);
    const places = pages.flatMap((page) => page.items).filter((e) => e.type !== "key" && !e.archived);
    return [...new Map(places.map((e) => [e.id, e])).values()];
  }
  return useAsk(["first places"], read, { enabled: isWanted && reads, refetchInterval: false }).data ?? [];
}

/** `meant` has the ids that the whole text can stand for. */
type Matches = { text: string; options: Option[]; meant: string[] };

async function findMatches(account: string, text: string, type: Types, searches: boolean): Promise<Matches> {
  const [found, ofID] = await Promise.all([
    searches ? get("/v1/accounts/{account}/search", { account }, { text, limit: mostOffered }) : undefined,
    loadName(account, text), // the search leaves out what is archived
  ]);
  const isOfType = (f: Option) => !type || [type].flat().includes(f.type);
  const all = found?.items.filter((f) => f.kind !== "event" && isOfType(f)) ?? [];
  const options = [...new Map(all.map((f) => [f.id, f])).values()];
  const isID = ofID?.kind === "entity" || ofID?.kind === "key";
  const named = options.filter((f) => f.name.toLowerCase() === text.toLowerCase());
  return { text, options, meant: isID ? [text] : named.map((f) => f.id) };
}

function problemOf({ text, options, meant }: Matches): string {
  if (meant.length > 1) return `“${text}” has several matches. Choose one from the list.`;
  if (options.length > 0) return `“${text}” is only part of a name. Choose from the list.`;
  return `Nothing is called “${text}”. Check the spelling.`;
}

type Look = Pick<
  TextInputProps,
  | "label"
  | "aria-label"
  | "description"
  | "placeholder"
  | "error"
  | "required"
  | "disabled"
  | "size"
  | "w"
  | "flex"
  | "mb"
>;

type Common = Look & {
  /** Only entities of these types are offered. */
  type?: Types;
  "data-autofocus"?: boolean;
};

type OneProps = Common & {
  value: string;
  onChange: (id: string) => void;
  /** Is called with an id that exists, and with "" when the field is emptied. */
  onChosen?: (id: string) => void;
  clearable?: boolean;
};

export function EntityField({ value, onChange, ...props }: OneProps) {
  return <Picker {...props} value={value ? [value] : []} onChange={(ids) => onChange(ids[0] ?? "")} />;
}

type ManyProps = Common & { value: string[]; onChange: (ids: string[]) => void };

export const EntitiesField = (props: ManyProps) => <Picker {...props} many />;

type Props = ManyProps & Pick<OneProps, "onChosen" | "clearable"> & { many?: boolean };

function Picker({ value, onChange, onChosen, many, type, clearable, ...look }: Props) {
  const { account } = useAddress();
  const searches = useMe().can("entity:read");
  const combobox = useCombobox({ onDropdownClose: () => combobox.resetSelectedOption() });
  const [typed, setTyped] = useState("");
  const [problem, setProblem] = useState<string>();
  const text = typed.trim() === value.at(-1) ? typed.trim() : ""; // the form may have replaced the value
  const chosen = text ? value.slice(0, -1) : value;
  const kept = many ? chosen : [];

  const [asked] = useDebouncedValue(text, 120);
  const find = (wanted: string) => findMatches(account, wanted, type, searches);
  const matches = useAsk(["matches", asked, type], () => find(asked), {
    enabled: asked !== "",
    refetchInterval: false,
  }).data;
  const firstOfType = useFirstOfType(type).items;
  const firstPlaces = useFirstPlaces(!type && combobox.dropdownOpened && !text);
  const first = (type ? firstOfType : firstPlaces)
    .slice(0, mostOffered)
    .map((e): Option => ({ ...e, name: e.name ?? "", path: e.parent ? [e.parent] : [] }));
  const options = (text ? (matches?.options ?? []) : first).filter((option) => !kept.includes(option.id));
  const name = useDistinctNames(chosen);

  function write(input: string) {
    const next = withHints(input);
    setTyped(next);
    setProblem(undefined);
    onChange(next.trim() ? [...kept, next.trim()] : kept);
    if (next === "") onChosen?.("");
    combobox.resetSelectedOption();
  }
  function choose(id: string) {
    setTyped("");
    setProblem(undefined);
    onChange([...new Set([...kept, id])]);
    onChosen?.(id);
    combobox.closeDropdown();
  }
  const accept = useCallbackRef((found: Matches) => {
    if (found.text !== text) return; // the text has changed since
    if (found.meant.length === 1) choose(found.meant[0]!);
    else setProblem(problemOf(found));
  });
  /** A name that was typed in full means its entity, also if nobody has clicked the suggestion. */
  function finish() {
    if (!text) return;
    if (matches?.text === text) accept(matches);
    else find(text).then(accept, () => setProblem("The search failed. Please retry."));
  }
  function onKeyDown(e: KeyboardEvent) {
    const isOnOption = combobox.dropdownOpened && combobox.getSelectedOptionIndex() >= 0;
    if (e.key === "Enter" && text && !isOnOption) {
      e.preventDefault(); // the form waits for the id
      finish();
    }
    if (e.key === "Backspace" && many && !text) onChange(chosen.slice(0, -1));
  }
  const { placeholder, "aria-label": ariaLabel, "data-autofocus": autofocus, ...frame } = look;
  const nameOfChosen = many ? "" : name(chosen[0] ?? "");
  const input = {
    value: text ? typed : nameOfChosen,
    placeholder,
    maxLength: 128,
    "aria-label": ariaLabel,
    "data-autofocus": autofocus,
    onChange: (e: ChangeEvent<HTMLInputElement>) => {
      write(e.currentTarget.value);
      combobox.openDropdown();
    },
    onClick: () => combobox.openDropdown(),
    onBlur: () => {
      combobox.closeDropdown();
      finish();
    },
    onKeyDown,
  };
  const error = look.error || (text && problem);
  const clear = clearable && value.length > 0 && <CloseButton size="sm" aria-label="Clear" onClick={() => write("")} />;
  const hasNoChoice = options.every((option) => option.id === text);
  return (
    <Combobox
      store={combobox}
      size={look.size}
      width="max-content"
      position="bottom-start"
      offset={error ? 28 : 8}
      onOptionSubmit={choose}
    >
      {many ? (
        <Combobox.DropdownTarget>
          <PillsInput {...frame} error={error}>
            <Pill.Group>
              {chosen.map((id) => (
                <Pill key={id} withRemoveButton onRemove={() => onChange(value.filter((other) => other !== id))}>
                  {name(id)}
                </Pill>
              ))}
              <Combobox.EventsTarget withExpandedAttribute>
                <PillsInput.Field {...input} />
              </Combobox.EventsTarget>
            </Pill.Group>
          </PillsInput>
        </Combobox.DropdownTarget>
      ) : (
        <Combobox.Target withExpandedAttribute>
          <InputBase {...frame} {...input} error={error} rightSection={clear} />
        </Combobox.Target>
      )}
      <Combobox.Dropdown hidden={hasNoChoice} miw={220} maw="min(26rem, 92vw)">
        {combobox.dropdownOpened && <Options of={options} />}
      </Combobox.Dropdown>
    </Combobox>
  );
}

/** Each option has a key's owner and the places above it. Entities that share these and a name also have their id. */
function Options({ of: options }: { of: Option[] }) {
  const { account } = useAddress();
  const { name, details } = useNames(options.flatMap((option) => [option.id, ...option.path]));
  const nameOfPlace = useDistinctNames(options.flatMap((option) => option.path));
  const labelOf = (option: Option) => (details(option.id) ? name(option.id) : option.name || name(option.id));
  function detailOf(option: Option) {
    const above = option.path.filter((id) => id !== account).map(nameOfPlace);
    const isTwin = (other: Option) =>
      other !== option && other.name === option.name && other.path.at(-1) === option.path.at(-1);
    const needsID = option.type !== "key" && options.some(isTwin);
    return [kindOf(option), above.join(" › "), needsID && option.id].filter(Boolean).join(" · ");
  }
  return (
    <Combobox.Options aria-label="Matches" mah={260} style={{ overflowY: "auto" }}>
      {options.map((option) => (
        <Combobox.Option key={option.id} value={option.id}>
          <span className="action">
            <span>{labelOf(option)}</span>
            <small>{detailOf(option)}</small>
          </span>
        </Combobox.Option>
      ))}
    </Combobox.Options>
  );
}
