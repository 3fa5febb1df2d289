// Every change to the cluster goes through `ChangeDialog`, which previews its plan with a dry run, and then confirms
// exactly that plan.

import type { ComponentChildren } from "preact";
import { useEffect, useState } from "preact/hooks";
import { ApiError, request, sentence } from "../api/client";
import { useSession } from "../api/session";
import { refresh } from "../api/use-api";
import { withQuery } from "../router";
import { Command } from "../../controls/command";
import { Menu } from "../../controls/menu";
import { Dialog, closeDialog, openDialog } from "./dialog";
import { TextField } from "./fields";
import { ErrorMessage, Problem } from "./status";
import { toast, type ToastLink } from "./toast";
import { NO_RESPONSE, Waiting } from "./waiting";

/** The pause in typing after which the dry run starts. */
const DEBOUNCE_MS = 250;

interface ChangeResponse<Result> {
  command: string;
  /** The name that the user must type, if the change is destructive. */
  confirm: string | null;
  /** The id with which the previewed plan is confirmed. */
  plan: string | null;
  /** The missing parts of the cluster. */
  warnings: string[];
  result: Result;
}

interface ChangeDialogProps<Result> {
  title: string;
  /** The label of the button that applies the change. */
  action: string;
  path: string;
  /** The request, or null while the form is incomplete. */
  body: object | null;
  /** Shows the result of the dry run. */
  preview?(result: Result): ComponentChildren;
  /** Returns the sentence that confirms the applied change. */
  done(result: Result): string;
  /** Returns a link that follows that sentence. */
  doneLink?(result: Result): ToastLink | undefined;
  onApplied?(result: Result): void;
  /** Says why a confirmation is needed, if the rest of the dialog does not. */
  risk?: string;
  isWide?: boolean;
  /** The form's fields and explanations. */
  children?: ComponentChildren;
}

/**
 * A form that previews a change and shows the equivalent command. It asks for confirmation if the server requires it.
 */
export function ChangeDialog<Result>(props: ChangeDialogProps<Result>) {
  const { title, action, path, body, preview, isWide, children } = props;
  const dryRun = useDryRun<Result>(path, body);
  const [typed, setTyped] = useState("");
  const [isApplying, setApplying] = useState(false);
  const [failure, setFailure] = useState<string | null>(null);
  const confirm = dryRun.response?.confirm ?? null;
  const isReady = dryRun.isCurrent && dryRun.response && (confirm === null || typed === confirm) && !isApplying;
  const isBusy = isApplying || (body !== null && !dryRun.isCurrent);
  useEffect(() => setFailure(null), [JSON.stringify(body)]);

  const apply = async (event: Event) => {
    event.preventDefault();
    if (!isReady) return;
    setApplying(true);
    setFailure(null);
    try {
      const target = withQuery(path, { confirm, plan: dryRun.response?.plan });
      const { result } = await request<ChangeResponse<Result>>("POST", target, body);
      closeDialog();
      toast(props.done(result), props.doneLink?.(result));
      props.onApplied?.(result);
    } catch (thrown) {
      const error = ApiError.from(thrown);
      setFailure(explain(error));

      // A plan can be confirmed only once. The next one may differ, so it needs a confirmation of its own.
      if (error.isOutOfDate) setTyped("");
      dryRun.retry();
    }
    setApplying(false);
    refresh();
  };

  return (
    <Dialog title={title} isWide={isWide} isLocked={isApplying}>
      <form class="form" onSubmit={apply} aria-busy={isBusy}>
        {children}
        {dryRun.response && (
          <>
            {preview?.(dryRun.response.result)}
            {dryRun.response.warnings.map((warning) => (
              <Problem>{sentence(warning)} The change may have to wait, or time out.</Problem>
            ))}
            <div class="labeled">
              <span>Equivalent command</span>
              <Command text={dryRun.response.command} />
            </div>
          </>
        )}
        {confirm !== null && (
          <TextField
            label={
              <>
                Type <code>{confirm}</code> to confirm
              </>
            }
            hint={props.risk}
            value={typed}
            onChange={setTyped}
          />
        )}
        {dryRun.error && dryRun.error.message !== failure && (
          <ErrorMessage>
            {dryRun.error.message}{" "}
            <button type="button" class="link" onClick={dryRun.retry}>
              Check again
            </button>
          </ErrorMessage>
        )}
        {failure && <ErrorMessage>{failure}</ErrorMessage>}
        {isBusy && <Waiting key={dryRun.key} fallback={NO_RESPONSE} />}
        <footer>
          <button type="button" class="button" disabled={isApplying} onClick={closeDialog}>
            Cancel
          </button>
          <button class={confirm === null ? "button primary" : "button primary danger"} disabled={!isReady}>
            {action}
          </button>
        </footer>
      </form>
    </Dialog>
  );
}

function explain({ message, isOutOfDate, isTransient }: ApiError): string {
  if (isOutOfDate) return `${message} Check the new preview.`;
  return isTransient ? `${message} The change may have been applied. Check before you retry.` : message;
}

interface ChangeButtonProps {
  dialog: ComponentChildren;
  /** Any of `primary`, `danger` and `small`. */
  appearance?: string;
  /** The accessible name, if the text alone does not say what is changed. */
  label?: string;
  isDisabled?: boolean;
  children: ComponentChildren;
}

/** Opens a `ChangeDialog`. In a read-only console it is disabled, and its tooltip gives the reason. */
export function ChangeButton({ dialog, appearance = "", label, isDisabled, children }: ChangeButtonProps) {
  const { can_change, restriction } = useSession();
  return (
    <button
      type="button"
      class={`button ${appearance}`}
      aria-label={label}
      disabled={!can_change || isDisabled}
      title={can_change ? undefined : (restriction ?? undefined)}
      onClick={() => openDialog(dialog)}
    >
      {children}
    </button>
  );
}

/** Like `ChangeButton`, for changes that are too rare or too destructive to deserve a button each. */
export function ChangeMenu({ dialogs, children }: { dialogs: Record<string, ComponentChildren>; children: string }) {
  const { can_change, restriction } = useSession();
  const items = Object.entries(dialogs).map(([label, dialog]) => ({
    label,
    disabled: can_change ? undefined : sentence(restriction ?? "The console is read-only"),
    run: () => openDialog(dialog),
  }));

  return (
    <Menu appearance="button dropdown" items={items}>
      {children}
    </Menu>
  );
}

/** Keeps the previous outcome while the next dry run is pending, so that the dialog does not flicker during typing. */
function useDryRun<Result>(path: string, body: object | null) {
  const [attempt, setAttempt] = useState(0);
  const key = JSON.stringify([path, body, attempt]);
  const [outcome, setOutcome] = useState<{ key?: string; response?: ChangeResponse<Result>; error?: ApiError }>({});
  useEffect(() => {
    if (body === null) return setOutcome({});
    const superseded = new AbortController();
    const timer = setTimeout(async () => {
      const target = withQuery(path, { dry_run: true });
      const next = await request<ChangeResponse<Result>>("POST", target, body, superseded.signal).then(
        (response) => ({ key, response }),
        (thrown) => ({ key, error: ApiError.from(thrown) }),
      );
      if (!superseded.signal.aborted) setOutcome(next);
    }, DEBOUNCE_MS);
    return () => {
      clearTimeout(timer);
      superseded.abort();
    };
  }, [key]);
  return { ...outcome, key, isCurrent: outcome.key === key, retry: () => setAttempt(attempt + 1) };
}
