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
  return [
    attempt,
    typeof errorMessage === "string" && (
      <span class="action-error" role="alert">
        {errorMessage}
      </span>
    ),
  ] as const;
}

/** Renders a button per action. Place it in a `.row` or next to the play button. */
export function Buttons({ actions }: { actions: Action[] }) {
  const [attempt, errorMessage] = useActionError();
  return (
    <>
      {actions.map(({ label, disabled, run }) => (
        <button
          class="button"
          aria-disabled={Boolean(disabled)}
          onClick={() => attempt(disabled ? async () => disabled : run)}
        >
          {label}
        </button>
      ))}
      {errorMessage}
    </>
  );
}
