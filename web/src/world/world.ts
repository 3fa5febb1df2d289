import { signal } from "@preact/signals";
import type { Command, Event, Filter, Frame, Limits, Rec, Run, Spec } from "../contract";
import { Gone, type Ask, type Connection } from "./carrier";
import { connect, travel } from "./connect";
import { isByKindOrLevel, mayMatch, type Director, type View } from "./view";

/** What fixes a run, and what the world made of it. `spec` has the variant's settings in it. */
export interface Setup {
  run: Run;
  spec: Spec;
  limits: Limits;
  engine: string;
}

/** A moment of a run that can be shown without a world. */
export interface Still {
  setup: Setup | null;
  view: View;
}

export const variantOf = ({ run, spec }: Setup) => run.variant ?? spec.variants?.[0]?.id ?? "";

/** A run that outlives its connections: when one is gone, the next request replays the run on another. It takes one request at a time. */
export class World {
  readonly setup = signal<Setup | null>(null);
  private connection: Connection | null = null;
  private moment: { t_us: number; seq?: number } = { t_us: 0 };
  private watched: { list: Filter[]; rec: Rec | null };
  private recalled: { seq: number; lists: Event[][] } | null = null;

  constructor(
    private readonly director: Director = {},
    private readonly onRestored?: (t_us: number) => void,
    private readonly open = connect,
  ) {
    this.watched = { list: director.list ?? [{ level: "info" }], rec: null };
  }

  readonly ask: Ask = async (op, request) => {
    const reply = await this.connected((ask) => ask(op, request));
    if ("frame" in reply) this.moment = { t_us: reply.frame.t_us, seq: reply.frame.seq };
    return reply;
  };

  async begin(run: Run): Promise<Frame> {
    const { spec, limits, engine } = await this.ask("init", { run });
    this.setup.value = { run, spec, limits, engine };
    this.recalled = null;
    return this.watch({ rec: null });
  }

  /** Takes over a run as if it had been put away at this moment. */
  adopt({ setup, view: { t_us, seq, rec } }: Still) {
    this.disconnect();
    [this.setup.value, this.moment, this.watched.rec] = [setup, { t_us, seq }, rec];
  }

  async command(cmd: Command): Promise<Frame> {
    const { frame, run } = await this.ask("command", { cmd });
    const setup = this.setup.value;
    if (setup) this.setup.value = { ...setup, run: { ...setup.run, commands: run.commands } };
    return frame;
  }

  async watch(change: { list?: Filter[]; rec?: Rec | null }): Promise<Frame> {
    const watched = { ...this.watched, ...change };
    const { frame } = await this.ask("watch", watched);
    this.watched = watched;
    return frame;
  }

  /** Adds to the newest frame what the director wants to know. */
  async view(frame: Frame, isJump: boolean): Promise<View> {
    const view = { ...frame, recalled: await this.recall(frame), rec: this.watched.rec, isJump };
    const rec = this.director.follow ? this.director.follow(view) : view.rec;
    return rec === view.rec ? view : { ...view, rec, told: (await this.watch({ rec })).told };
  }

  disconnect() {
    this.connection?.close();
    this.connection = null;
  }

  /** Asks the world only for the lists that the passed events do not settle. */
  private async recall({ seq, events }: Frame): Promise<Event[]> {
    const known = this.recalled?.seq === seq - events.length ? this.recalled.lists : [];
    const lists: Event[][] = [];
    for (const [index, query] of (this.director.recall ?? []).entries()) {
      const added = events.filter((event) => query.list.some((filter) => mayMatch(event, filter)));
      const isCertain = added.length === 0 || query.list.every(isByKindOrLevel);
      lists.push((isCertain && known[index]?.concat(added).slice(-query.limit)) || (await this.ask("events", query)).events);
    }
    this.recalled = { seq, lists };
    return [...new Map(lists.flat().map((event) => [event.seq, event])).values()].sort((a, b) => a.seq - b.seq);
  }

  private async connected<T>(use: (ask: Ask) => Promise<T>): Promise<T> {
    const isFresh = !this.connection;
    try {
      return await use((this.connection ?? (await this.reconnect())).ask);
    } catch (error) {
      if (!(error instanceof Gone)) throw error;
      this.disconnect();
      if (isFresh || !error.wasPutAway) throw error;
      const reply = await this.connected(use);
      this.onRestored?.(this.moment.t_us);
      return reply;
    }
  }

  private async reconnect(): Promise<Connection> {
    const connection = (this.connection = this.open());
    if (this.setup.value) {
      await connection.ask("init", { run: this.setup.value.run });
      await connection.ask("watch", this.watched);
      await travel(connection.ask, this.moment);
    }
    return connection;
  }
}
