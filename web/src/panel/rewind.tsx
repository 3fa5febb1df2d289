import type { Command } from "../contract";
import { Menu } from "../controls/menu";
import { SECOND } from "../text/format";

type Destination = Extract<Command, { type: "seek" }>["to"];

/** A menu for seeking backward: to the log start, to a time, or by a number of records. */
export function Rewind({ t_us, seek }: { t_us: number; seek(to: Destination): unknown }) {
  const seconds = [10, 3, 1].map((ago) => Math.ceil(t_us / SECOND) - ago).filter((second) => second > 0);
  const items = [
    { label: "To the earliest offset", note: "seekToBeginning()", run: () => seek("earliest") },
    ...seconds.slice(0, 2).map((second) => ({
      label: `To the time ${second} s`,
      note: "offsetsForTimes(): the first record sent at or after that time",
      run: () => seek({ t_us: second * SECOND }),
    })),
    ...[2, 10].map((back) => ({
      label: `By ${back} records`,
      note: "seek(), in each partition",
      run: () => seek({ back }),
    })),
  ];
  return (
    <Menu appearance="button" items={items}>
      Rewind
    </Menu>
  );
}
