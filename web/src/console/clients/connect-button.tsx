import { openDialog } from "../ui/dialog";
import { lazy } from "../ui/lazy";

const SnippetDialog = lazy(() => import("./snippets"));

/** Opens the programs that connect to this cluster. */
export function ConnectButton() {
  return (
    <button type="button" class="button" onClick={() => openDialog(<SnippetDialog />)}>
      Connect an application
    </button>
  );
}
