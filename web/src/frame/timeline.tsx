import type { ComponentChildren } from "preact";
import { SECOND, seconds } from "../text/format";
import type { Player } from "../simulation/player";
import { linearScale, type TimeScale } from "./time-scale";
import { Track } from "./track";

const KEY_SECONDS: Record<string, number> = {
  ArrowRight: 1,
  ArrowUp: 1,
  ArrowLeft: -1,
  ArrowDown: -1,
  PageUp: 10,
  PageDown: -10,
};

interface TimelineProps {
  player: Player;
  /** Default: proportional to time. */
  scale?: TimeScale;
  /** Buttons that are spread evenly over the track. */
  children?: ComponentChildren;
}

export function Timeline({ player, scale, children }: TimelineProps) {
  const { t_us = 0, seq, recorded_us = 0, flags = [], fault_spans = [] } = player.view.value ?? {};
  const length_us = player.length_us.value;
  return (
    <Track
      scale={scale ?? linearScale(length_us)}
      length_us={length_us}
      position={{ t_us, seq }}
      positionText={`${seconds(t_us)} seconds`}
      target={player.seekTarget.value}
      flags={flags}
      faultSpans={fault_spans.map(({ from_us, until_us }) => ({ from_us, until_us: until_us ?? recorded_us }))}
      end={scale ? "" : `${Math.round(length_us / SECOND)} s`}
      onSeek={(t_us, seq) => player.seek(t_us, seq)}
      onKeyDown={(event) => moveByKey(player, event)}
    >
      {children}
    </Track>
  );
}

function moveByKey(player: Player, event: KeyboardEvent) {
  const by = KEY_SECONDS[event.key];
  if (!by && event.key !== "Home" && event.key !== "End") return;
  event.preventDefault();
  player.pause();
  void (by ? player.advance(by * SECOND) : player.seek(event.key === "End" ? player.length_us.value : 0));
}
