import { computed, signal, type Signal } from "@preact/signals";
import { useEffect, useMemo } from "preact/hooks";
import type { Id } from "../contract";
import { useKeys } from "../controls/keys";
import { clearSelection } from "../marks/drawing";
import type { Player } from "../simulation/player";
import type { RunReader } from "../simulation/run-reader";

/** The lower run of a comparison. */
export interface OtherRun extends RunReader {
  readonly selected: Signal<Id | null>;
}

/** Returns the run that a player is compared with. Only one of the two runs has a selection at a time. */
export function useOtherRun(player: Player): OtherRun {
  const other = useMemo(
    (): OtherRun => ({
      get setup() {
        return player.otherSim.setup.value;
      },
      view: computed(() => player.view.value?.comparison?.other ?? null),
      isPlaying: player.isPlaying,
      selected: signal(null),
      query: (query) => player.query(query, player.otherSim),
      pause: () => player.pause(),
      // The player's position is in its own run, whose events have other sequence numbers.
      seek: (t_us) => player.seek(t_us),
    }),
    [player],
  );
  useEffect(() => other.selected.subscribe((id) => id && (player.selected.value = null)), [other]);
  useEffect(() => player.selected.subscribe((id) => id && (other.selected.value = null)), [other]);
  useKeys(other.selected.value ? { Escape: () => clearSelection(other.selected) } : {});
  return other;
}
