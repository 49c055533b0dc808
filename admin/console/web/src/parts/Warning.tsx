// A form has one box of warnings, beside its buttons. Whatever warns, anywhere in the form, is drawn there.
import { createContext, useContext, type ReactNode } from "react";
import { createPortal } from "react-dom";

type Box = { element?: HTMLElement | null; place?: (element: HTMLElement | null) => void };

export const WarningBox = createContext<Box>({});

/** Outside a form, a warning is a box of its own. */
export function Warning({ role = "status", children }: { role?: string; children: ReactNode }) {
  const { element } = useContext(WarningBox);
  const warning = <div role={role}>{children}</div>;
  return element ? createPortal(warning, element) : <div className="warnings">{warning}</div>;
}
