import type { ComponentChildren } from "preact";
import type { Action } from "../controls/action";
import { Menu } from "../controls/menu";
import { Ledger } from "../panel/ledger";
import type { Say } from "../words/format";
import type { Player } from "../world/player";
import type { View } from "../world/view";
import { Layout } from "./layout";
import { TimeLine } from "./time-line";
import { Transport } from "./transport";

type Slot<T = ComponentChildren> = (view: View) => T;

/** What the default export of `pages/<scene>/stage.tsx` takes, so that a scenario can be drawn on it. */
export interface StageProps {
  view: View;
  /** The subject of the story: an id, or `rec:17`. */
  ink: string | null;
}

/** Slots are called once the world has begun. They are plain functions: hooks belong in the components that they return. */
export interface SceneProps {
  player: Player;
  title: string;
  story: Slot<Say>;
  stage: Slot;
  /** The settings sentence. */
  settings?: Slot;
  /** Controls beside play. */
  controls?: Slot;
  /** Replaces the time line. */
  time?: Slot;
  /** The items of "Break something". Default: those that fit the state and the picked thing. With none, there is no button. */
  faults?: Slot<Action[]>;
  /** The scene's own sections of the panel, below the picked thing. */
  panel?: Slot;
  /** Whether the panel has "What producers were told". Default: yes. */
  hasLedger?: boolean;
}

/** A page around a player. */
export function Scene({ player, title, story, stage, settings, controls, time, faults, panel, hasLedger = true }: SceneProps) {
  const view = player.view.value;
  return (
    <Layout
      title={title}
      picked={player.picked}
      isBusy={!view || player.isBusy.value}
      say={view ? story(view) : [player.failure.value ?? "", ""]}
      stage={view && stage(view)}
      settings={view && settings?.(view)}
      time={
        view && (
          <>
            {time ? time(view) : <TimeLine player={player} />}
            <Transport player={player}>
              {controls?.(view)}
              {faults && (
                <Menu look="button push" items={faults(view)}>
                  Break something
                </Menu>
              )}
            </Transport>
          </>
        )
      }
      panel={
        view && (
          <>
            {panel?.(view)}
            {hasLedger && <Ledger state={view.state} />}
          </>
        )
      }
    />
  );
}
