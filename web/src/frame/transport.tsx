import type { ComponentChildren } from "preact";
import { IconButton } from "../controls/icon";
import { Menu } from "../controls/menu";
import { clock } from "../words/format";
import { SPEEDS, type Pace, type Player } from "../world/player";

const PACES: Pace[] = ["story", ...SPEEDS];
const paceName = (pace: Pace) => (pace === "story" ? "follows the story" : pace === Infinity ? "as fast as possible" : `×${pace}`);

export function PlayButton({ player }: { player: Player }) {
  return <IconButton look="play" name={player.isPlaying.value ? "Pause" : "Play"} onClick={() => player.toggle()} />;
}

/** The row under the time line. */
export function Transport({ player, children }: { player: Player; children?: ComponentChildren }) {
  const paces = PACES.map((pace) => ({
    label: paceName(pace),
    note: pace === "story" ? "slows down for events, skips silence" : undefined,
    isChosen: pace === player.pace.value,
    run: () => (player.pace.value = pace),
  }));
  return (
    <div class="keys">
      <PlayButton player={player} />
      <IconButton name="Step back" look="icon back" onClick={() => player.back()} />
      <IconButton name="Step" onClick={() => player.step()} />
      <span class="clock" role="timer" data-testid="clock">
        {clock(player.view.value?.t_us ?? 0)}
      </span>
      <Menu look="quiet" items={paces}>
        Pace: {paceName(player.pace.value)}
      </Menu>
      {children}
    </div>
  );
}
