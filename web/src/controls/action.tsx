import { useState } from "preact/hooks";
import { messageOf } from "../text/format";

/** An action that the user can trigger. */
export interface Action {
  label: string;
  /** A description of the action's effect. */
  note?: string;
  /** The reason why the action is currently unavailable. */
  disabled?: string;
  /**
   * Runs the action. To report an error, throw it or return a promise of the message, as the `Player` methods do. The
   * error is shown next to the control.
   */
  run(): unknown;
}

/** Returns a function that runs an action, and an element that shows the last action's error. */
export function useActionError() {
  const [errorMessage, setErrorMessage] = useState<unknown>(null);
  const attempt = async (run: () => unknown) => {
    setErrorMessage(null);
    try {
      const outcome = run();
      if (outcome instanceof Promise) setErrorMessage(await outcome);
    } catch (error) {
      setErrorMessage(messageOf(error));
    }
  };
  return [attempt, typeof errorMessage === "string" && <ActionError>{errorMessage}</ActionError>] as const;
}

export const ActionError = ({ children }: { children: string }) => (
  <span class="action-error" role="alert">
    {children}
  </span>
);

/** Renders a button per action. Place it in a `.row` or next to the play button. */
export function Buttons({ actions }: { actions: Action[] }) {
  const [attempt, errorMessage] = useActionError();
  // Remember the button instead of its reason, so that the reason is shown only for as long as it holds.
  const [rejectedLabel, setRejectedLabel] = useState<string | null>(null);
  const reason = actions.find(({ label }) => label === rejectedLabel)?.disabled;
  const press = (action: Action) => {
    setRejectedLabel(action.disabled ? action.label : null);
    void attempt(() => action.disabled || action.run());
  };
  return (
    <>
      {actions.map((action) => (
        <button class="button" aria-disabled={Boolean(action.disabled)} onClick={() => press(action)}>
          {action.label}
        </button>
      ))}
      {reason ? <ActionError>{reason}</ActionError> : errorMessage}
    </>
  );
}
