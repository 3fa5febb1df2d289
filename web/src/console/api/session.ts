import { createContext } from "preact";
import { useContext } from "preact/hooks";
import type { SessionInfo } from "./schema";

export const SessionContext = createContext<SessionInfo | null>(null);

/** Returns the signed-in user, and what the console allows. */
export function useSession(): SessionInfo {
  const session = useContext(SessionContext);
  if (!session) throw new Error("The console renders a page only after the session has loaded.");
  return session;
}
