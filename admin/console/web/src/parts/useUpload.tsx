// A spreadsheet that a form sends whole.
import { Button, FileButton, Group, Text } from "@mantine/core";
import { IconFileUpload } from "@tabler/icons-react";
import { useState } from "react";
import { base64 } from "../api/csv";
import { Warning } from "./Warning";

/** Without content, the file is too large. `at` counts the choices, because a mended file has the same name. */
type Chosen = { name: string; at: number; content?: string };

export function useUpload(maxMiB: number, accept: string, advice: string) {
  const [file, setFile] = useState<Chosen>();
  async function choose(f?: File | null) {
    if (!f) return;
    const content = f.size > maxMiB << 20 ? undefined : base64(new Uint8Array(await f.arrayBuffer()));
    setFile({ name: f.name, at: (file?.at ?? 0) + 1, content });
  }
  const field = (
    <Group gap="sm">
      <FileButton key={file?.at} accept={accept} onChange={(f) => void choose(f)}>
        {(props) => (
          <Button {...props} variant="default" leftSection={<IconFileUpload size={15} />}>
            Choose a file
          </Button>
        )}
      </FileButton>
      <Text size="sm">{file?.name}</Text>
      {file && file.content === undefined && (
        <Warning role="alert">{`This file is larger than ${maxMiB} MiB. ${advice}`}</Warning>
      )}
    </Group>
  );
  return { file, field, choose };
}
