import { createHashHistory, createRootRoute, createRoute, createRouter, redirect } from "@tanstack/react-router";
import { api, take } from "./api/client";
import { Page, Root } from "./parts/Shell";
import { noAccount } from "./place";

const root = createRootRoute({ component: Root, notFoundComponent: () => null });

/** Without an account in the address: the first there is. */
async function first() {
  const { items } = await take(api.GET("/v1/accounts", { params: { query: { limit: 1 } } }));
  throw redirect({ to: "/$account/$page", params: { account: items[0]?.id ?? noAccount, page: "overview" }, search: {} });
}

const index = createRoute({ getParentRoute: () => root, path: "/", beforeLoad: first, component: Page });
const account = createRoute({
  getParentRoute: () => root,
  path: "/$account",
  beforeLoad: ({ params }) => { throw redirect({ to: "/$account/$page", params: { ...params, page: "overview" }, search: {} }); },
});
const page = createRoute({
  getParentRoute: () => root,
  path: "/$account/$page",
  component: Page,
  validateSearch: (q: Record<string, string | undefined>) => q,
});

export const router = createRouter({
  routeTree: root.addChildren([index, account, page]),
  history: createHashHistory(),
  // Addresses are read by people: a=b, not a="b".
  parseSearch: (text) => Object.fromEntries(new URLSearchParams(text)),
  stringifySearch: (q) => {
    const text = new URLSearchParams(q as Record<string, string>).toString().replace(/%2C/g, ",").replace(/%3A/g, ":");
    return text ? `?${text}` : "";
  },
});

// The router numbers the entries of the history, so that it can undo a step that would discard a form. An address that
// is typed or pasted makes an entry without a number, and Back to that entry could not be undone.
function numberTypedAddress({ state }: PopStateEvent) {
  if (state !== null) return;
  const before = router.history.location;
  const isNewEntry = location.hash !== `#${before.href}`;
  const number = before.state.__TSR_index + (isNewEntry ? 1 : 0);
  const key = `typed-${Date.now()}`;
  // The router has replaced history.replaceState with a function that navigates.
  History.prototype.replaceState.call(history, { __TSR_index: number, __TSR_key: key, key }, "");
}
addEventListener("popstate", numberTypedAddress, { capture: true });

declare module "@tanstack/react-router" {
  interface Register { router: typeof router }
}
