// The governance view inside a page of somebody else's; public/embed.js is the other side. It knows one subtree, keeps
// nothing in cookies or storage, and asks the page around it for a token whenever it needs one.
import { nonce } from "./page";
import { Button, createTheme, darken, lighten, MantineProvider, mergeThemeOverrides, type MantineColorsTuple } from "@mantine/core";
import { QueryClient, QueryClientProvider, useQuery } from "@tanstack/react-query";
import { createMemoryHistory, createRootRoute, createRoute, createRouter, Link, Outlet, RouterProvider } from "@tanstack/react-router";
import { useEffect } from "react";
import { createRoot } from "react-dom/client";
import { Reachable, useAddress } from "./address";
import { session } from "./api/client";
import { useCaller, useMe } from "./api/me";
import { useCapabilities } from "./api/queries";
import { Budgets } from "./pages/Budgets";
import { Refusals } from "./pages/Refusals";
import { Requests } from "./pages/Requests";
import { Boundary } from "./parts/Boundary";
import { DiscardGuard } from "./parts/DiscardGuard";
import { Freshness } from "./parts/Freshness";
import { Empty, Note, Waiting } from "./parts/Say";
import { place } from "./place";
import { theme, variables } from "./theme";
import { hasPlan, usePlan } from "./api/plans";
import { Alerts } from "./pages/Alerts";
import { OwnPlan } from "./pages/customer/OwnPlan";
import { Usage } from "./pages/customer/Usage";

type Answer = { bursar: "token"; token?: string; error?: string; entity: string | null; look: Record<"primary" | "font" | "scheme", string> };

const account = new URLSearchParams(location.search).get("account") ?? "";
const root = createRoot(document.getElementById("root")!);

/** Asks the page around this one for a token. It may be any page that the account allows to frame this one. */
function ask(): Promise<Answer> {
  parent.postMessage({ bursar: "token" }, "*"); // holds no secret
  return nextAnswer();
}

function nextAnswer(): Promise<Answer> {
  return new Promise((then, not) => {
    const hear = ({ source, data }: MessageEvent<Answer>) => {
      if (source !== parent || data?.bursar !== "token") return;
      removeEventListener("message", hear);
      const isToken = /^[\w.-]+$/.test(data.token ?? ""); // a failing endpoint answers with a page of text
      if (isToken) return then(data);
      console.warn(`bursar-governance has no token: ${data.error ?? "its token function returned something else"}`);
      not({ status: 401, code: "no_token", title: "No access", detail: "This page could not keep you signed in. Reload the page.", look: data.look });
    };
    addEventListener("message", hear);
  });
}

const pages = [
  { id: "budgets", name: "Budgets", component: Budgets },
  { id: "plan", name: "Plan", component: OwnPlan },
  { id: "usage", name: "Usage", component: Usage },
  { id: "alerts", name: "Alerts", component: Alerts },
  { id: "refusals", name: "Refusals", component: Refusals },
  { id: "requests", name: "Approvals", component: Requests },
];

/** The pages that the token opens. */
function usePages() {
  const { can } = useMe();
  const opens: Record<string, boolean> = {
    budgets: can("assignment:read") || !can("usage:read"),
    plan: hasPlan(usePlan(place.root, can("assignment:read")).data),
    usage: can("usage:read"),
    alerts: can("usage:read") && can("alert:read"),
    refusals: can("ledger:read"),
    requests: can("request:read") || can("request:write"),
  };
  return pages.filter((p) => opens[p.id]);
}

function CannotLoad() {
  return (
    <div role="alert">
      <Empty title="This view could not load">
        <Note>If it fails again, reload the page or sign in again.</Note>
        <Button variant="default" onClick={() => location.reload()}>Retry</Button>
      </Empty>
    </div>
  );
}

function Frame() {
  const { page } = useAddress();
  const me = useMe();
  const ready = useCapabilities().length > 0;
  const shown = usePages();
  const readsCosts = me.can("ledger:read");
  useEffect(() => { place.hasPreviews = readsCosts; }, [readsCosts]);
  const hasFailed = [useCaller(), useQuery({ queryKey: ["capabilities"], enabled: false })].some((asked) => asked.errorUpdateCount > 0);
  if (!me.known || !ready) return hasFailed ? <CannotLoad /> : <Waiting />;
  return (
    <>
      <DiscardGuard />
      {shown.length > 1 && <nav className="embed-pages" aria-label="Pages">{shown.map((p) => <Link key={p.id} to="/$account/$page" params={{ account, page: p.id }} search={{}} aria-current={p.id === page ? "page" : undefined}>{p.name}</Link>)}</nav>}
      <main className="embedded"><Reachable value={(id) => shown.some((p) => p.id === id)}><Outlet /></Reachable></main>
      <Freshness />
    </>
  );
}

function Shown() {
  const { page } = useAddress();
  const shown = usePages();
  const Found = (shown.find((p) => p.id === page) ?? shown[0]!).component;
  return <Boundary name="This page" box="page"><Found /></Boundary>;
}

const frame = createRootRoute({ component: Frame });
const view = createRoute({ getParentRoute: () => frame, path: "/$account/$page", component: Shown, validateSearch: (q: Record<string, string | undefined>) => q });
const router = createRouter({ routeTree: frame.addChildren([view]), history: createMemoryHistory({ initialEntries: [`/${encodeURIComponent(account)}/budgets`] }) });

const nowhere = { get: <T,>(standard: T) => standard, set() {}, subscribe() {}, unsubscribe() {}, clear() {} }; // the colours are the other page's to keep

/** Ten shades with the page's colour at the theme's primary one. A canvas reads every way to write a colour. */
function shades(colour: string) {
  const canvas = document.createElement("canvas").getContext("2d")!;
  canvas.fillStyle = colour;
  canvas.fillRect(0, 0, 1, 1);
  const rgb = `rgb(${canvas.getImageData(0, 0, 1, 1).data.slice(0, 3).join(", ")})`;
  return [...[0.93, 0.85, 0.72, 0.58, 0.44, 0.3, 0.15].map((by) => lighten(rgb, by)), rgb, darken(rgb, 0.15), darken(rgb, 0.35)] as unknown as MantineColorsTuple;
}

const queries = new QueryClient({ defaultOptions: { queries: { staleTime: 4_000, retry: 1 } } });

let content = <Waiting />;

function render(look: Answer["look"]) {
  const own = mergeThemeOverrides(theme, createTheme({
    ...(look.font && { fontFamily: look.font, headings: { fontFamily: look.font } }), ...(look.primary && { colors: { brand: shades(look.primary) }, primaryColor: "brand" }),
  }));
  root.render(
    <MantineProvider theme={own} cssVariablesResolver={variables} colorSchemeManager={nowhere} forceColorScheme={look.scheme === "dark" ? "dark" : "light"} getStyleNonce={() => nonce}>
      <QueryClientProvider client={queries}>{content}</QueryClientProvider>
    </MantineProvider>,
  );
}

addEventListener("message", ({ source, data }) => { if (source === parent && data?.bursar === "look") render(data.look); });

function start({ token, entity, look }: Answer) {
  session.embedded(token!, async () => (await ask()).token!);
  place.root = entity || account;
  content = <RouterProvider router={router as never} />;
  render(look);
}

function fail({ look }: Answer) {
  content = <CannotLoad />;
  render(look);
  nextAnswer().then(start, fail); // a slow token may still come
}

ask().then(start, fail);
