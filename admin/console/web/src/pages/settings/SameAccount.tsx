// The account's saved settings, for a shell.
import { Box } from "@mantine/core";
import { get } from "../../api/client";
import { useAccount, useAsk } from "../../api/queries";
import { flags, quote, Same } from "../../parts/Same";

export function SameAccount() {
  const { id, name } = useAccount();
  const read = (account: string) => get("/v1/accounts/{account}", { account });
  const { data } = useAsk(["account"], read, { refetchInterval: false });
  if (!data) return null;
  const { help_text, help_url, detect_subjects = true, pseudonymize } = data;
  const { refuse_unknown_entities } = data;
  const body = { name, help_text, help_url, refuse_unknown_entities, detect_subjects, pseudonymize };
  const options = flags({
    "help-text": help_text,
    "help-url": help_url,
    "refuse-unknown-entities": refuse_unknown_entities,
    [detect_subjects ? "detect-subjects" : "no-detect-subjects"]: true,
    pseudonymize: pseudonymize?.join() || "none",
  });
  const cli = `account rename ${quote(id)} ${quote(name)} && bursar account set ${quote(id)}${options}`;
  return (
    <Box mt="lg">
      <Same cli={cli} call={{ method: "PUT", path: `/v1/accounts/${id}`, body }} />
    </Box>
  );
}
