// The check of each claim that a figure or a scene can state.

import type { Claim } from "../../src/simulation/claim";
import type { DrawnCell, DrawnEntity, Picture } from "./picture";

/**
 * Looks at the pictures of one run, the latest first. Yields one verdict for each thing that it could examine: `true`,
 * or what contradicts the claim. A check that never yields has stopped recognizing the drawing, which fails the test.
 */
type Check = (now: Picture, ...earlier: Picture[]) => Iterable<true | string>;

const numberIn = (text: string, pattern: RegExp) => Number(pattern.exec(text)?.[1]?.replaceAll(",", ""));
const withId = ({ entities }: Picture, pattern: RegExp) => entities.filter(({ id }) => pattern.test(id));
const logsIn = (picture: Picture) => withId(picture, /^(part|rep):/);
const partitionOf = ({ id }: DrawnEntity) => id.replace(/^\w+:|@.*/g, "");
const same = (entity: DrawnEntity, picture?: Picture) => picture?.entities.find(({ id }) => id === entity.id);
const hasSetting = ({ settings }: Picture, setting: string) => settings.includes(setting);
const isOff = (picture: Picture | undefined, name: string) => picture?.switches[`Power of ${name}`] === false;
const isAbove = (cell: DrawnCell, { x }: { x: number }) => Math.abs(cell.x - x) < 5;

const recordsIn = (pictures: Picture[]) =>
  pictures
    .flatMap(logsIn)
    .flatMap((log) => log.cells.filter(({ rec }) => rec).map((cell) => ({ ...cell, partition: partitionOf(log) })));

/** Checks that the items with the same `subject` all have the same `fact`. */
function* determines<T>(items: T[], subject: (item: T) => string, fact: (item: T) => string) {
  for (const name of new Set(items.map(subject))) {
    const facts = new Set(items.filter((item) => subject(item) === name).map(fact));
    yield facts.size === 1 || `${name} is ${[...facts].join(", and also ")}`;
  }
}

/** Pairs each group of a pipeline with the log above it. */
const readersIn = ({ entities }: Picture) =>
  entities.flatMap((group, index) => {
    const log = entities.slice(0, index).findLast(({ id }) => id.startsWith("part:"));
    return log && group.id.startsWith("group:") ? [{ group, log, consumer: entities[index + 1] }] : [];
  });

export const CHECKS: Record<Claim, Check> = {
  *"a record keeps its offset"(...pictures) {
    const records = recordsIn(pictures);
    const place = ({ partition, offset }: (typeof records)[number]) => `offset ${offset} of ${partition}`;
    yield* determines(records, place, ({ rec }) => `record ${rec}`);
    yield* determines(records, ({ rec }) => `record ${rec}`, place);
  },

  *"the lag is what follows the committed offset"(now) {
    const [leo, committed, lag] = ["leo", "committed", "lag"].map((id) => numberIn(now.readouts[id] ?? "", /([\d,]+)/));
    if (committed! >= 0) yield lag === Math.max(0, leo! - committed!) || `lag ${lag}, from ${committed} to ${leo}`;

    // The first chapter draws the committed offset as a bookmark, which names the consumer.
    for (const { cells, bookmarks } of logsIn(now)) {
      for (const { x, text: name } of bookmarks) {
        const consumer = withId(now, /^cons:/).find(
          ({ label }) => label.startsWith(`${name},`) && label.includes("lag"),
        );
        const unread = cells.filter((cell) => cell.x > x).length;
        if (consumer) yield numberIn(consumer.label, /lag (\d+)/) === unread || `${consumer.label}: ${unread} drawn`;
      }
    }
  },

  *"the partitions take turns"(now) {
    const lengths = logsIn(now).map(({ label }) => numberIn(label, /([\d,]+) record/));
    yield Math.max(...lengths) - Math.min(...lengths) <= 1 || `The logs hold ${lengths.join(", ")} records`;
  },

  *"one key, one partition"(...pictures) {
    const records = recordsIn(pictures).filter(({ key }) => key !== null);
    yield* determines(
      records,
      ({ key }) => `The key ${key}`,
      ({ partition }) => `in ${partition}`,
    );
    // The reader sees symbols, so keys and symbols must match one to one.
    yield* determines(
      records,
      ({ symbol }) => `The symbol ${symbol}`,
      ({ key }) => `the key ${key}`,
    );
    yield* determines(
      records,
      ({ key }) => `The key ${key}`,
      ({ symbol }) => `drawn as ${symbol}`,
    );

    for (const { key, symbol } of records.filter(({ key }) => !key!.startsWith("shopper-")))
      yield [...symbol.toLowerCase()][0] === [...key!.toLowerCase()][0] || `The key ${key} is drawn as ${symbol}`;
    yield !pictures[0].text.includes("too late") || "Orders were handled too late";
  },

  *"a crash keeps the log"(now, before) {
    for (const log of withId(now, /^(rep|broker):/)) {
      const broker = `Broker ${numberIn(log.id, /(\d+)$/)}`;
      const hasLostData = /power lost|disk lost/.test(now.text);
      // A reassignment can take a replica from a broker that is off, and the broker's row then names fewer.
      const partitions = (row?: DrawnEntity) => row?.label.match(/P\d+/g)?.join();
      const earlier = same(log, before);
      if (!isOff(now, broker) || hasLostData || !earlier?.cells.length || partitions(earlier) !== partitions(log))
        continue;
      yield log.cells.length > 0 || `"${log.label}" is drawn empty`;
    }
  },

  *"without a controller, the leader stays"(now) {
    for (const { label } of logsIn(now))
      yield /^Broker (1, (leader|off)|[23], (follower|off))/.test(label) || `A role has changed: ${label}`;
  },

  *"the high watermark waits for the ISR"(now) {
    const hw = numberIn(now.readouts.hw ?? "", /([\d,]+)/);
    for (const { label } of withId(now, /^rep:/)) {
      if (/out of sync|stale leader|power lost|disk lost/.test(label) || now.text.includes("offline")) continue;
      yield numberIn(label, /log end offset ([\d,]+)/) >= hw || `The high watermark is ${hw}, but ${label}`;
    }
  },

  *"only an unclean election loses acknowledged records"(now) {
    if (hasSetting(now, "Unclean leader election: true")) return;
    const loss = /(?<!no) acknowledged records? (ha\w+ been )?lost(?!:)|then lost|lost: [1-9]/.exec(
      now.text + now.prose,
    );
    yield !loss || `It reports a loss: ${loss[0]}`;
  },

  *"a power loss keeps only what is on the disk"(now, before) {
    const onDisk = (row?: DrawnEntity) => numberIn(row?.label ?? "", /disk: (\d+)/);
    for (const row of withId(now, /^broker:/).filter(({ label }) => label.includes("power lost"))) {
      yield row.label.includes("memory: 0 ") || `Memory has survived: ${row.label}`;
      yield onDisk(row) === 0 || row.cells.length > 0 || `"${row.label}" is drawn empty`;
      if (before) yield onDisk(row) >= onDisk(same(row, before)) || `The disk has lost records: ${row.label}`;
    }
    if (hasSetting(now, "ottla.flush.before.ack: true")) yield now.text.includes(", 0 lost") || "Records are lost";
  },

  *"only its leader takes a record"(now, before) {
    for (const row of withId(now, /^broker:/)) {
      const scissors = `Make Broker ${numberIn(row.id, /(\d+)$/)} unreachable for checkout`;
      if (now.switches[scissors] && before?.switches[scissors])
        yield row.label === same(row, before)?.label || `An unreachable broker has a new record: ${row.label}`;
    }
    const cells = withId(now, /^broker:/).flatMap(({ id, cells }) => cells.map(({ rec }) => ({ id, rec })));
    yield* determines(
      cells,
      ({ rec }) => `Record ${rec}`,
      ({ id }) => `on ${id}`,
    );
  },

  *"one partition, one consumer"(now) {
    const assignments = withId(now, /^cons:/).flatMap(({ id, label }) => {
      const partitions = /(?:reads|assigned) (P.*)/.exec(label)?.[1]?.match(/P\d+/g) ?? [];
      return partitions.map((partition) => ({ id, partition: `${partition} of ${id.replace(/\/.*/, "")}` }));
    });
    yield* determines(
      assignments,
      ({ partition }) => partition,
      ({ id }) => `assigned to ${id}`,
    );
  },

  *"an early commit is not at-least-once"(now) {
    const isSkipped = logsIn(now).some(({ text }) => /\bskip/.test(text));
    yield !isSkipped || !now.readouts.guarantee?.includes("at-least-once") || "A record is skipped under at-least-once";
  },

  *"compaction keeps a key’s latest record"(now) {
    const latest = new Map(recordsIn([now]).map((cell) => [cell.key, cell]));
    for (const [key, { classes }] of latest)
      yield !classes.includes("is-removed") || classes.includes("is-tombstone") || `The latest ${key} is removed`;
  },

  *"a batch has one header"({ entities }) {
    for (const { label, cells } of entities.filter(({ cells }) => cells.length > 0))
      yield cells.length === numberIn(label, /(\d+) record/) + 1 || `${label}: ${cells.length} cells`;
  },

  *"a move adds a replica before it removes one"(now) {
    for (const partition of ["P0", "P1", "P2"]) {
      const isComplete = ({ label }: DrawnEntity) => new RegExp(`${partition} (?!being added)`).test(label);
      const replicas = withId(now, /^broker:/).filter(isComplete).length;
      yield replicas >= 2 || `${partition} has ${replicas} of its two replicas`;
    }
  },

  *"idempotence appends a retry once"(now) {
    if (hasSetting(now, "Idempotence: true"))
      yield* determines(
        recordsIn([now]),
        ({ rec }) => `Record ${rec}`,
        ({ offset }) => `at offset ${offset}`,
      );
  },

  *"read_committed hides open and aborted records"(now) {
    for (const { group, log, consumer } of readersIn(now)) {
      if (!consumer?.text.includes("read_committed")) continue;
      for (const cell of log.cells.filter(
        ({ classes }) => classes.includes("is-open") || classes.includes("is-aborted"),
      ))
        yield !group.received.some((mark) => isAbove(cell, mark)) || `${group.id} has read offset ${cell.offset}`;
    }
  },

  *"a side effect is never undone"(now, before) {
    const requests = ({ text }: Picture) => numberIn(text, /external system, ([\d,]+) request/);
    if (before) yield requests(now) >= requests(before) || `${requests(before)} requests became ${requests(now)}`;
  },

  *"an upsert takes effect once"(now) {
    if (hasSetting(now, "Sink writes: upserts"))
      yield !now.text.includes("took effect twice") || "It took effect twice";
  },

  *"full compatibility keeps records readable"(now) {
    if (!hasSetting(now, "Compatibility level: FULL")) return;
    for (const { group } of readersIn(now))
      for (const { text } of group.received) yield text !== "error" || `${group.id} cannot read a record`;
  },

  *"a poison pill blocks a consumer that crashes"(now) {
    if (!hasSetting(now, "Error handling: crashes")) return;
    for (const { group, log } of readersIn(now)) {
      for (const pill of log.flawed)
        yield group.received.every(({ x }) => x < pill.x + 5) || `${group.id} has read past a poison pill`;
    }
  },

  *"a consumer fetches from the leader or its own rack"(now) {
    const source = numberIn(now.text, /fetches from Broker (\d)/);
    const allowed = hasSetting(now, "The consumer’s rack: east") ? [1, 3] : [1];
    yield allowed.includes(source) || `It fetches from Broker ${source}`;
  },

  *"a replication factor is in effect or explained"(now) {
    for (const topic of withId(now, /^topic:/)) {
      const name = topic.id.replace("topic:", "");
      const [least, most = least] = topic.label.split("replication factor ")[1]!.split(" to ").map(Number);

      for (const partition of withId(now, new RegExp(`^part:${name}/`))) {
        const replicas = withId(now, /^rep:/).filter((replica) => partitionOf(replica) === partitionOf(partition));
        const complete = replicas.filter(({ text }) => !/added|adding/.test(text)).length;
        const isMoving = replicas.some(({ text }) => /added|adding|leaving/.test(text));
        // In a narrow column, a replica that is being added has no room to say so.
        const isDrawn = least! <= complete && (complete <= most! || now.prose.includes("has not finished"));
        yield isDrawn || `${partition.label} has ${complete} replicas, but ${topic.label}`;

        const isStuck = isMoving && replicas.some(({ id }) => isOff(now, `Broker ${numberIn(id, /(\d+)$/)}`));
        const isAwaited = replicas.some(({ label, text }) => /out of sync/.test(label) && !/leaving/.test(text));
        if (isStuck && isAwaited)
          yield now.prose.includes("has not finished") || `${partition.label} is stuck unexplained`;
      }
    }
  },
};
