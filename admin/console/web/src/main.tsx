import { nonce } from "./page";
import { MantineProvider } from "@mantine/core";
import { MutationCache, QueryCache, QueryClient, QueryClientProvider } from "@tanstack/react-query";
import { RouterProvider } from "@tanstack/react-router";
import { useEffect, useState } from "react";
import { createRoot } from "react-dom/client";
import { session, type Problem } from "./api/client";
import { Owner } from "./pages/setup/Owner";
import { Accept } from "./parts/Accept";
import { ApproveLogin, loginQuery } from "./parts/ApproveLogin";
import { ResetPassword } from "./parts/ForgotPassword";
import { SignIn } from "./parts/SignIn";
import { closesAccount } from "./parts/SignInRule";
import { router } from "./router";
import { theme, variables } from "./theme";

const queries: QueryClient = new QueryClient({
  // A new sign-in rule closes the account under an open page.
  queryCache: new QueryCache({
    onError: (error) => {
      if (closesAccount(error as unknown as Problem)) void queries.invalidateQueries({ queryKey: ["me"] });
    },
  }),
  mutationCache: new MutationCache(),
  defaultOptions: { queries: { staleTime: 4_000, retry: (n, e) => n < 2 && ((e as unknown as Problem).status ?? 0) % 500 < 400 && (e as unknown as Problem).status !== 404, refetchOnWindowFocus: true } },
});

/** Takes a secret out of the address, where a link carries it, before anything can remember it. */
function secretOfLink(pattern: RegExp): string | undefined {
  const found = pattern.exec(location.hash);
  if (found) history.replaceState(null, "", location.pathname + location.search + location.hash.replace(found[0], "").replace(/[?&#]$/, ""));
  return found?.[1];
}

type Link = "invitation" | "setup" | "reset";

/** The secret of a link that opens a form. It stays in the tab's history entry until the form is left, so a reload keeps the form. */
function secretOfForm(link: Link, prefix: string): string | undefined {
  const secret = secretOfLink(new RegExp(`/${link}/(${prefix}_[\\w-]+)`));
  if (secret) history.replaceState({ ...entry, link: { [link]: secret } }, "");
  return history.state?.link?.[link];
}

const entry = history.state; // the router replaces an entry that lacks its own fields
const forgetLink = () => history.replaceState({ ...history.state, link: undefined }, "");

const login = loginQuery();

const silent = { code: "unreachable", title: "No response", detail: "The node is not responding. Is it running?" } as Problem;

const resumeEveryMS = 2_000;

function Console({ token, invitation: invited, setup, reset }: { token?: string; invitation?: string; setup?: string; reset?: string }) {
  const [state, setState] = useState<"asking" | "in" | "out">("asking");
  const [invitation, setInvitation] = useState(invited);
  const [link, setLink] = useState(setup);
  const [resetting, setResetting] = useState(reset);
  const [problem, setProblem] = useState<Problem>();
  // A node that is down or behind cannot tell whether the browser is signed in.
  const isUndecided = !token && !!problem && state === "out";
  useEffect(() => {
    if (!isUndecided) return;
    const resumed = (isSignedIn: boolean) => {
      setProblem(undefined);
      if (isSignedIn) setState("in");
    };
    const timer = setInterval(() => void session.resume().then(resumed, () => {}), resumeEveryMS);
    return () => clearInterval(timer);
  }, [isUndecided]);
  useEffect(() => {
    session.onEnd(() => { queries.clear(); setLink(undefined); setState("out"); });
    void (async () => {
      if (token) await session.withToken(token);
      setState(token || (await session.resume()) ? "in" : "out");
    })().catch((e: Problem) => { setProblem(e.code ? e : silent); setState("out"); });
  }, [token]);
  const enter = () => { forgetLink(); session.begin(); queries.clear(); setProblem(undefined); setInvitation(undefined); setState("in"); };
  if (state === "asking") return null;
  if (resetting) return <ResetPassword token={resetting} back={() => { forgetLink(); setResetting(undefined); setState("out"); }} />;
  if (invitation) return <Accept invitation={invitation} then={enter} leave={() => { forgetLink(); setInvitation(undefined); }} />;
  if (link && state === "out") return <main className="sign-in"><Owner link={link} leave={() => { forgetLink(); setLink(undefined); }} /></main>;
  if (login && state === "in") return <ApproveLogin query={login} />;
  return state === "in" ? <RouterProvider router={router} /> : <SignIn problem={problem} forLogin={!!login} then={enter} />;
}

// A link that is pasted into a tab with the console changes only what stands after the #. The router may have redirected by now.
addEventListener("hashchange", ({ newURL }) => {
  if (!login && !/token=bt_|\/invitation\/inv_|\/setup\/bs_|\/reset\/rst_|#\/login(\?|$)/.test(new URL(newURL).hash)) return;
  history.replaceState(null, "", newURL);
  location.reload();
});

createRoot(document.getElementById("root")!).render(
  <MantineProvider theme={theme} cssVariablesResolver={variables} defaultColorScheme="auto" getStyleNonce={() => nonce}>
    <QueryClientProvider client={queries}>
      <Console token={secretOfLink(/(?<=[#?&])token=(bt_[\w-]+)&?/)} invitation={secretOfForm("invitation", "inv")} setup={secretOfForm("setup", "bs")} reset={secretOfForm("reset", "rst")} />
    </QueryClientProvider>
  </MantineProvider>,
);
