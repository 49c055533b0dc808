// Error boundaries: a part that throws while it renders takes only itself down.
import { Alert, Button, Text } from "@mantine/core";
import { IconAlertTriangle } from "@tabler/icons-react";
import { useQueryClient } from "@tanstack/react-query";
import { CatchBoundary, useLocation, type ErrorComponentProps } from "@tanstack/react-router";
import { useCallback, type ReactNode } from "react";

type Props = {
  /** What the part is called, as in "Top spenders could not be shown". */
  name: string;
  /** The class of the box that the part draws itself, so that the message takes its place in the layout. */
  box?: string;
  children: ReactNode;
};

/** Shows its children, or a message if they throw. They are tried again when the address changes. */
export function Boundary({ name, box, children }: Props) {
  const address = useLocation({ select: (l) => l.href });
  const queries = useQueryClient(); // a retry drops the part's cached responses, or they would throw again
  const message = useCallback(({ error, reset }: ErrorComponentProps) => (
    <div className={box}>
      <Alert role="alert" color="red" variant="light" icon={<IconAlertTriangle size={18} />} title={`${name} could not be shown`} p="sm">
        <Text size="sm">This is an error in the console. Budgets and calls are not affected.</Text>
        <Text size="xs" mt={4}>{String(error)}</Text>
        <Button mt="xs" variant="default" onClick={() => { queries.removeQueries({ type: "inactive" }); reset(); }}>Retry</Button>
      </Alert>
    </div>
  ), [name, box, queries]);
  return <CatchBoundary getResetKey={() => address} errorComponent={message}>{children}</CatchBoundary>;
}
