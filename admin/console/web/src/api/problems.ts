// What a screen shows of a problem: the server's sentences as they are.
import type { Problem } from "./client";

export type Explained = { lines: string[]; advice?: string };

/** The reasons of a node that cannot reach a majority. */
const withoutQuorum = ["no_leader", "unreachable", "timeout"];

function adviceFor(error: Problem): string | undefined {
  if (error.code === "unreachable") return "The page resumes automatically once the node is back.";
  if (withoutQuorum.includes(error.reason ?? "")) return "See which nodes are down on the Cluster page.";
  return undefined;
}

/** `error` may also be what a script or a proxy has thrown, of which nothing is fit to show. */
export function explain(error: Problem): Explained {
  if (error.errors?.length) return { lines: [...new Set(error.errors.map((e) => e.message))] };
  if (!error.detail || error.code === "internal") {
    return { lines: ["Something went wrong."], advice: "Retry. If it happens again, the node’s log has the cause." };
  }
  return { lines: [error.detail], advice: adviceFor(error) };
}

/** A problem where there is room for one line. */
export const problemText = (error: Problem) => explain(error).lines.join(" ");
