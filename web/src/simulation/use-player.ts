import { useEffect, useLayoutEffect, useMemo } from "preact/hooks";
import type { Run } from "../contract";
import { messageOf } from "../text/format";
import { keepInAddress, restoredState } from "./address";
import { readLink } from "./permalink";
import { Player } from "./player";
import type { PlaybackConfig } from "./view";
import type { Snapshot } from "./simulation";

/** Creates a player for the lifetime of the component. Its simulation starts on `open`. */
function usePlayer(playback?: PlaybackConfig): Player {
  const player = useMemo(() => new Player(playback), []);
  useEffect(() => {
    // Suspend the player on `pagehide`, because the back/forward cache preserves the page but not its connections.
    const suspend = () => player.suspend();
    addEventListener("pagehide", suspend);
    return () => {
      removeEventListener("pagehide", suspend);
      player.close();
    };
  }, []);
  return player;
}

/**
 * Creates a scene's player and opens `run` (at `run.t_us`, if set) with the URL's overrides applied. If the URL
 * specifies neither a time nor commands, the hook then calls `begin`, which by default starts playback. If `snapshot`
 * is given and the URL has no overrides, the snapshot is shown instead of `run`. From then on, the hook keeps the URL
 * up to date.
 */
export function useScenePlayer(
  run: Run,
  playback?: PlaybackConfig,
  begin: (player: Player) => unknown = (player) => player.play(),
  snapshot?: Snapshot,
): Player {
  const player = usePlayer(playback);
  // Use a layout effect so that the simulation starts before the first paint.
  useLayoutEffect(() => {
    player.sceneSpec = run.spec;
    const open = async () => {
      const { pace, playing_us } = restoredState() ?? {};
      if (snapshot && !location.search && !location.hash && playing_us === undefined) {
        player.resume(snapshot);
        begin(player);
        return keepInAddress(player);
      }
      const link = await readLink(new URL(location.href));
      const position = playing_us === undefined ? {} : { t_us: playing_us, seq: undefined, digest: undefined };
      if (await player.open({ ...run, ...link.run, ...position }, link.step)) return;
      player.selected.value = link.selected;
      if (link.otherVariant) await player.compare(link.otherVariant);
      if (pace) player.pace.value = pace;
      const isPaused = link.run.t_us !== undefined;
      // Skip `begin` if the link has commands. `begin` may execute a command, which would discard the link's later
      // commands.
      if (playing_us !== undefined || (!isPaused && link.run.commands)) player.play();
      else if (!isPaused) begin(player);
      keepInAddress(player);
    };
    open().catch((error: unknown) => (player.failure.value = messageOf(error)));
    // Reload explicitly, because the browser does not reload when only the fragment changes.
    const reload = () => location.reload();
    addEventListener("hashchange", reload);
    return () => removeEventListener("hashchange", reload);
  }, []);
  return player;
}
