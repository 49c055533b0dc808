// What a page shows is in its address and nowhere else: account and page in the path, the rest in the query. So every view is a link.
import { Anchor, type AnchorProps } from "@mantine/core";
import { Link, useNavigate, useParams, useSearch } from "@tanstack/react-router";
import { createContext, useCallback, useContext, type AnchorHTMLAttributes, type ReactNode } from "react";

export type Query = Record<string, string | undefined>;

/** Leaves out what is not set. */
export const tidy = (q: Query): Record<string, string> => Object.fromEntries(Object.entries(q).filter(([, v]) => v !== undefined && v !== "")) as Record<string, string>;

export function useAddress() {
  const { account = "", page = "overview" } = useParams({ strict: false });
  const query = useSearch({ strict: false }) as Query;
  const navigate = useNavigate();
  /** Changes parts of the query. What is only looked at more closely replaces the address; a step that "back" should undo does not. */
  const set = useCallback(
    (changes: Query, how: { replace?: boolean } = {}) =>
      void navigate({ to: "/$account/$page", params: { account, page }, search: (was: Query) => tidy({ ...was, ...changes }), replace: how.replace ?? false }),
    [navigate, account, page],
  );
  const go = useCallback((to: string, q: Query = {}, other = account) => void navigate({ to: "/$account/$page", params: { account: other, page: to }, search: tidy(q) }), [navigate, account]);
  return { account, page, query, set, go };
}

type ToProps = { page: string; account?: string; q?: Query; children: ReactNode; plain?: boolean | string } & AnchorProps & Omit<AnchorHTMLAttributes<HTMLAnchorElement>, "color" | "style">;

/** Whether a page can be opened. A link to one that cannot is plain text. */
export const Reachable = createContext<(page: string) => boolean>(() => true);

/** A link to a page, of the same account unless another is named. Plain: it looks like the text around it until it is pointed at. */
export function To({ page, account: other, q = {}, plain, children, ...rest }: ToProps) {
  const { account } = useAddress();
  if (!useContext(Reachable)(page) && !other) return <span className={typeof plain === "string" ? plain : "unlinked"}>{children}</span>;
  return (
    <Anchor inherit={rest.size === undefined} {...rest} className={plain ? `plain ${plain === true ? "" : plain}` : undefined} renderRoot={(props) => <Link {...props} to="/$account/$page" params={{ account: other ?? account, page }} search={tidy(q)} />}>
      {children}
    </Anchor>
  );
}
