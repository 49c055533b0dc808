// A preview is drawn between a form's fields and its buttons. In a long form the buttons stay in view, and of the preview
// only the warnings stay with them, so that it does not cover the fields.
import { useCallback, useSyncExternalStore } from "react";
import { createPortal } from "react-dom";
import type { Call, Write } from "../api/edit";
import { WritePreview } from "./Preview";

/** The POSTs that the node can preview, and that stop or free callers. */
const actions = /\/(move|archive|unarchive|enable|disable|freeze|unfreeze)$/;
const settings = /^\/v1\/(accounts|capabilities|entity-types|providers|mcp-servers|cost-reports|prices)\b/;
const wholeAccount = /^\/v1\/accounts\/[^/]+$/;
const onePolicy = /\/policies\/[^/]+$/;

/** Of several writes, the node gives these warnings only for the last. A policy comes before its binding. */
const ofLastWrite = ["matches_nothing", "cleared", "small_amount", "advice"];

function hasPreview({ method, path }: Call): boolean {
  const contactsIssuer = method === "PUT" && path.includes("/identity-providers/"); // which may be half typed
  if (!settings.test(path) || contactsIssuer) return false;
  if (method === "POST") return actions.test(path);
  if (method === "DELETE") return !wholeAccount.test(path);
  return method === "PUT";
}

/** The row with a form's submit button, or that of a dialog's buttons. */
function buttonsNear(footer: HTMLElement): Element | undefined {
  const submit = footer.closest("form")?.querySelector(".form-buttons > button, [type=submit]");
  const ofDialog = footer.closest(".mantine-Modal-body") && footer.previousElementSibling;
  const row = submit?.parentElement ?? ofDialog;
  return row?.matches(".mantine-Group-root") ? row : undefined;
}

/** Whether the form lacks input that it needs. Its calls then have stand-ins, such as a limit of 0, which nobody has chosen. */
function useIsIncomplete(form: HTMLFormElement | null): boolean {
  const subscribe = useCallback(
    (notify: () => void) => {
      const observer = new MutationObserver(notify);
      if (form)
        observer.observe(form, { subtree: true, childList: true, attributeFilter: ["disabled", "data-loading"] });
      return () => observer.disconnect();
    },
    [form],
  );
  return useSyncExternalStore(subscribe, () => !!form?.querySelector("[type=submit]:disabled:not([data-loading])"));
}

export function FormPreview({ calls, footer }: { calls: Call[]; footer: HTMLElement }) {
  const isIncomplete = useIsIncomplete(footer.closest("form"));
  const writes = calls
    .filter(hasPreview)
    .map(({ method, path, from, create_only, body }) => ({ method, path, from, create_only, body }) as Write);
  const last = writes.pop();
  const buttons = buttonsNear(footer);
  if (!last || !buttons || isIncomplete) return null;
  const saysItsPurpose = last.method !== "PUT" || calls.length > 1; // a dialog's or a task's own text does
  return createPortal(
    <div className="form-preview">
      <WritePreview write={writes.find((w) => onePolicy.test(w.path))} only={ofLastWrite} />
      <WritePreview write={{ ...last, with: writes.length ? writes : undefined }} surprisesOnly={saysItsPurpose} />
    </div>,
    buttons.parentElement!.querySelector(":scope > .preview-place") ?? buttons,
  );
}
