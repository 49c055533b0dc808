// Asks before Escape, a click outside, Back, a link or a reload discards the changes in a form. Cancel and a dialog's
// Close say what they do, so they ask nothing. One guard serves every form of the page.
import { Button, Group, Modal, Text } from "@mantine/core";
import { spotlight } from "@mantine/spotlight";
import { useQueryClient } from "@tanstack/react-query";
import { useBlocker, type ShouldBlockFn } from "@tanstack/react-router";
import { useCallback, useEffect, useState } from "react";
import { isObjection } from "./CheckedSave";
import { dialogSelector, formAround, noteOutcome, unsavedForms, watchForms } from "./formChanges";
import { useFocusAfterDialogs } from "./useFocusAfterDialogs";

type Question = { discard: () => void; keep?: () => void; focused: Element | null };
type Navigation = Parameters<ShouldBlockFn>[0];

/** The parts of an address that only arrange a list, and so close no form. */
const listSettings = ["search", "sort", "order"];

/** Whether a form's own button is being pressed, which may lead on from the form. */
let isPressingButton = false;

/** Whether the latest address was typed or pasted. Such a step leaves a form without a question. */
let isAddressTyped = false;
addEventListener("popstate", ({ state }) => (isAddressTyped = state === null), { capture: true });

const isDialog = (form: Element) => form.matches(dialogSelector);
const hasUnsavedForms = () => unsavedForms().length > 0;

/** Whether a navigation takes a form off the screen without the form's asking for it. */
function discards({ action, current, next }: Navigation, form: Element, isSaving: boolean): boolean {
  const isThroughHistory = action !== "PUSH" && action !== "REPLACE";
  if (isThroughHistory) return !isAddressTyped;
  if (isSaving || isPressingButton) return false;
  if (current.pathname !== next.pathname) return true;
  if (isDialog(form)) return false; // a dialog covers its page, so only the dialog itself changes the query
  const before = current.search as Record<string, unknown>;
  const after = next.search as Record<string, unknown>;
  return Object.keys({ ...before, ...after }).some((n) => !listSettings.includes(n) && before[n] !== after[n]);
}

/** Whether Escape only closes a list of choices. */
function closesDropdown({ target }: KeyboardEvent): boolean {
  const marks = '[data-mantine-stop-propagation="true"], [data-mantine-escape-popover]';
  return target instanceof Element && !!target.closest(marks);
}

/** Whether Escape only closes the search, which opens above any form. */
const closesSearch = ({ target }: KeyboardEvent) =>
  target instanceof Element && !!target.closest(".mantine-Spotlight-content");

/** Follows the changes that forms submit. */
function useOutcomes() {
  const queries = useQueryClient();
  useEffect(
    () =>
      queries.getMutationCache().subscribe((event) => {
        if (event.type !== "updated") return;
        if (event.action.type === "error") noteOutcome(false);
        if (event.action.type === "success" && !isObjection(event.action.data)) noteOutcome(true);
      }),
    [queries],
  );
}

/** It must come before the page, so that it hears Escape before the page's dialogs do. */
export function DiscardGuard() {
  const queries = useQueryClient();
  const [question, setQuestion] = useState<Question>();
  useOutcomes();
  useFocusAfterDialogs();

  useEffect(() => {
    function askBeforeClosing(event: Event, dialog: Element) {
      event.stopImmediatePropagation();
      const discard = () => dialog.querySelector<HTMLElement>(".mantine-Modal-close")?.click();
      const focused = dialog.contains(document.activeElement) ? document.activeElement : dialog;
      setQuestion({ discard, focused });
    }
    function onKeyDown(event: KeyboardEvent) {
      if (event.key !== "Escape" || event.isComposing) return;
      const keepButton = document.querySelector<HTMLElement>("[data-keep-editing]");
      const dialog = unsavedForms().findLast(isDialog);
      if (keepButton) {
        event.stopImmediatePropagation();
        keepButton.click();
      } else if (dialog && closesSearch(event)) {
        event.stopImmediatePropagation();
        spotlight.close();
      } else if (dialog && !closesDropdown(event)) {
        askBeforeClosing(event, dialog);
      }
    }
    function onClick(event: MouseEvent) {
      const target = event.target as Element;
      const behind = target.closest(".mantine-Modal-overlay")?.parentElement?.querySelector(dialogSelector);
      if (behind && unsavedForms().includes(behind)) askBeforeClosing(event, behind);
      if (formAround(target.closest("button"))) {
        isPressingButton = true;
        setTimeout(() => (isPressingButton = false));
      }
    }
    const listening = new AbortController();
    const options = { capture: true, signal: listening.signal };
    watchForms(listening.signal);
    addEventListener("keydown", onKeyDown, options);
    addEventListener("click", onClick, options);
    return () => listening.abort();
  }, []);

  const shouldBlockFn = useCallback(
    (navigation: Navigation) => {
      if (!unsavedForms().some((form) => discards(navigation, form, queries.isMutating() > 0))) return false;
      return new Promise<boolean>((block) =>
        setQuestion({ discard: () => block(false), keep: () => block(true), focused: document.activeElement }),
      );
    },
    [queries],
  );
  useBlocker({ shouldBlockFn, enableBeforeUnload: hasUnsavedForms });

  if (!question) return null;
  function answer(then?: () => void) {
    setQuestion(undefined);
    (question?.focused as HTMLElement | null)?.focus();
    then?.();
  }
  return (
    <Modal
      opened
      onClose={() => answer(question.keep)}
      title="Discard your changes?"
      size="sm"
      zIndex={400}
      returnFocus={false}
    >
      <Text size="sm">Your changes in this form are not saved yet.</Text>
      <Group justify="end" gap="xs" mt="md">
        <Button variant="default" onClick={() => answer(question.keep)} data-autofocus data-keep-editing>
          Keep editing
        </Button>
        <Button color="red.9" onClick={() => answer(question.discard)}>
          Discard
        </Button>
      </Group>
    </Modal>
  );
}
