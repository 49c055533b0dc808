// Members from a spreadsheet: what it would change, and then what it has changed.
import { Alert, Button, Group, Modal, Stack, Table, Tabs, Text } from "@mantine/core";
import { IconDownload } from "@tabler/icons-react";
import { useState } from "react";
import { node, post, type Problem, type Schemas } from "../../api/client";
import { saveCSV } from "../../api/csv";
import { useAccount, useChange } from "../../api/queries";
import { useNameOfRole } from "../../api/roles";
import { usePlacesOfType } from "../../api/teams";
import { count } from "../../api/words";
import { Check } from "../../parts/controls";
import { flags, quote, Same } from "../../parts/Same";
import { Failure, Note, Waiting } from "../../parts/Say";
import { useUpload } from "../../parts/useUpload";
import { useDryRun } from "../statements/booking";

type Result = Schemas["ImportedMembers"];

const maxFileMiB = 8;
const shownRows = 500;

/** In the order in which they need attention. */
const actions = {
  failed: "Failed",
  removed: "Removed",
  invited: "Invited",
  moved: "Moved",
  changed: "New role",
  missing: "Missing",
  unchanged: "Unchanged",
};

const importMembers = (account: string, body: Schemas["MemberImport"]) =>
  post("/v1/accounts/{account}/member-imports", { account }, body);

export function Import({ close }: { close: () => void }) {
  const [result, setResult] = useState<Result>();
  return (
    <Modal opened onClose={close} title="Import members" size="xl" closeOnClickOutside={!result}>
      {result ? <Imported result={result} close={close} /> : <Form done={setResult} close={close} />}
    </Modal>
  );
}

function Form({ done, close }: { done: (result: Result) => void; close: () => void }) {
  const { id: account } = useAccount();
  const advice = "Delete the columns that are not needed, or save the file as CSV.";
  const { file, field } = useUpload(maxFileMiB, ".csv,.tsv,.txt,.xlsx,text/csv", advice);
  const [removes, setRemoves] = useState(false);
  const [reinvite, setReinvite] = useState(false);
  const body = { file: file?.content, remove_missing: removes, reinvite };
  const save = useChange((_: void, a) => importMembers(a, body), done);
  const isReady = file?.content !== undefined && !save.isPending;
  const preview = useDryRun([file?.at, removes, reinvite], isReady, () =>
    importMembers(account, { ...body, dry_run: true }),
  );
  const changes = preview.data?.items.filter((m) => m.action !== "unchanged" && m.action !== "missing") ?? [];
  const removed = changes.filter((m) => m.action === "removed").length;
  const options = flags({ "remove-missing": removes, reinvite });
  return (
    <Stack gap="sm">
      <Note>
        Choose a CSV or Excel file with the columns email, name, team and role, or an export from your directory. Only
        the email is required, and an empty cell changes nothing. You see the changes before they are made.
      </Note>
      {field}
      {preview.isLoading && <Waiting rows={3} />}
      <WrongRows error={preview.error ?? save.error} />
      {preview.data && <Changes of={preview.data} />}
      <Check
        label="Remove members who are not in the file"
        description="Removing a member permanently stops their personal keys from working. The import keeps anyone who is managed through SCIM or has a role other than Member."
        checked={removes}
        onChange={setRemoves}
      />
      <Check label="Reinvite those who have not accepted" checked={reinvite} onChange={setReinvite} />
      <Group justify="end" gap="xs" className="form-buttons">
        <Button variant="default" onClick={close}>
          Cancel
        </Button>
        <Button
          color={removed ? "red" : undefined}
          disabled={!changes.length && !preview.data?.cost_centers}
          loading={save.isPending}
          onClick={() => save.mutate()}
        >
          {removed ? `Import, and remove ${count(removed, "member")}` : "Import"}
        </Button>
      </Group>
      <Same
        cli={`member import ${quote(account)} ${quote(file?.name ?? "FILE")}${options}`}
        call={{ method: "POST", path: `/v1/accounts/${account}/member-imports`, body: { ...body, file: "…" } }}
      />
    </Stack>
  );
}

function WrongRows({ error }: { error: Problem | null }) {
  if (!error?.errors?.length) return <Failure error={error} />;
  return (
    <Alert role="alert" color="red" variant="light" p="sm" className="objection">
      <b>Nothing was imported. Fix this, and choose the file again:</b>
      {error.errors.map((e) => (
        <div key={e.field}>{e.message}</div>
      ))}
    </Alert>
  );
}

function Changes({ of }: { of: Result }) {
  const groups = Object.entries(actions)
    .map(([action, label]) => ({ action, label, people: of.items.filter((m) => m.action === action) }))
    .filter((g) => g.people.length);
  const lists = {
    "Account-wide roles": of.account_roles ?? [],
    "New teams": of.new_teams,
    "Cost centers": of.cost_centers ?? [],
    Columns: of.columns ?? [],
    "Ignored columns": of.ignored_columns,
    Note: of.notes,
  };
  return (
    <>
      <Tabs defaultValue={groups[0]?.action} keepMounted={false}>
        <Tabs.List>
          {groups.map((g) => (
            <Tabs.Tab key={g.action} value={g.action}>
              {g.label} {g.people.length.toLocaleString("en")}
            </Tabs.Tab>
          ))}
        </Tabs.List>
        {groups.map((g) => (
          <Tabs.Panel key={g.action} value={g.action} mah={260} tabIndex={0} style={{ overflowY: "auto" }}>
            <People all={g.people} />
          </Tabs.Panel>
        ))}
      </Tabs>
      {Object.entries(lists)
        .filter(([, items]) => items.length)
        .map(([title, items]) => (
          <Text key={title} size="sm">
            <b>{title}:</b> {items.join(", ")}
          </Text>
        ))}
    </>
  );
}

function People({ all }: { all: Result["items"] }) {
  const nameOfRole = useNameOfRole();
  const places = [usePlacesOfType("project"), usePlacesOfType("team")].flatMap((q) => q.data ?? []);
  /** A row names its team, and an import gives an admin's role at the project above a team. */
  function placeOf(name?: string) {
    const named = places.find((p) => (p.name || p.id) === name);
    return named?.type === "team" ? named.parent : named?.id;
  }
  return (
    <Table fz="sm" verticalSpacing={3} style={{ overflowWrap: "anywhere" }}>
      {all.length > shownRows && <Table.Caption>And {count(all.length - shownRows, "other")}.</Table.Caption>}
      <Table.Thead>
        <Table.Tr>
          <Table.Th>Person</Table.Th>
          <Table.Th>Team</Table.Th>
          <Table.Th>Details</Table.Th>
        </Table.Tr>
      </Table.Thead>
      <Table.Tbody>
        {all.slice(0, shownRows).map((m) => (
          <Table.Tr key={m.email}>
            <Table.Td>
              {m.name} <span className="dim">{m.email}</span>
            </Table.Td>
            <Table.Td>{m.from ? `${m.from} → ${m.team}` : m.team}</Table.Td>
            <Table.Td>
              {[m.role && nameOfRole(m.role, placeOf(m.team) ?? undefined), m.note].filter(Boolean).join("; ")}
            </Table.Td>
          </Table.Tr>
        ))}
      </Table.Tbody>
    </Table>
  );
}

function Imported({ result, close }: { result: Result; close: () => void }) {
  const invited = result.items.filter((m) => m.invitation);
  const links = invited
    .filter((m) => m.invitation?.link)
    .map((m) => [m.email, m.name, new URL(m.invitation!.link!, `${node}/`).href]);
  const mailed = invited.length - links.length;
  const hasFailed = result.items.some((m) => m.action === "failed");
  return (
    <Stack gap="sm">
      <Alert role="status" color={hasFailed ? "orange" : "teal"} variant="light" p="sm">
        {hasFailed ? "Some rows were not saved. Import the file again." : "The file is imported."}
        {mailed > 0 && ` ${count(mailed, "invitation is", "invitations are")} on the way by email.`}
        {links.length > 0 &&
          ` No mail was sent to ${count(links.length, "person", "people")}, so pass on their links. You can download them only now.`}
      </Alert>
      <Changes of={result} />
      <Group justify="end" gap="xs">
        {links.length > 0 && (
          <Button
            leftSection={<IconDownload size={15} />}
            onClick={() => saveCSV("invitations.csv", [["email", "name", "link"], ...links])}
          >
            Download the links
          </Button>
        )}
        <Button variant={links.length ? "default" : undefined} onClick={close}>
          Done
        </Button>
      </Group>
    </Stack>
  );
}
