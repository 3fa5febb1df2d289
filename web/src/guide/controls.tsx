// The controls above a figure's drawing. Each gives commands to the figure's simulation.

import { createContext } from "preact";
import { useContext, useState } from "preact/hooks";
import type { Command } from "../contract";
import { Buttons, useActionError } from "../controls/action";
import type { ActionResult } from "../simulation/player";
import { type Moment, sendKey } from "./script";

export const FigureContext = createContext<{ moment?: Moment; command(...commands: Command[]): ActionResult }>({
  command: async () => null,
});

export function CommandButton({ label, commands }: { label: string; commands: Command[] }) {
  const { command } = useContext(FigureContext);
  return <Buttons actions={[{ label, run: () => command(...commands) }]} />;
}

/** Sends one record from the run's first producer. */
export function SendButton() {
  const prod = useContext(FigureContext).moment?.state.producers[0]?.id ?? "checkout";
  return <CommandButton label="Send" commands={[{ type: "send", prod }]} />;
}

/** Sends one record with a key that the reader types. */
export function KeyField({ initial }: { initial: string }) {
  const { command } = useContext(FigureContext);
  const [key, setKey] = useState(initial);
  const [attempt, errorMessage] = useActionError();
  const submit = (event: Event) => {
    event.preventDefault();
    void attempt(() => command(sendKey(key)));
  };
  return (
    <form onSubmit={submit}>
      <label>
        Key{" "}
        <input
          class="field"
          size={9}
          maxLength={24}
          required
          autocapitalize="off"
          value={key}
          onInput={(event) => setKey(event.currentTarget.value)}
        />
      </label>
      <button class="button">Send</button>
      {errorMessage}
    </form>
  );
}
