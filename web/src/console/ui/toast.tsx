import { signal } from "@preact/signals";
import { Icon } from "./icon";

const VISIBLE_MS = 6000;

const message = signal("");
let timer: number | undefined;

/** Briefly confirms that a change has been applied. */
export function toast(text: string) {
  message.value = text;
  clearTimeout(timer);
  timer = window.setTimeout(() => (message.value = ""), VISIBLE_MS);
}

/** Renders the latest `toast`. The element is always present, so that screen readers announce its changes. */
export function ToastOutlet() {
  return (
    <div class="toast" role="status">
      {message.value && (
        <div class="callout">
          <Icon name="ok" />
          {message.value}
        </div>
      )}
    </div>
  );
}
