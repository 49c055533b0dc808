// The access tokens that end with a member's access.
import { Box } from "@mantine/core";
import { get, type Schemas } from "../../api/client";
import { useMe } from "../../api/me";
import { useAsk } from "../../api/queries";
import { count } from "../../api/words";
import { Warning } from "../../parts/Warning";

export function EndingTokens({ of: member }: { of: Schemas["Member"] }) {
  const enabled = useMe().holds("token:read");
  const tokens = useAsk(["tokens", "of members"], (account) => get("/v1/tokens", undefined, { account, limit: 1000 }), {
    enabled,
  });
  const made =
    tokens.data?.items.filter((t) => t.created_by?.id === member.id && t.role !== "service" && t.role !== "backend") ??
    [];
  if (!made.length) return null;
  return (
    <Box mt="sm">
      <Warning role="note">
        This also revokes {count(made.length, "access token")} that they created:{" "}
        {made.map((t) => `“${t.name}”`).join(", ")}. Applications that use these tokens will need new ones.
      </Warning>
    </Box>
  );
}
