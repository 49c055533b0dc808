// A form's one disclosure, for the fields that most people leave as they are.
import { Stack } from "@mantine/core";
import { useLayoutEffect, useRef, type ReactNode } from "react";

type Props = {
  /** A field inside differs from its default. */
  isSet?: boolean;
  /** A field inside shows an error. */
  hasError?: boolean;
  children: ReactNode;
};

/** It opens by itself, and only the user closes it, so a field that is emptied stays in view. */
export function More({ isSet, hasError, children }: Props) {
  const details = useRef<HTMLDetailsElement>(null);
  function open() {
    details.current!.open = true;
  }
  useLayoutEffect(() => {
    if (isSet || hasError) open();
  }, [isSet, hasError]);
  // The browser cannot point at an invalid field that is hidden.
  return (
    <details className="proof" ref={details} onInvalidCapture={open}>
      <summary>More options</summary>
      <Stack gap="sm" mt={6}>
        {children}
      </Stack>
    </details>
  );
}
