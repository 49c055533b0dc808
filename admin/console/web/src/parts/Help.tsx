// The account's own help text and link. Both are shown as text, so the reader sees where the link leads.
import { Anchor } from "@mantine/core";
import { IconHelpCircle } from "@tabler/icons-react";
import { useAccount } from "../api/queries";

export function Help() {
  const { text, url } = useAccount().help;
  if (!text && !url) return null;
  return (
    <section className="help" aria-label="Help">
      <IconHelpCircle size={17} aria-hidden />
      <p>
        {text}{" "}
        {url && (
          <Anchor inherit href={url} target="_blank" rel="noreferrer">
            {url}
          </Anchor>
        )}
      </p>
    </section>
  );
}
