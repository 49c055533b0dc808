import { Paper, Stack, Title } from "@mantine/core";
import type { ReactNode } from "react";
import { Mark } from "./Mark";

/** The frame of a page that is shown before the console itself. */
export const Entrance = ({ title, children }: { title?: string; children: ReactNode }) => (
  <main className="sign-in">
    <Paper withBorder p="xl" w="min(26rem, 100%)">
      <Stack gap="sm">
        <Mark size={34} />
        {title && <Title size="h3">{title}</Title>}
        {children}
      </Stack>
    </Paper>
  </main>
);
