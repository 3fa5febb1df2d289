// Remembers the offsets from before a group's last reset in this browser tab, across navigation and reloads.

import { useState } from "preact/hooks";
import type { CommittedOffset, Group, Timeline } from "../api/schema";
import { useSession } from "../api/session";
import { useApi } from "../api/use-api";
import { EVENTS_POLL_MS } from "../events/model";
import { withQuery } from "../router";

interface Undo {
  offsets: CommittedOffset[];
  /** The node's Unix time shortly before the reset. */
  time_ms: number;
}

/** Returns the offsets that undo the last reset, and their setter. A group that has been re-created since has none. */
export function useUndo({ id, time_ms }: Group): [CommittedOffset[], (offsets: CommittedOffset[]) => void] {
  const [undo, setUndo] = useState(() => load(id));
  const isRecreated = useIsDeletedSince(id, undo?.time_ms);

  const setOffsets = (offsets: CommittedOffset[]) => {
    const next = offsets.length > 0 ? { offsets, time_ms } : null;
    setUndo(next);
    store(id, next);
  };
  return [undo && !isRecreated ? undo.offsets : [], setOffsets];
}

/** Call this after deleting a group, because not every cluster and user has the events that show the deletion. */
export const forgetUndo = (group: string) => store(group, null);

function useIsDeletedSince(group: string, since_ms: number | undefined): boolean {
  const hasEvents = useSession().has_topology;
  const path = hasEvents && since_ms !== undefined ? withQuery("events", { about: `group:${group}`, since_ms }) : null;
  const events = useApi<Timeline>(path, EVENTS_POLL_MS).data?.incidents.flatMap((incident) => incident.events) ?? [];
  return events.some(({ kind, on }) => kind === "group.deleted" && on === `group:${group}`);
}

const keyOf = (group: string) => `reset ${document.baseURI} ${group}`;

function load(group: string): Undo | null {
  try {
    return JSON.parse(sessionStorage.getItem(keyOf(group)) ?? "null") as Undo | null;
  } catch {
    return null;
  }
}

function store(group: string, undo: Undo | null) {
  try {
    sessionStorage.setItem(keyOf(group), JSON.stringify(undo));
  } catch {
    // If the browser blocks storage, the undo is available until the user leaves the group's page.
  }
}
