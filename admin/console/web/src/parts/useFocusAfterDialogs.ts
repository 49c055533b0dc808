// Returns the focus to where it was before a dialog opened. Mantine does so only for a dialog that stays mounted, and
// the console's dialogs are unmounted when they close.
import { useEffect } from "react";
import { dialogSelector } from "./formChanges";

/** Fields are left out, because some open a list of choices when they get the focus. */
const openerSelector = 'button, a, [role="row"]';

export function useFocusAfterDialogs() {
  useEffect(() => {
    /** What has had the focus, oldest first. If an opener is gone, the element before it gets the focus. */
    let visited: HTMLElement[] = [];
    let dialog: Element | undefined;

    const removals = new MutationObserver(() => {
      if (dialog?.isConnected) return;
      removals.disconnect();
      if (document.activeElement !== document.body) return;
      const remaining = [...document.querySelectorAll(dialogSelector)].at(-1) ?? document.body;
      visited.findLast((element) => remaining.contains(element))?.focus({ preventScroll: true });
    });

    function noteFocus({ target }: FocusEvent) {
      if (!(target instanceof HTMLElement)) return;
      visited = visited.filter((element) => element.isConnected && element !== target);
      if (target.matches(openerSelector)) visited.push(target);
      const around = target.closest(dialogSelector);
      if (!around) return;
      dialog = around;
      removals.observe(document.body, { childList: true, subtree: true });
    }

    addEventListener("focusin", noteFocus);
    return () => {
      removeEventListener("focusin", noteFocus);
      removals.disconnect();
    };
  }, []);
}
