// The details of one Kafka request or response, and the menu from which the keyboard selects one.

import { useEffect, useState } from "preact/hooks";
import type { Message, MessageField, Operations } from "../contract";
import { Buttons } from "../controls/action";
import { useKeys } from "../controls/keys";
import { Menu } from "../controls/menu";
import { firstError } from "../simulation/change";
import { messageId, messageName, type MessageQuery } from "../simulation/message-id";
import type { Player } from "../simulation/player";
import type { RunReader } from "../simulation/run-reader";
import { clock, count, duration } from "../text/format";
import { nameOf } from "../text/names";
import { Facts, Section } from "./facts";
import "./message.css";

const LISTED = 12;

const findMessages = (run: RunReader, query: MessageQuery, limit: number) =>
  run.query((sendRequest) => sendRequest("messages", { ...query, limit }));

/** Pauses the run, and shows the message that `query` finds. Only a player can drop it. */
export function MessageDetails({ query, run, player }: { query: MessageQuery; run: RunReader; player?: Player }) {
  const [reply, setReply] = useState<Operations["messages"][1] | null | undefined>(undefined);
  useEffect(() => run.pause(), []);
  useEffect(() => void findMessages(run, query, 1).then(setReply), [run.setup]);
  const message = reply?.messages[0];
  if (!reply || !message)
    return <p>{reply === undefined ? "Decoding the message." : "This run has no such message."}</p>;
  const { from, to, api, version, is_response, size_bytes, sent_us, due_us, dropped_us } = message;
  const drop = (player: Player) =>
    firstError(player.seek(sent_us), player.command({ type: "drop", message: { from, to, api, is_response } }));
  const disabled = dropped_us === null ? undefined : "This message is already dropped.";
  return (
    <>
      <h3>
        {messageName(message)}, version {version}
      </h3>
      <Facts
        rows={[
          { name: "From", value: nameOf(from) },
          { name: "To", value: nameOf(to) },
          { name: "Size", value: count(size_bytes, "byte") },
          { name: "Sent at", value: clock(sent_us) },
          dropped_us === null
            ? { name: "Network delay", value: message.is_blocked ? "link is cut" : duration(due_us - sent_us) }
            : { name: "Dropped at", value: clock(dropped_us), appearance: "bad" },
        ]}
      />
      {player && (
        <>
          <div class="row">
            <Buttons actions={[{ label: "Drop this message", disabled, run: () => drop(player) }]} />
          </div>
          <p>
            Kafka runs on TCP, which loses a message only with its connection. Dropping rewinds the run to when the
            message was sent, and resets the connection.
          </p>
        </>
      )}
      <h3>Decoded fields</h3>
      <pre class="fields">{reply.fields.map(lineOf).join("\n")}</pre>
      <p>A field that this version does not have shows its default value.</p>
    </>
  );
}

const lineOf = ({ depth, name, value }: MessageField) => `${" ".repeat(depth)}${name}${value ? `: ${value}` : ""}`;

export function MessageMenu({ player }: { player: Player }) {
  const items = async () => {
    await player.pauseAndDrain();
    const t_us = player.view.value?.t_us ?? 0;
    const { messages = [] } = (await findMessages(player, { t_us, filter: {} }, LISTED)) ?? {};
    const itemOf = (message: Message) => ({
      label: messageName(message),
      note: `${nameOf(message.from)} to ${nameOf(message.to)}, ${clock(message.sent_us)}`,
      group: t_us < (message.dropped_us ?? message.due_us) ? "In flight" : "Earlier",
      run: () => (player.selected.value = messageId(message)),
    });
    return messages.length > 0 ? messages.map(itemOf) : [{ label: "No messages yet", run() {} }];
  };
  useKeys({ m: () => document.querySelector<HTMLElement>('[aria-keyshortcuts="M"]')?.click() });
  return (
    <Section title="Network">
      <p>
        Click a message in the drawing to read it or drop it, or choose one of the{" "}
        <span class="unbroken">
          <Menu appearance="word" shortcut="M" items={items}>
            latest messages
          </Menu>
          .
        </span>
      </p>
    </Section>
  );
}
