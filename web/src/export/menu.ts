import type { Action } from "../controls/action";
import { download } from "../controls/download";
import type { Player } from "../simulation/player";
import { eventLines } from "./events";
import { stagePicture } from "./picture";
import { asTest } from "./test";

const json = (value: unknown) => `${JSON.stringify(value, null, 2)}\n`;

/** Returns the items of the Export menu. */
export function exportMenu(player: Player): Action[] {
  const file = (label: string, note: string, ending: string, write: () => string | Promise<string | null>): Action => ({
    label,
    note,
    async run() {
      await player.pauseAndDrain();
      const text = await write();
      if (text === null) throw new Error("The simulation is not responding.");
      download(`${player.setup?.spec.name.toLowerCase().replace(/\W+/g, "-")}.${ending}`, text);
    },
  });
  return [
    file("Run file", "replay it with “Open run” or ottla sim replay", "ottla-run.json", () => json(player.saved())),
    file("Events", "all events so far, one JSON object per line", "ndjson", () => player.query(eventLines)),
    file(
      "Test",
      "a regression test for ottla sim check",
      "ottla-test.json",
      async () => player.setup && json(await asTest(player.setup, player.view.value?.t_us ?? 0)),
    ),
    file("Picture", "the current drawing, as SVG", "svg", stagePicture),
  ];
}
