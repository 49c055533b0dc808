// The governance view inside a page of somebody else's; public/embed.js is the other side. It knows one subtree, keeps
// nothing in cookies or storage, and asks the page around it for a token whenever it needs one.
import { nonce } from "./page";
import { colorsTuple, createTheme, MantineProvider, mergeThemeOverrides, Text } from "@mantine/core";
import { QueryClient, QueryClientProvider } from "@tanstack/react-query";
import { createMemoryHistory, createRootRoute, createRoute, createRouter, Link, Outlet, RouterProvider } from "@tanstack/react-router";
import { createRoot } from "react-dom/client";
import { Reachable, useAddress } from "./address";
import { session } from "./api/client";
import { useMe } from "./api/me";
import { useCapabilities } from "./api/queries";
import { Budgets } from "./pages/Budgets";
import { Refusals } from "./pages/Refusals";
import { Requests } from "./pages/Requests";
import { place } from "./place";
import { theme, variables } from "./theme";

type Answer = { bursar: "token"; token?: string; error?: string; entity: string | null; look: Record<"primary" | "font" | "scheme", string> };

const account = new URLSearchParams(location.search).get("account") ?? "";
const root = createRoot(document.getElementById("root")!);

/** Asks the page around this one for a token. It may be any page that the account allows to frame this one. */
function ask(): Promise<Answer> {
  return new Promise((then, not) => {
    const hear = ({ source, data }: MessageEvent<Answer>) => {
      if (source !== parent || data?.bursar !== "token") return;
      removeEventListener("message", hear);
      if (data.token) then(data);
      else not(new Error(data.error ?? "no token"));
    };
    addEventListener("message", hear);
    parent.postMessage({ bursar: "token" }, "*"); // holds no secret
  });
}

const pages = [{ id: "budgets", name: "Budgets", component: Budgets }, { id: "refusals", name: "Refusals", component: Refusals }, { id: "requests", name: "Requests", component: Requests }];

function Frame() {
  const { page } = useAddress();
  const me = useMe();
  useCapabilities();
  const shown = pages.filter((p) => p.id === "budgets" || me.sees(p.id));
  return (
    <>
      {shown.length > 1 && <nav className="embed-pages" aria-label="Pages">{shown.map((p) => <Link key={p.id} to="/$account/$page" params={{ account, page: p.id }} search={{}} aria-current={p.id === page ? "page" : undefined}>{p.name}</Link>)}</nav>}
      <main className="embedded"><Reachable value={(id) => shown.some((p) => p.id === id)}>{me.known && <Outlet />}</Reachable></main>
    </>
  );
}

function Shown() {
  const { page } = useAddress();
  const Found = pages.find((p) => p.id === page)?.component ?? Budgets;
  return <Found />;
}

const frame = createRootRoute({ component: Frame });
const view = createRoute({ getParentRoute: () => frame, path: "/$account/$page", component: Shown, validateSearch: (q: Record<string, string | undefined>) => q });
const router = createRouter({ routeTree: frame.addChildren([view]), history: createMemoryHistory({ initialEntries: [`/${encodeURIComponent(account)}/budgets`] }) });

const nowhere = { get: <T,>(standard: T) => standard, set() {}, subscribe() {}, unsubscribe() {}, clear() {} }; // the colours are the other page's to keep

void ask().then(({ token, entity, look }) => {
  session.embedded(token!, async () => (await ask()).token!);
  place.root = entity ?? "";
  const own = mergeThemeOverrides(theme, createTheme({ ...(look.font && { fontFamily: look.font }), ...(look.primary && { colors: { brand: colorsTuple(look.primary) }, primaryColor: "brand" }) }));
  root.render(
    <MantineProvider theme={own} cssVariablesResolver={variables} colorSchemeManager={nowhere} forceColorScheme={look.scheme === "dark" ? "dark" : "light"} getStyleNonce={() => nonce}>
      <QueryClientProvider client={new QueryClient({ defaultOptions: { queries: { staleTime: 4_000, retry: 1 } } })}><RouterProvider router={router as never} /></QueryClientProvider>
    </MantineProvider>,
  );
}, (e: Error) => root.render(<MantineProvider getStyleNonce={() => nonce} colorSchemeManager={nowhere}><Text p="md" size="sm" role="alert">The page around this one has given no token: {e.message}</Text></MantineProvider>));
