// Merges a price file into the imported prices.
import { Alert, Button, Code, FileButton, Group, Modal, Stack, Text } from "@mantine/core";
import { useRef } from "react";
import { sendText, type Schemas } from "../../api/client";
import { explain } from "../../api/problems";
import { useChange } from "../../api/queries";
import { count } from "../../api/words";
import { quote, Same } from "../../parts/Same";
import { Warnings } from "../../parts/Say";

const maxFileBytes = 32 << 20; // the node's limit; a browser reports a larger upload as a lost connection
const maxIgnoredShown = 5;

/** The file goes as it is, so that the node's line numbers are the file's. */
async function merge(file: File) {
  if (file.size > maxFileBytes) throw new Error("The file is larger than 32 MiB. Split it, and import the parts one by one.");
  return (await sendText("PATCH", "/v1/prices", file)) as Schemas["StoredPrices"];
}

export function Import({ close }: { close: () => void }) {
  const reset = useRef<() => void>(null);
  const { mutate, data, error, variables: file, isPending } = useChange(merge);
  const choose = (chosen: File | null) => {
    if (chosen) mutate(chosen);
    reset.current?.(); // the same file can be chosen again once it is fixed
  };
  const faults = error && (error instanceof Error ? [error.message] : explain(error).lines);
  return (
    <Modal opened onClose={close} title="Import prices" size="lg">
      <Stack gap="sm">
        <Text size="sm">Choose a JSON file in the format of LiteLLM’s <Code>model_prices_and_context_window.json</Code>, at most 32 MiB. Its models are added or updated for all accounts. Other models keep their prices, and overrides still take precedence.</Text>
        {faults && (
          <Alert role="alert" color="red" variant="light" p="sm" title={`${file?.name} was not imported`}>
            <ul className="says">{faults.map((fault) => <li key={fault}>{fault}</li>)}</ul>
          </Alert>
        )}
        {data && (
          <Alert role="status" color="teal" variant="light" p="sm" title={`${file.name} was imported`}>
            The imported prices now cover {count(data.models, "model")}.
            {data.ignored.length > 0 && ` Bursar ignores ${count(data.ignored.length, "price field")} in the file: ${data.ignored.slice(0, maxIgnoredShown).map((i) => i.field).join(", ")}${data.ignored.length > maxIgnoredShown ? ", …" : "."}`}
          </Alert>
        )}
        <Warnings of={data?.warnings} />
        {data?.without_price && (
          <Alert color="yellow" variant="light" p="sm" title="Some models in the file have no price">
            {data.without_price.slice(0, maxIgnoredShown).join(", ")}{data.without_price.length > maxIgnoredShown && ", …"}:
            these entries replace any built-in price, so calls to these models are refused wherever a dollar budget is set to
            “Refuse calls”.
          </Alert>
        )}
        <Group justify="end">
          <Button variant="default" onClick={close}>{data ? "Done" : "Cancel"}</Button>
          <FileButton resetRef={reset} onChange={choose} accept="application/json,.json">{(props) => <Button {...props} loading={isPending} data-autofocus>Choose a file and import</Button>}</FileButton>
        </Group>
        <Same cli={`prices import ${quote(file?.name ?? "FILE")}`} call={{ method: "PATCH", path: "/v1/prices", body: { MODEL: { input_cost_per_token: 0.0000025, output_cost_per_token: 0.00001 } } }} />
      </Stack>
    </Modal>
  );
}
