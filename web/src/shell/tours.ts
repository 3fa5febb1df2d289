/** The narrated runs of a whole cluster. The guide is where a learner starts, and it leads to these in this order. */
export const TOURS = [
  { href: "explore/run/kafka-101", title: "Kafka 101", summary: "A cluster, put together part by part." },
  { href: "explore/lifecycle", title: "One record", summary: "From send() to the commit, next to the client code." },
  { href: "explore/walkthrough", title: "Walkthrough", summary: "Kafka in production, component by component." },
] as const;
