// The first step of the setup: the account and its owner. It takes the one-time link, or an operator's token.
import { Anchor, Autocomplete, Button, Group, PasswordInput, SimpleGrid, Title } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { useState } from "react";
import { session, type Problem } from "../../api/client";
import { Check, Field } from "../../parts/controls";
import { Mark } from "../../parts/Mark";
import { Failure } from "../../parts/Say";
import { StepForm, Steps } from "./Frame";

/** "Acme Café, Inc." becomes "acme-cafe-inc". */
const idOf = (name: string) => name.normalize("NFKD").replace(/\p{M}/gu, "").toLowerCase().match(/[a-z0-9]+/g)?.join("-").slice(0, 40) ?? (name.trim() && "main");

const zones = [...new Set(["UTC", ...Intl.supportedValuesOf("timeZone")])];

export function Owner({ link, leave }: { link?: string; leave?: () => void }) {
  const [name, setName] = useState("");
  const [email, setEmail] = useState("");
  const [password, setPassword] = useState("");
  const [company, setCompany] = useState("");
  const [typedID, setID] = useState<string>();
  const [zone, setZone] = useState(() => Intl.DateTimeFormat().resolvedOptions().timeZone);
  const [pseudonyms, setPseudonyms] = useState(true);
  const account = typedID ?? idOf(company);
  const create = useMutation<unknown, Problem>({
    mutationFn: () => session.setUp({ token: link, account, account_name: company.trim(), timezone: zone.trim() || undefined, name: name.trim(), email: email.trim(), password, pseudonyms }),
    onSuccess: () => { // a fresh page has only the owner's cookie, and nothing of an operator's token
      history.replaceState(null, "", `#/${encodeURIComponent(account)}/setup`);
      location.reload();
    },
  });
  const wrong = (field: string) => create.error?.errors?.find((e) => e.field === field)?.message;
  const atFields = ["name", "email", "password", "account", "account_name", "timezone"].some(wrong);
  return (
    <div className="wizard">
      <Group gap="xs">{link && <Mark size={30} />}<Title order={1} size="h3">Set up Bursar</Title></Group>
      <Steps at="owner" />
      <StepForm title="Create your account" about="You will own this account. You will also be a cluster operator, so you can manage providers, prices and nodes." submit={() => create.mutate()}
        actions={<>
          <Button type="submit" size="sm" loading={create.isPending || create.isSuccess}>Create account</Button>
          {leave && <Anchor component="button" type="button" size="sm" ml="xs" onClick={leave}>Already set up? Sign in</Anchor>}
        </>}>
        <SimpleGrid cols={{ base: 1, xs: 2 }} spacing="sm">
          <Field label="Your name" autoComplete="name" autoFocus required withAsterisk={false} value={name} error={wrong("name")} onChange={setName} />
          <Field type="email" label="Email" autoComplete="username" required withAsterisk={false} value={email} error={wrong("email")} onChange={setEmail} />
        </SimpleGrid>
        <PasswordInput label="Password" description="At least 15 characters" autoComplete="new-password" required withAsterisk={false} value={password} error={wrong("password")}
          onChange={(e) => setPassword(e.currentTarget.value)} />
        <SimpleGrid cols={{ base: 1, xs: 2 }} spacing="sm">
          <Field label="Company" description="The account’s name" autoComplete="organization" required withAsterisk={false} value={company} error={wrong("account_name")} onChange={setCompany} />
          <Field label="Account id" description="Used in the API; it cannot be changed" required withAsterisk={false} value={account} error={wrong("account")} onChange={setID} />
        </SimpleGrid>
        <Autocomplete label="Time zone" description="Days and months start at midnight in this time zone. It cannot be changed after the first call." placeholder="UTC" data={zones} limit={20} value={zone} error={wrong("timezone")} onChange={setZone} />
        <Check label="Use pseudonyms for people (recommended)" description="Call records can never be edited. Storing pseudonyms in them instead of names lets you erase a person’s name later. Reports still show real names."
          checked={pseudonyms} onChange={setPseudonyms} />
        {!atFields && <Failure error={create.error} />}
      </StepForm>
    </div>
  );
}
