// A page, for those whose roles include it.
import { Navigate } from "@tanstack/react-router";
import { To, useAddress } from "../address";
import { useMe } from "../api/me";
import { useAccount } from "../api/queries";
import { pages, type PageEntry } from "../pages";
import { Boundary } from "./Boundary";
import { Empty, Failure, Note } from "./Say";

export function Guarded({ page }: { page: PageEntry }) {
  const { account } = useAddress();
  const me = useMe();
  const { pending } = useAccount(); // with the time zone, in which every page begins its days
  if (!me.known || pending) return me.error && <div className="page"><Failure error={me.error} /></div>;
  if (page.own || me.sees(page.id)) return <Boundary name={page.name} box="page"><page.component /></Boundary>;
  const first = pages.find((p) => !p.own && me.sees(p.id)) ?? pages.find((p) => p.id === "profile")!;
  if (page.id === "overview" || page.id === "home") return <Navigate to="/$account/$page" params={{ account, page: first.id }} search={{}} replace />; // where everybody lands
  return <Empty title={`Your role does not include ${page.name}`}><Note>Ask an administrator for access, or go to <To page={first.id}>{first.name}</To>.</Note></Empty>;
}
