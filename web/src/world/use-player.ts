import { useEffect, useLayoutEffect, useMemo } from "preact/hooks";
import type { Run } from "../contract";
import { reason } from "../words/format";
import { readLink } from "./permalink";
import { Player } from "./player";
import type { Director } from "./view";
import type { Still } from "./world";

/** A player that lives as long as its component. It has no world until `open`. A page may have several. */
export function usePlayer(director?: Director): Player {
  const player = useMemo(() => new Player(director), []);
  useEffect(() => {
    // A browser may keep a page for its Back button, but not the page's connections.
    const rest = () => player.rest();
    addEventListener("pagehide", rest);
    return () => {
      removeEventListener("pagehide", rest);
      player.close();
    };
  }, []);
  return player;
}

/**
 * The player of a scene. It opens `run` (at `run.t_us`, if given), changed by what the address says. Then it calls `begin`, which by
 * default plays; but a link to a moment stays paused there. `still` is shown instead of `run`, if the address changes nothing.
 */
export function useScenePlayer(
  run: Run,
  director?: Director,
  begin: (player: Player) => unknown = (player) => player.play(),
  still?: Still,
): Player {
  const player = usePlayer(director);
  // Before the first paint, so that the world is set up meanwhile.
  useLayoutEffect(() => {
    player.sceneSpec = run.spec;
    const open = async () => {
      if (still && !location.search && !location.hash) {
        player.resume(still);
        return void begin(player);
      }
      const link = await readLink(new URL(location.href));
      const act = link.act ? [{ kinds: ["story.act"], d: { id: link.act } }] : undefined;
      if (await player.open({ ...run, ...link.run }, act)) return;
      player.picked.value = link.picked;
      if (link.rival) await player.compare(link.rival);
      if (link.run.t_us === undefined) begin(player);
    };
    open().catch((error: unknown) => (player.failure.value = reason(error)));
    // A browser does not load a link that differs only in its fragment.
    const reload = () => location.reload();
    addEventListener("hashchange", reload);
    return () => removeEventListener("hashchange", reload);
  }, []);
  return player;
}
