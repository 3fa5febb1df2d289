import { createContext } from "preact";
import { useContext } from "preact/hooks";
import type { Command } from "../contract";

/** Executes commands in order, and resolves once their effect is shown. It reports a rejection to the user itself. */
export type SendCommands = (...commands: Command[]) => Promise<unknown>;

/** Switches on the controls inside the drawings. Without a provider, as on the live page, drawings have no controls. */
export const CommandContext = createContext<SendCommands | null>(null);

const CONTROL_KINDS = ["brokerPower", "links", "consumerPower", "members", "rate", "processing"] as const;
export type ControlKind = (typeof CONTROL_KINDS)[number];

/** Restricts the drawings to some kinds of control, for a figure that is about one idea. Default: all kinds. */
export const ControlKindsContext = createContext<readonly ControlKind[]>(CONTROL_KINDS);

/** Returns the function that sends commands, or `null` if this kind of control is not shown. */
export function useCommands(kind: ControlKind): SendCommands | null {
  const send = useContext(CommandContext);
  return useContext(ControlKindsContext).includes(kind) ? send : null;
}
