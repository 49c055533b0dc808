// What an empty page suggests, as a command and as a call.
import { useAccount } from "../api/queries";
import { quote, Same } from "./Same";

function steps(account: string) {
  const a = quote(account), path = `/v1/accounts/${account}`;
  const event = { id: "first-call", account, entities: ["somebody"], model: "gpt-4o", usage: { requests: 1, input_tokens: 800, output_tokens: 400 } };
  return {
    account: { cli: "account create acme Acme", call: { method: "PUT", path: "/v1/accounts/acme", body: { name: "Acme" } } },
    call: { cli: `ingest ${a} somebody --usage requests=1,input_tokens=800,output_tokens=400 --model gpt-4o`, call: { method: "POST", data: true, path: "/v1/ingest", body: { events: [event] } } },
    budget: { cli: `budget set ${a} ${a} usd 100 --every month`, call: { method: "PUT", path: `${path}/assignments`, body: { assignments: [{ entity: account, capability: "usd", limit: 100_000_000_000, cadence: "month" }] } } },
    key: { cli: `key create ${a} ${a} first`, call: { method: "POST", path: `${path}/keys`, body: { name: "first", entity: account } } },
    policy: { cli: `policy set ${a} steady --rate requests=60/minute`, call: { method: "PUT", path: `${path}/policies/steady`, body: { rate_limits: [{ capability: "requests", limit: 60, every: "minute" }] } } },
    member: { cli: `member invite ${a} you@example.com --role owner`, call: { method: "POST", path: `${path}/members`, body: { email: "you@example.com", roles: [{ role: "owner", entity: account }] } } },
    channel: { cli: `channel set ${a} ops --webhook https://example.com/hook`, call: { method: "PUT", path: `${path}/channels/ops`, body: { type: "webhook", url: "https://example.com/hook" } } },
    provider: { cli: `provider set openai --kind openai --account ${a} --base-url https://api.openai.com/v1 --credential-file -`, call: { method: "PUT", path: `${path}/providers/openai`, body: { kind: "openai", base_url: "https://api.openai.com/v1", credential: "sk-…" } } },
  };
}

export function FirstStep({ to }: { to: keyof ReturnType<typeof steps> }) {
  return <Same open {...steps(useAccount().id)[to]} />;
}
