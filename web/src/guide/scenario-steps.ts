type Place = readonly [scenario: string, step: string, variant?: string];

/** The scenario steps that the guide links to. A test verifies that each exists. */
export const SCENARIO_STEPS = {
  firstOrder: ["kafka-101", "partitioned"],
  firstCommit: ["kafka-101", "committed"],
  threeReaders: ["scaling-consumers", "three"],
  idleConsumer: ["scaling-consumers", "six"],
  keyMoves: ["add-partitions", "grow"],
  twoHashes: ["mixed-partitioners", "ordered", "mixed"],
  hotKey: ["hot-partition", "skew", "hot"],
  election: ["broker-crash", "elected", "acks-all"],
  lostWithAcks1: ["broker-crash", "alone", "acks-1"],
  offline: ["broker-crash", "offline", "all-down"],
  isrShrinks: ["min-insync", "cut"],
  writeRejected: ["min-insync", "refused"],
  twoGroups: ["many-groups", "both"],
  replay: ["many-groups", "audit", "earliest"],
  takeOver: ["consumer-crash", "expired"],
  readTwice: ["consumer-crash", "again"],
  storm: ["rebalance-storm", "first", "eager"],
  stuck: ["slow-consumer", "stuck"],
  expired: ["retention", "expired"],
  compaction: ["compaction", "written"],
  lostWithAcksAll: ["isr-of-one", "acked"],
  nearestReplica: ["rack-aware", "read", "nearest"],
  uncleanElection: ["unclean-election", "elected", "elect"],
  idempotentRetry: ["idempotent-retry", "unheard", "idempotent"],
  transactions: ["eos", "crash", "transactions"],
  openTransaction: ["hanging-tx", "blocked", "timeout"],
  sideEffect: ["eos-boundary", "crash", "plain"],
  idempotentSystem: ["eos-boundary", "crash", "idempotent"],
  schemaBreak: ["schema-break", "remove-field", "backward"],
  poisonPill: ["poison-pill", "poison", "skip"],
} satisfies Record<string, Place>;

export const stepLink = ([scenario, step, variant]: Place) =>
  `explore/run/${scenario}?${variant ? `variant=${variant}&` : ""}act=${step}`;
