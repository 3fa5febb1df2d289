import { useEffect, useLayoutEffect, useMemo } from "preact/hooks";
import type { Run } from "../contract";
import { messageOf } from "../text/format";
import { readLink } from "./permalink";
import { Player } from "./player";
import type { PlaybackConfig } from "./view";
import type { Snapshot } from "./simulation";

/**
 * Creates a player for the lifetime of the component. Its simulation starts on `open`. A page may have several players.
 */
export function usePlayer(playback?: PlaybackConfig): Player {
  const player = useMemo(() => new Player(playback), []);
  useEffect(() => {
    // The back/forward cache preserves the page but not its connections.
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
 * specifies no time, it then calls `begin`. By default, `begin` starts playback. If the URL has no overrides,
 * `snapshot` is shown instead of `run`.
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
      if (snapshot && !location.search && !location.hash) {
        player.resume(snapshot);
        return void begin(player);
      }
      const link = await readLink(new URL(location.href));
      const stopAt = link.step ? [{ kinds: ["scenario.step"], d: { id: link.step } }] : undefined;
      if (await player.open({ ...run, ...link.run }, stopAt)) return;
      player.selected.value = link.selected;
      if (link.otherVariant) await player.compare(link.otherVariant);
      if (link.run.t_us === undefined) begin(player);
    };
    open().catch((error: unknown) => (player.failure.value = messageOf(error)));
    // The browser does not reload the page when only the fragment changes.
    const reload = () => location.reload();
    addEventListener("hashchange", reload);
    return () => removeEventListener("hashchange", reload);
  }, []);
  return player;
}
