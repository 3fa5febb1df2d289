type Place = readonly [scenario: string, act: string, variant?: string];

/** The moments of scenarios that the text links to. A browser check opens each of them. */
export const ACTS = {
  firstOrder: ["kafka-101", ""],
  threeReaders: ["scaling-consumers", ""],
  idleConsumer: ["scaling-consumers", ""],
  keyMoves: ["add-partitions", ""],
  hotKey: ["hot-partition", "", "hot"],
  election: ["broker-crash", "", "acks-all"],
  lostWithAcks1: ["broker-crash", "", "acks-1"],
  offline: ["broker-crash", "", "all-down"],
  writeRefused: ["min-insync", ""],
  twoGroups: ["many-groups", ""],
  replay: ["many-groups", "", "earliest"],
  takeOver: ["consumer-crash", ""],
  readTwice: ["consumer-crash", ""],
  storm: ["rebalance-storm", "", "eager"],
  stuck: ["slow-consumer", ""],
  expired: ["retention", ""],
  lostWithAcksAll: ["isr-of-one", ""],
  nearestReplica: ["rack-aware", "", "nearest"],
  uncleanElection: ["unclean-election", "", "elect"],
} satisfies Record<string, Place>;

export const actLink = ([scenario, act, variant]: Place) => `explore/run/${scenario}?${variant ? `variant=${variant}&` : ""}act=${act}`;
