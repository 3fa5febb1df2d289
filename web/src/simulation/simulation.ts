import { signal } from "@preact/signals";
import type { Command, Event, Filter, Frame, Limits, Rec, Run, Spec } from "../contract";
import { ConnectionClosedError, type SendRequest, type Connection } from "./transport";
import { connect, goTo } from "./connect";
import { isByKindOrLevel, mayMatch, mergeEvents, type PlaybackConfig, type View } from "./view";

/** A run and the simulation's reply to its `init` request. `spec` has the variant's settings applied. */
export interface Setup {
  run: Run;
  spec: Spec;
  limits: Limits;
  engine: string;
}

/** A position in a run that can be rendered without a simulation. */
export interface Snapshot {
  setup: Setup | null;
  view: View;
}

export const variantOf = ({ run, spec }: Setup) => run.variant ?? spec.variants?.[0]?.id ?? "";

/**
 * A simulation that survives its connection: after a disconnect, the next request replays the run on a new connection.
 * Supports one request at a time.
 */
export class Simulation {
  readonly setup = signal<Setup | null>(null);
  private connection: Connection | null = null;
  private moment: { t_us: number; seq?: number } = { t_us: 0 };
  private watched: { list: Filter[]; rec: Rec | null };
  private pastEvents: { seq: number; lists: Event[][] } | null = null;

  constructor(
    private readonly playback: PlaybackConfig = {},
    private readonly onRestored?: (t_us: number) => void,
    private readonly open = connect,
  ) {
    this.watched = { list: playback.list ?? [{ level: "info" }], rec: null };
  }

  readonly sendRequest: SendRequest = async (op, request) => {
    const reply = await this.connected((sendRequest) => sendRequest(op, request));
    if ("frame" in reply) this.moment = { t_us: reply.frame.t_us, seq: reply.frame.seq };
    return reply;
  };

  async begin(run: Run): Promise<Frame> {
    const { spec, limits, engine } = await this.sendRequest("init", { run });
    this.setup.value = { run, spec, limits, engine };
    this.pastEvents = null;
    return this.watch({ rec: null });
  }

  /** Adopts a snapshot's run and position. The next request replays the run, as after a disconnect. */
  adopt({ setup, view: { t_us, seq, rec } }: Snapshot) {
    this.disconnect();
    [this.setup.value, this.moment, this.watched.rec] = [setup, { t_us, seq }, rec];
  }

  async command(cmd: Command): Promise<Frame> {
    const { frame, run } = await this.sendRequest("command", { cmd });
    const setup = this.setup.value;
    if (setup) this.setup.value = { ...setup, run: { ...setup.run, commands: run.commands } };
    return frame;
  }

  async watch(change: { list?: Filter[]; rec?: Rec | null }): Promise<Frame> {
    const watched = { ...this.watched, ...change };
    const { frame } = await this.sendRequest("watch", watched);
    this.watched = watched;
    return frame;
  }

  /**
   * Builds a view from the latest frame, adding the past events and the tracked record. The playback config selects
   * both.
   */
  async view(frame: Frame, isJump: boolean): Promise<View> {
    const view = { ...frame, pastEvents: await this.loadHistory(frame), rec: this.watched.rec, isJump };
    const rec = this.playback.follow ? this.playback.follow(view) : view.rec;
    return rec === view.rec ? view : { ...view, rec, tracked: (await this.watch({ rec })).tracked };
  }

  disconnect() {
    this.connection?.close();
    this.connection = null;
  }

  /**
   * Updates the result of each history query. Sends a request only if the frame's events are not enough to update it
   * locally.
   */
  private async loadHistory({ seq, events }: Frame): Promise<Event[]> {
    const known = this.pastEvents?.seq === seq - events.length ? this.pastEvents.lists : [];
    const lists: Event[][] = [];
    for (const [index, query] of (this.playback.historyQueries ?? []).entries()) {
      const added = events.filter((event) => query.list.some((filter) => mayMatch(event, filter)));
      const isCertain = added.length === 0 || query.list.every(isByKindOrLevel);
      lists.push(
        (isCertain && known[index]?.concat(added).slice(-query.limit)) ||
          (await this.sendRequest("events", query)).events,
      );
    }
    this.pastEvents = { seq, lists };
    return mergeEvents(lists);
  }

  private async connected<T>(use: (sendRequest: SendRequest) => Promise<T>): Promise<T> {
    const isFresh = !this.connection;
    try {
      return await use((this.connection ?? (await this.reconnect())).sendRequest);
    } catch (error) {
      if (!(error instanceof ConnectionClosedError)) throw error;
      this.disconnect();
      if (isFresh || !error.wasEvicted) throw error;
      const reply = await this.connected(use);
      this.onRestored?.(this.moment.t_us);
      return reply;
    }
  }

  private async reconnect(): Promise<Connection> {
    const connection = (this.connection = this.open());
    if (this.setup.value) {
      await connection.sendRequest("init", { run: this.setup.value.run });
      await connection.sendRequest("watch", this.watched);
      await goTo(connection.sendRequest, this.moment);
    }
    return connection;
  }
}
