import { signal } from "@preact/signals";
import type { ComponentType } from "preact";
import { ErrorMessage } from "./status";

/** Returns a component whose code is downloaded when it is first rendered. */
export function lazy<Props extends object>(load: () => Promise<{ default: ComponentType<Props> }>) {
  const component = signal<ComponentType<Props> | null>(null);
  let loading: Promise<unknown> | undefined;
  return (props: Props) => {
    loading ??= load().then(
      (module) => (component.value = module.default),
      () => (component.value = LoadFailed),
    );
    const Component = component.value;
    return Component ? <Component {...props} /> : <div aria-busy="true" />;
  };
}

function LoadFailed() {
  return (
    <ErrorMessage>
      This page did not load. The server may have stopped or been upgraded.{" "}
      <button class="link" onClick={() => location.reload()}>
        Reload
      </button>
    </ErrorMessage>
  );
}
