// The menu beside a page's one main button, with all else that can be done there.
import { ActionIcon, Menu } from "@mantine/core";
import { IconDots } from "@tabler/icons-react";

type Action = { may: unknown; label: string; run: () => void; danger?: boolean };

export function Actions({ of, items }: { of: string; items: Action[] }) {
  const offered = items.filter((item) => item.may);
  if (!offered.length) return null;
  return (
    <Menu position="bottom-end" shadow="md">
      <Menu.Target>
        <ActionIcon variant="subtle" color="gray" aria-label={`More for ${of}`}>
          <IconDots size={18} />
        </ActionIcon>
      </Menu.Target>
      <Menu.Dropdown>
        {offered.map(({ label, run, danger }) => (
          <Menu.Item key={label} color={danger ? "red" : undefined} onClick={run}>
            {label}
          </Menu.Item>
        ))}
      </Menu.Dropdown>
    </Menu>
  );
}
