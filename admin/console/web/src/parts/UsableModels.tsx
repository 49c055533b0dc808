// The models that a member may use, what they cost, and a line that calls one.
import { Text, UnstyledButton } from "@mantine/core";
import { IconSearch } from "@tabler/icons-react";
import { useState } from "react";
import type { Activity } from "../api/activity";
import { finePlaces } from "../api/amount";
import type { Schemas } from "../api/client";
import { useMe } from "../api/me";
import { Amount } from "./Amount";
import { Card } from "./Card";
import { Field } from "./controls";
import { Copyable, quote } from "./Same";
import { Note } from "./Say";
import "./usable-models.css";

type Model = Schemas["UsableModel"];

/** A longer list gets a search field. */
const shortList = 8;

const cent = 10_000_000;

function callOf({ model, path }: Model, gateway: string): string {
  const messages = [{ role: "user", content: "Hello" }];
  const body = path === "/v1/responses" ? { model, input: "Hello" } : path === "/v1/messages" ? { model, max_tokens: 256, messages } : { model, messages };
  const version = path === "/v1/messages" ? ' -H "anthropic-version: 2023-06-01"' : "";
  return `curl ${quote(gateway + path)} -H "Authorization: Bearer YOUR_KEY"${version} --json ${quote(JSON.stringify(body))}`;
}

/** own: they are the models of whoever is signed in. */
export function UsableModels({ of: { models, calls, places: keyPlaces, keys }, own }: { of: Activity; own?: boolean }) {
  const { gateway } = useMe();
  const [search, setSearch] = useState("");
  const [picked, pick] = useState<string>();
  const found = models.items.filter((m) => m.model.toLowerCase().includes(search.trim().toLowerCase()));
  const chosen = found.find((m) => m.model === picked) ?? found[0];
  const hasFractions = models.items.some((m) => Number(m.input) % cent || Number(m.output) % cent);
  const places = hasFractions ? finePlaces : 2;
  const pastes = own && gateway;
  const rules = models.policies.flatMap((p) => [p.allow?.length && `Allowed only: ${p.allow.join(", ")}.`, p.block?.length && `Blocked: ${p.block.join(", ")}.`]).filter(Boolean).join(" ");
  const tools = models.items.length > shortList && <Field size="xs" type="search" w={150} aria-label="Find a model" placeholder="Find a model" leftSection={<IconSearch size={14} />} value={search} onChange={setSearch} />;
  const canCall = keyPlaces.length > 0 || keys.some((k) => k.key.status === "active");
  const unlisted = models.served.length || calls.length ? "The console cannot list the providers’ models. The gateway lists them at /v1/models." : "No provider is connected yet.";
  const none = canCall ? unlisted : `Models show here once ${own ? "you" : "they"} have a role that can make calls.`;
  return (
    <Card title="Models" places={places} note={models.items.length > 0 && "per 1M tokens"} tools={tools}>
      {models.items.length === 0 ? <Note>{none}</Note> : (
        <div className="usable-models" tabIndex={0} role="group" aria-label="Models and prices">
          <table aria-label="Models">
            <thead><tr><th scope="col">Model</th><th scope="col">Input</th><th scope="col">Output</th></tr></thead>
            <tbody>
              {found.map((m) => (
                <tr key={m.model} className={pastes && m === chosen ? "chosen" : undefined}>
                  <th scope="row">{pastes ? <UnstyledButton aria-pressed={m === chosen} onClick={() => pick(m.model)}>{m.model}</UnstyledButton> : m.model}</th>
                  {m.input === null && m.output === null ? <td colSpan={2} className="dim">No price</td> : <><td><Amount capability="usd" value={m.input} /></td><td><Amount capability="usd" value={m.output} /></td></>}
                </tr>
              ))}
              {!found.length && <tr><td colSpan={3} className="nothing">No model matches</td></tr>}
            </tbody>
          </table>
        </div>
      )}
      {pastes && chosen && <><Text size="xs" c="dimmed" mt="sm" mb={4}>Call {chosen.model}:</Text><Copyable text={callOf(chosen, gateway)} label={`Command to call ${chosen.model}`} /></>}
      {rules && <Text size="xs" c="dimmed" mt="sm">{rules}</Text>}
    </Card>
  );
}
