// Says when the figures on the screen are not what their labels promise. It watches the cache through which all pages
// get their data, so no page has to.
import { Button, Loader } from "@mantine/core";
import { notifyManager, useQueryClient, type Query } from "@tanstack/react-query";
import { useCallback, useLayoutEffect, useSyncExternalStore } from "react";
import type { Problem } from "../api/client";
import "./freshness.css";

/** It is being asked, and the answer to an earlier question stands in. */
const showsEarlier = (query: Query) => query.observers.some((o) => o.getCurrentResult().isPlaceholderData);

/** A query without data forgets its error while it is asked again. */
const failedLast = new WeakMap<Query, boolean>();

/** A refusal of a first request is an answer, which its page words. Any other error leaves figures old or missing. */
function hasFailed(query: Query) {
  const { state } = query;
  if (state.status === "pending") return failedLast.get(query) ?? false;
  const status = (state.error as Problem | null)?.status ?? 0;
  const isRefusal = status >= 400 && status < 500 && status !== 429;
  const isAnswer = isRefusal && state.data === undefined;
  const failed = state.status === "error" && !isAnswer;
  failedLast.set(query, failed);
  return failed;
}

function useAnyQuery(test: (query: Query) => boolean) {
  const cache = useQueryClient().getQueryCache();
  const subscribe = useCallback((changed: () => void) => cache.subscribe(notifyManager.batchCalls(changed)), [cache]);
  return useSyncExternalStore(subscribe, () => cache.getAll().some((query) => test(query) && query.isActive()));
}

export function Freshness() {
  const queries = useQueryClient();
  const isLoading = useAnyQuery(showsEarlier);
  const isFailing = useAnyQuery(hasFailed);
  useLayoutEffect(() => {
    document.documentElement.toggleAttribute("data-stale", isLoading); // dialogs are outside the page
  }, [isLoading]);
  if (isLoading) {
    return (
      <div className="freshness loading" role="status" aria-label="Loading">
        <Loader size="xs" /> Loading. The dimmed figures are out of date.
      </div>
    );
  }
  if (!isFailing) return null;
  const retry = () => void queries.refetchQueries({ type: "active", predicate: hasFailed });
  return (
    <div className="freshness failed" role="status" aria-label="Not up to date">
      A request failed, so figures may be old or missing.
      <Button size="compact-xs" variant="default" flex="none" onClick={retry}>
        Refresh
      </Button>
    </div>
  );
}
