// A statement as a file: the tables on the screen, or a format that the node writes.
import { Button, Menu } from "@mantine/core";
import { IconChevronDown } from "@tabler/icons-react";
import type { ReactNode } from "react";
import type { Schemas } from "../../api/client";
import { saveCSV } from "../../api/csv";
import { detailCells, subtotalCells } from "./tables";

type Props = {
  /** Undefined while the chosen statement is on its way. */
  of?: Schemas["Statement"];
  fileName: string;
  download: (format: string, mediaType: string) => void;
  /** Further items, which decide what the files say. */
  children: ReactNode;
};

export function ExportMenu({ of: s, fileName, download, children }: Props) {
  return (
    <Menu position="bottom-end">
      <Menu.Target>
        <Button variant="default" rightSection={<IconChevronDown size={15} />}>
          Export
        </Button>
      </Menu.Target>
      <Menu.Dropdown>
        <Menu.Item disabled={!s} onClick={() => saveCSV(`${fileName}-table.csv`, subtotalCells(s!))}>
          Table as shown (CSV)
        </Menu.Item>
        <Menu.Item disabled={!s} onClick={() => saveCSV(`${fileName}-models.csv`, detailCells(s!))}>
          Table by model (CSV)
        </Menu.Item>
        <Menu.Item onClick={() => download("pdf", "application/pdf")}>PDF</Menu.Item>
        <Menu.Item onClick={() => download("html", "text/html")}>HTML</Menu.Item>
        <Menu.Item onClick={() => download("csv", "text/csv")}>All fields (CSV)</Menu.Item>
        <Menu.Item onClick={() => download("focus", "text/csv")}>FOCUS</Menu.Item>
        {children}
      </Menu.Dropdown>
    </Menu>
  );
}
