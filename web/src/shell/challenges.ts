// The list of challenges. As for scenarios, their names and summaries are read from their files at build time.

const NAMES = import.meta.glob<string>("../../../crates/apps/explorer/challenges/*.json", {
  eager: true,
  import: "name",
});
const SUMMARIES = import.meta.glob<string>("../../../crates/apps/explorer/challenges/*.json", {
  eager: true,
  import: "summary",
});

const GROUPS = {
  "Break it": ["lose-an-ack", "charge-twice", "reorder-a-key", "stall-a-producer"],
  "Defend it": ["survive-the-sale", "survive-a-blackout", "end-the-rebalances", "invoice-once"],
};

/** Returns the challenges in order. */
export const challenges = () =>
  Object.entries(GROUPS).flatMap(([group, slugs]) =>
    slugs.map((slug) => {
      const file = `../../../crates/apps/explorer/challenges/${slug}.json`;
      return {
        slug,
        group,
        path: `explore/challenges/${slug}`,
        name: NAMES[file] ?? slug,
        summary: SUMMARIES[file] ?? "",
      };
    }),
  );
