import type { ComponentChildren } from "preact";
import { IconButton } from "../controls/icon";
import { Menu } from "../controls/menu";
import { clock } from "../text/format";
import { SPEEDS, type Pace, type Player } from "../simulation/player";

const PACES: Pace[] = ["narrated", ...SPEEDS];
const paceName = (pace: Pace) => (pace === "narrated" ? "auto" : pace === Infinity ? "maximum" : `×${pace}`);

function PlayButton({ player }: { player: Player }) {
  return (
    <IconButton appearance="play" name={player.isPlaying.value ? "Pause" : "Play"} onClick={() => player.toggle()} />
  );
}

/** The row of controls below the timeline. */
export function PlaybackControls({ player, children }: { player: Player; children?: ComponentChildren }) {
  const paces = PACES.map((pace) => ({
    label: paceName(pace),
    note: pace === "narrated" ? "slow motion at each narrated event" : undefined,
    isChosen: pace === player.pace.value,
    run: () => (player.pace.value = pace),
  }));
  return (
    <div class="keys">
      <PlayButton player={player} />
      <IconButton name="Step back" appearance="icon back" onClick={() => player.back()} />
      <IconButton name="Step" onClick={() => player.step()} />
      <span class="clock" role="timer" data-testid="clock">
        {clock(player.view.value?.t_us ?? 0)}
      </span>
      <Menu appearance="quiet" name={`Pace: ${paceName(player.pace.value)}`} items={paces}>
        <span class="not-on-phones">Pace: </span>
        {paceName(player.pace.value)}
      </Menu>
      {children}
    </div>
  );
}
