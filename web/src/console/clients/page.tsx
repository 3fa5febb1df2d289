import { Page } from "../ui/page";
import { ClientPage } from "./client";
import { ClientList } from "./client-list";
import { ConnectButton } from "./connect-button";

/** Serves `clients`, and `clients/<user>/<client id>`. A client id may be empty. */
export default function ClientsPage({ path: [user, client_id = ""] }: { path: string[] }) {
  if (user !== undefined) return <ClientPage user={user} client_id={client_id} />;
  return (
    <Page title="Clients" actions={<ConnectButton />}>
      <ClientList />
    </Page>
  );
}
