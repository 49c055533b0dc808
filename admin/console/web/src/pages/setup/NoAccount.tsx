// What the console shows while the address names no account that exists.
import { Text } from "@mantine/core";
import { useEffect } from "react";
import { To, useAddress } from "../../address";
import { useMe, useSessions } from "../../api/me";
import { useAccounts } from "../../api/queries";
import { FirstStep } from "../../parts/FirstStep";
import { Empty, Note } from "../../parts/Say";
import { noAccount } from "../../place";
import { Cluster } from "../Cluster";
import { Owner } from "./Owner";

export function NoAccount() {
  const { account, page, go } = useAddress();
  const me = useMe();
  const { bySSO } = useSessions(!!me.person);
  const first = useAccounts(true).data?.items[0]; // somebody may be creating one in a shell
  const arrived = account === noAccount ? first?.id : undefined;
  useEffect(() => { if (arrived) go(page, {}, arrived); }, [arrived, go, page]);
  if (arrived || !me.known) return null;
  if (first) return <Empty title={`The account “${account}” does not exist, or you have no access to it`}><Text size="sm"><To account={first.id} page="overview">Go to {first.name}</To></Text>{bySSO && <Note>You signed in with SSO, which opens only {first.name}. To open another account, sign out, and use that account’s sign-in method.</Note>}</Empty>;
  if (page === "cluster" && me.operator) return <Cluster />;
  if (!me.operates) return <Empty title="There is no account yet"><Note>Ask a cluster operator to create the first account.</Note></Empty>;
  return <div className="page"><Owner /><div className="wizard"><FirstStep to="account" /></div></div>;
}
