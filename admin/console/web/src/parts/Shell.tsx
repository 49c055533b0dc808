import { ActionIcon, AppShell, Burger, Group, Kbd, Menu, Modal, Table, Text, Tooltip, UnstyledButton, useComputedColorScheme, useMantineColorScheme } from "@mantine/core";
import { useDisclosure, useHotkeys } from "@mantine/hooks";
import { spotlight } from "@mantine/spotlight";
import { IconKeyboard, IconLogout, IconMoon, IconSearch, IconSun, IconUserCircle } from "@tabler/icons-react";
import { Outlet } from "@tanstack/react-router";
import { useEffect, useRef } from "react";
import { Reachable, useAddress } from "../address";
import { session } from "../api/client";
import { useCaller, useMe } from "../api/me";
import { useAccount, useCapabilities } from "../api/queries";
import { pages } from "../pages";
import { NoAccount } from "../pages/setup/NoAccount";
import { Setup } from "../pages/setup/Setup";
import { noAccount } from "../place";
import { AccountMenu } from "./AccountMenu";
import { DiscardGuard } from "./DiscardGuard";
import { Freshness } from "./Freshness";
import { Guarded } from "./Guarded";
import { Mark } from "./Mark";
import { MainMenu, SectionPages } from "./Menu";
import { Palette } from "./Palette";
import { Banner } from "./Banner";
import { Boundary } from "./Boundary";
import { Empty, Note } from "./Say";
import { SignInRule } from "./SignInRule";

/** The console, unless the account in the address takes another sign-in. */
export function Root() {
  const { account, go } = useAddress();
  const me = useCaller().data;
  const hasOnlyClosed = account === noAccount && !me?.accounts.length;
  const closed = me?.closed_accounts?.find((a) => hasOnlyClosed || a.account === account);
  const leave = me?.accounts.length ? () => go("overview", {}, me.accounts[0]!.account) : undefined;
  return <SignInRule of={closed} leave={leave}><Shell /></SignInRule>;
}

function Shell() {
  const [menu, { toggle, close }] = useDisclosure();
  const [help, helpIs] = useDisclosure();
  const { page, go } = useAddress();
  const me = useMe();
  useCapabilities();
  useShortcuts(go, helpIs.open);
  useEffect(close, [page, close]);
  const { id, name } = useAccount();
  const here = pages.find((p) => p.id === page);
  useEffect(() => { document.title = [here?.name, name, "Bursar"].filter(Boolean).join(" · "); }, [here, name]);
  return (
    <AppShell header={{ height: 52 }} navbar={{ width: 212, breakpoint: "sm", collapsed: { mobile: !menu } }}>
      <DiscardGuard />
      <a className="skip" href="#main" onClick={(e) => { e.preventDefault(); document.getElementById("main")?.focus(); }}>Skip to the page</a>
      <AppShell.Header className="header">
        <Group gap="xs" wrap="nowrap" miw={0}>
          <Burger opened={menu} onClick={toggle} hiddenFrom="sm" size="sm" aria-label={menu ? "Close the menu" : "Open the menu"} />
          <Mark /><Text fw={700} visibleFrom="sm">Bursar</Text>
          {id && id !== noAccount && <><Text c="dimmed" visibleFrom="sm" aria-hidden>/</Text><AccountMenu /></>}
        </Group>
        <Group gap={6} wrap="nowrap">
          <UnstyledButton className="search" onClick={spotlight.open}>
            <IconSearch size={15} /><span>Search</span>{" "}<Kbd size="xs">Ctrl K</Kbd>
          </UnstyledButton>
          <Scheme />
          <Person help={helpIs.open} />
        </Group>
      </AppShell.Header>
      <AppShell.Navbar p="xs" aria-label="Pages" className={menu ? undefined : "folded"}><MainMenu close={close} /></AppShell.Navbar>
      <AppShell.Main id="main" tabIndex={-1}><Reachable value={(to) => me.sees(to) || pages.some((p) => p.id === to && p.own)}><Boundary name="The cluster’s status"><Banner /></Boundary><SectionPages /><Outlet /></Reachable></AppShell.Main>
      <Freshness />
      <Palette />
      <Keys opened={help} close={helpIs.close} />
    </AppShell>
  );
}

/** The page that the address names. */
export function Page() {
  const { page, account } = useAddress();
  const { missing } = useAccount();
  const found = pages.find((p) => p.id === page);
  if (missing || account === noAccount) return <NoAccount />;
  if (page === "setup") return <Setup key={account} />;
  if (!found) return <Empty title="Page not found"><Note>Choose a page from the menu.</Note></Empty>;
  return <Guarded key={account + page} page={found} />;
}

function Scheme() {
  const { setColorScheme } = useMantineColorScheme({ keepTransitions: true }); // to stop them it would write markup, which the page's policy forbids
  const dark = useComputedColorScheme("light") === "dark";
  const label = dark ? "Switch to light" : "Switch to dark";
  return (
    <Tooltip label={label}>
      <ActionIcon variant="subtle" color="gray" aria-label={label} onClick={() => setColorScheme(dark ? "light" : "dark")}>{dark ? <IconSun size={18} /> : <IconMoon size={18} />}</ActionIcon>
    </Tooltip>
  );
}

function Person({ help }: { help: () => void }) {
  const me = useMe();
  const { go } = useAddress();
  return (
    <Menu position="bottom-end" shadow="md" width={230}>
      <Menu.Target><ActionIcon variant="subtle" color="gray" aria-label="You"><IconUserCircle size={19} /></ActionIcon></Menu.Target>
      <Menu.Dropdown>
        <Menu.Label>{me.person ? <>Signed in as {me.name}</> : <>Signed in with the token “{me.name}”, role {me.role}</>}</Menu.Label>
        {me.person && <Menu.Item leftSection={<IconUserCircle size={15} />} onClick={() => go("profile")}>Profile</Menu.Item>}
        <Menu.Item leftSection={<IconKeyboard size={15} />} rightSection={<Kbd size="xs">?</Kbd>} onClick={help}>Keyboard shortcuts</Menu.Item>
        <Menu.Item leftSection={<IconLogout size={15} />} onClick={() => void session.end()}>Sign out</Menu.Item>
      </Menu.Dropdown>
    </Menu>
  );
}

/** G and then a letter goes to a page; ? lists the keys. */
function useShortcuts(go: (page: string) => void, help: () => void) {
  const leader = useRef(0);
  useHotkeys([
    ["shift+?", help], ["?", help],
    ["g", () => { leader.current = Date.now(); }],
    ...pages.map((p): [string, () => void] => [p.key, () => { if (Date.now() - leader.current < 1200) { leader.current = 0; go(p.id); } }]),
  ]);
}

function Keys({ opened, close }: { opened: boolean; close: () => void }) {
  const rows: [string[], string][] = [
    [["Ctrl", "K"], "Search: people, teams, keys, events, pages, actions"],
    ...pages.map((p): [string[], string] => [["G", p.key.toUpperCase()], p.name]),
    [["J"], "Next row"], [["K"], "Previous row"], [["Enter"], "Open a row"], [["→", "←"], "Open and close a branch of the tree"], [["Esc"], "Close the panel or dialog"],
  ];
  return (
    <Modal opened={opened} onClose={close} title="Keyboard shortcuts" size="sm">
      <Table verticalSpacing={6} withRowBorders={false}>
        <Table.Tbody>{rows.map(([keys, what]) => <Table.Tr key={what}><Table.Td w={110}>{keys.map((k) => <Kbd key={k} mr={4} size="xs">{k}</Kbd>)}</Table.Td><Table.Td>{what}</Table.Td></Table.Tr>)}</Table.Tbody>
      </Table>
    </Modal>
  );
}
