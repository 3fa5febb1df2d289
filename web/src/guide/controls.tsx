// The controls above a figure's drawing. Each gives commands to the figure's simulation.

import { createContext } from "preact";
import { useContext, useState } from "preact/hooks";
import { lookUp } from "../cluster/entities";
import type { Command, Fault, Id, State } from "../contract";
import { CommandContext } from "../controls/commands";
import { nameOf } from "../text/names";
import { fault, heal, sendKey, sendRecord } from "./script";

/** The state that the figure displays. */
export const StateContext = createContext<State | undefined>(undefined);

/** A button that looks pressed until the simulation has executed its commands. */
export function CommandButton({ label, commands }: { label: string; commands: Command[] }) {
  const send = useContext(CommandContext);
  const [pending, setPending] = useState(0);
  const press = async (event: Event) => {
    event.preventDefault();
    setPending((count) => count + 1);
    await send?.(...commands);
    setPending((count) => count - 1);
  };
  return (
    <button class="button" aria-busy={pending > 0} onClick={press}>
      {label}
    </button>
  );
}

export const SendButton = ({ prod = "checkout" }: { prod?: string }) => (
  <CommandButton label="Send" commands={[{ type: "send", prod }]} />
);

interface FaultButtonProps {
  /** A producer or a consumer. */
  target: Id;
  kind?: Fault;
  /** The labels for injecting the fault and for clearing it. */
  labels?: [string, string];
}

/** Injects a fault, by default a crash, or clears it. */
export function FaultButton({ target, kind = "crash", labels }: FaultButtonProps) {
  const state = useContext(StateContext);
  const { producer, member } = state ? lookUp(state, target) : {};
  const [inject, clear] = labels ?? [`Crash ${nameOf(target)}`, `Restart ${nameOf(target)}`];
  const isFaulty = Boolean((producer ?? member)?.faults.length);
  return <CommandButton label={isFaulty ? clear : inject} commands={[isFaulty ? heal(target) : fault(kind, target)]} />;
}

/** Sends records, and drives a consumer with the commit mode "manual" by hand. */
export function ManualControls({ target }: { target: Id }) {
  return (
    <>
      <SendButton />
      <CommandButton label="Poll" commands={[{ type: "poll", target }]} />
      <CommandButton label="Process" commands={[{ type: "process", target }]} />
      <CommandButton label="Commit" commands={[{ type: "commit", target }]} />
      <FaultButton target={target} labels={["Crash", "Restart"]} />
    </>
  );
}

/** A phone's keyboard adds a space after a word. It would make another key that looks the same. */
const typedKey = (text: string) => text.trim() || null;

/** Sends one record with a key that the reader types, or without a key if the field is empty. */
export function KeyField({ initial }: { initial: string }) {
  const [key, setKey] = useState(initial);
  return (
    <form>
      <Field label="Key" value={key} onInput={setKey} />
      <CommandButton label="Send" commands={[sendKey(typedKey(key))]} />
    </form>
  );
}

/** Sends one record with a key and a value that the reader types. */
export function RecordFields({ initial, canDelete }: { initial: [key: string, value: string]; canDelete?: boolean }) {
  const [key, setKey] = useState(initial[0]);
  const [value, setValue] = useState(initial[1]);
  return (
    <>
      <form>
        <Field label="Key" value={key} onInput={setKey} />
        <Field label="Value" value={value} onInput={setValue} />
        <CommandButton label="Send" commands={[sendRecord(typedKey(key), value || null)]} />
      </form>
      {canDelete && <CommandButton label="Delete the key" commands={[sendRecord(typedKey(key), null)]} />}
    </>
  );
}

function Field({ label, value, onInput }: { label: string; value: string; onInput(value: string): void }) {
  return (
    <label>
      {label}{" "}
      <input
        class="field"
        size={9}
        maxLength={16}
        placeholder="none"
        autocapitalize="off"
        value={value}
        onInput={(event) => onInput(event.currentTarget.value)}
      />
    </label>
  );
}
