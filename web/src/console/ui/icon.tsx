const CIRCLE = "M8 1.75a6.25 6.25 0 1 0 0 12.5 6.25 6.25 0 0 0 0-12.5z";

const PATHS = {
  ok: `${CIRCLE}M5.3 8.2l1.9 1.9 3.5-4`,
  busy: `${CIRCLE}M8 4.8V8l2.2 1.4`,
  idle: `${CIRCLE}M5.5 8h5`,
  bad: "M8 2 1.5 13.5h13zM8 6.5v3M8 11.4v.1",
  search: "M7 2.5a4.5 4.5 0 1 0 0 9 4.5 4.5 0 0 0 0-9zM10.3 10.3l3.2 3.2",
  overview: "M1.5 8.5h3l2-5.5 3 10 2-4.5h3",
  topics: "M1.5 2.5h13v4h-13zM6 2.5v4M10 2.5v4M1.5 9.5H10v4H1.5zM6 9.5v4",
  groups:
    "M6 2.5a2.3 2.3 0 1 0 0 4.6 2.3 2.3 0 0 0 0-4.6zM1.5 13.5c0-5 9-5 9 0M10.8 2.7c2.2.6 2.2 3.6 0 4.2M13 10l1.5 3.5",
  clients: "M3 3h10v7.5H3zM1.5 13h13",
  events: "M2 3.5h1M6 3.5h8M2 8h1M6 8h8M2 12.5h1M6 12.5h8",
  brokers: "M3 1.5h10v13H3zM3 6h10M3 10h10M5.5 3.8h1M5.5 8h1M5.5 12.2h1",
  transactions: "M2 5h12l-3-3M14 11H2l3 3",
  schemas: "M6 2C2 2 6 8 2 8c4 0 0 6 4 6M10 2c4 0 0 6 4 6-4 0 0 6-4 6",
  security: "M3 7h10v7H3zM5 7V5a3 3 0 0 1 6 0v2M8 9.8v1.4",
  connect: "M5.5 1.5V5M10.5 1.5V5M3.5 5h9v2a4.5 4.5 0 0 1-9 0zM8 11.5v3",
  topology: "M6 1.5h4v4H6zM1.5 10.5h4v4h-4zM10.5 10.5h4v4h-4zM8 5.5V8M3.5 10.5V8h9v2.5",
};

export type IconName = keyof typeof PATHS;

/** A decorative icon. It must be next to text that has the same meaning. */
export function Icon({ name }: { name: IconName }) {
  return (
    <svg class="glyph" viewBox="0 0 16 16" aria-hidden="true">
      <path d={PATHS[name]} />
    </svg>
  );
}
