// A policy's lists of MCP tools, with the tools that the servers list to choose from.
import { Button, Group, SimpleGrid, TagsInput, Text } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { useAddress } from "../../address";
import type { Problem } from "../../api/client";
import { useMe } from "../../api/me";
import { testMCPServer, useMCPServers, type MCPServer } from "../../api/services";
import { Objected } from "../../parts/CheckedSave";
import { objectionOf } from "../../parts/ConnectionTest";
import { Failure, Note } from "../../parts/Say";
import type { Policy } from "./rules";

type Lists = NonNullable<Policy["tools"]>;

export function ToolChoices({ value: lists = {}, onChange }: { value?: Lists; onChange: (lists: Lists) => void }) {
  const { account } = useAddress();
  const me = useMe();
  const servers = useMCPServers().items?.filter((s, i, all) => all.findIndex((first) => first.id === s.id) === i) ?? []; // an own one hides the cluster's
  const listing = useMutation<Awaited<ReturnType<typeof testMCPServer>>, Problem, MCPServer>({ mutationFn: (s) => testMCPServer(s.own ? account : undefined, s.id!) });
  const askable = servers.filter((s) => (s.own ? me.holds("provider:write") : me.operates));
  const known = servers.flatMap((s) => [...new Set(["*", ...Object.keys(s.prices ?? {})])].map((tool) => `${s.id}/${tool}`));
  const objection = listing.data && objectionOf(listing.data);
  const toggle = (list: "allow" | "block", item: string) => {
    const without = { allow: (lists.allow ?? []).filter((x) => x !== item), block: (lists.block ?? []).filter((x) => x !== item) };
    onChange(lists[list]?.includes(item) ? without : { ...without, [list]: [...without[list], item] });
  };
  const choice = (list: "allow" | "block", label: string, item: string) => (
    <Button size="compact-xs" variant={lists[list]?.includes(item) ? "filled" : "default"} color={list === "block" ? "red.9" : undefined} aria-pressed={!!lists[list]?.includes(item)} aria-label={`${label} ${item}`} onClick={() => toggle(list, item)}>{label}</Button>
  );
  return (
    <>
      <SimpleGrid cols={{ base: 1, sm: 2 }} verticalSpacing="sm">
        <TagsInput label="Allowed MCP tools" placeholder={lists.allow?.length ? "" : "All, or e.g. exa/search"} data={known} value={lists.allow ?? []} onChange={(allow) => onChange({ ...lists, allow })} />
        <TagsInput label="Blocked MCP tools" placeholder={lists.block?.length ? "" : "e.g. */delete_*"} data={known} value={lists.block ?? []} onChange={(block) => onChange({ ...lists, block })} />
      </SimpleGrid>
      {askable.length > 0 && (
        <Group gap={6}>
          <Text size="xs" c="dimmed">List the tools of</Text>
          {askable.map((s) => <Button key={s.id} variant="light" size="compact-xs" aria-label={`List the tools of ${s.id}`} loading={listing.isPending && listing.variables.id === s.id} onClick={() => listing.mutate(s)}>{s.id}</Button>)}
        </Group>
      )}
      <Failure error={listing.error} />
      {objection && <Objected to={objection} />}
      {listing.data?.ok && !listing.data.tools?.length && <Note>This server lists no tools.</Note>}
      {!!listing.data?.tools?.length && (
        <ul className="tool-list" aria-label="Tools">
          {listing.data.tools.map((t) => (
            <li key={t.name}>
              <span className="action"><b>{t.name}</b><small className="cut" title={t.description}>{t.description}</small></span>
              <Button.Group>{choice("allow", "Allow", `${listing.variables.id}/${t.name}`)}{choice("block", "Block", `${listing.variables.id}/${t.name}`)}</Button.Group>
            </li>
          ))}
        </ul>
      )}
    </>
  );
}
