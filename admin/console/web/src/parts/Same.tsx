import { ActionIcon, CopyButton, SegmentedControl, Tooltip } from "@mantine/core";
import { IconCheck, IconCopy } from "@tabler/icons-react";
import { useState } from "react";
import { node } from "../api/client";
import { toJSON } from "../api/amount";
import { useMe } from "../api/me";
import { place } from "../place";
import type { Call } from "../api/edit";
import { FormPreview } from "./FormPreview";

/** A word as a shell takes it. */
export const quote = (word: string) => (/^(?!=)[\w@%+=:,./-]+$/.test(word) ? word : `'${word.replace(/'/g, `'\\''`)}'`);

/** A command's last argument, which others may have chosen: one that begins with a dash must not be read as a flag. */
export const lastArgument = (word: string) => `${word.startsWith("-") ? "-- " : ""}${quote(word)}`;

/** Flags of a command. A list repeats its flag, true is the flag alone, and what is empty is left out. */
export const flags = (all: Record<string, string | string[] | number | boolean | null | undefined>) =>
  Object.entries(all).flatMap(([name, values]) => [values].flat().filter(Boolean).map((v) => ` --${name}${v === true ? "" : `${String(v).startsWith("-") ? "=" : " "}${quote(String(v))}`}`)).join("");

/** The flag for a command that states all of a form. `from` is what the form began with, if it changes a stored setting. */
export const replacing = ({ from }: { from?: unknown }) => flags({ replace: from !== undefined });

const curl = ({ method, path, body, data, create_only: createOnly }: Call, dataPlane = "http://DATA_PLANE") =>
  `curl -s ${method === "GET" ? "" : `-X ${method} `}${quote((data ? dataPlane : node) + path)} -H "Authorization: Bearer $BURSAR_TOKEN"${createOnly ? " -H 'If-None-Match: *'" : ""}${body === undefined ? "" : ` -d ${quote(toJSON(body))}`}`;

type Props = {
  cli?: string;
  call: Call;
  further?: Call[];
  title?: string;
  open?: boolean;
  /** The form draws a preview of its own. */
  previewed?: boolean;
};

/**
 * The same as a form does, for a shell: as a command of bursar, and as the call of the API. It starts collapsed, unless it is all that a page has to offer.
 * In a form or a dialog, it also shows what the node says that the calls would change, above the buttons.
 */
export function Same({ cli, call, further = [], title = "CLI equivalent", open, previewed }: Props) {
  const { dataPlane } = useMe();
  const [as, setAs] = useState("bursar");
  const [footer, setFooter] = useState<HTMLElement | null>(null);
  const preview = footer && !previewed && <FormPreview calls={[call, ...further]} footer={footer} />;
  if (place.root) return <span hidden ref={setFooter}>{preview}</span>; // a customer has no shell
  const text = cli && as === "bursar" ? `bursar ${cli}` : [call, ...further].map((one) => curl(one, dataPlane)).join(" && ");
  return (
    <>
      {preview}
      <details className="same" open={open} ref={setFooter}>
        <summary>{title}</summary>
        {cli && <SegmentedControl size="xs" mb={6} aria-label="As" value={as} onChange={setAs} data={["bursar", "curl"]} />}
        <Copyable text={text} />
      </details>
    </>
  );
}

/** A command that can be copied. */
export function Copyable({ text, label }: { text: string; label?: string }) {
  return (
    <div className="code">
      <code aria-label={label}>{text}</code>
      <CopyButton value={text}>
        {({ copied, copy }) => (
          <Tooltip label={copied ? "Copied" : "Copy"}>
            <ActionIcon variant="subtle" color={copied ? "teal" : "gray"} size="sm" aria-label={copied ? "Copied" : "Copy"} onClick={copy}>
              {copied ? <IconCheck size={14} /> : <IconCopy size={14} />}
            </ActionIcon>
          </Tooltip>
        )}
      </CopyButton>
    </div>
  );
}
