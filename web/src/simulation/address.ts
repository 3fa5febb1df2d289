// Keeps a scene's run in the address bar, so that reload and Back restore it. While the run is paused, the address is
// its permalink. While the run plays, the time is kept in `history.state` instead, because browsers add every new
// address to their list of visited pages.

import { computed, effect } from "@preact/signals";
import { writeLink } from "./permalink";
import type { Pace, Player } from "./player";

/**
 * The interval between address updates. Safari throws if a page calls `replaceState` more than 100 times in 30 seconds.
 */
const WRITE_EVERY_MS = 400;

interface HistoryState {
  pace: Pace;
  /** The time that playback had reached, or `undefined` if the run was paused. */
  playing_us?: number;
}

/** Returns the saved playback state, if this page was reloaded or reached with Back or Forward. */
export function restoredState(): HistoryState | null {
  const [navigation] = performance.getEntriesByType("navigation") as PerformanceNavigationTiming[];
  return navigation?.type === "navigate" ? null : history.state;
}

/** Returns the link to the player's run. It includes the position only while the run is paused. */
export function linkTo(player: Player, otherVariant = player.view.peek()?.comparison?.otherVariant.id) {
  const run = (player.isPlaying.value ? player.setup?.run : player.saved()) ?? {};
  const isSceneSpec = JSON.stringify(player.setup?.run.spec) === JSON.stringify(player.sceneSpec);
  const short = isSceneSpec ? { ...run, spec: undefined } : run;
  return writeLink(location.pathname, short, player.selected.value, otherVariant);
}

/** Keeps the current history entry up to date for the lifetime of the page. */
export function keepInAddress(player: Player) {
  const otherVariant = computed(() => player.view.value?.comparison?.otherVariant.id);
  let [href, hash] = [location.href, location.hash];
  // Links are encoded ahead of time, because encoding is asynchronous and could not finish during unload.
  effect(() => {
    // Skip the update during an action, when the run and the position may be inconsistent.
    if (player.isBusy.value) return;
    let isLatest = true;
    void linkTo(player, otherVariant.value).then((link) => isLatest && (href = link));
    return () => void (isLatest = false);
  });
  const write = () => {
    // Do not overwrite the address if the user has navigated to another fragment. The page is about to reload.
    if (location.hash !== hash) return;
    const playing_us = player.isPlaying.value ? player.view.value?.t_us : undefined;
    const state: HistoryState = { pace: player.pace.value, playing_us };
    if (href === location.href && JSON.stringify(state) === JSON.stringify(history.state)) return;
    history.replaceState(state, "", href);
    hash = location.hash;
  };
  setInterval(write, WRITE_EVERY_MS);
  addEventListener("beforeunload", write);
}
