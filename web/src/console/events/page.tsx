import { Page } from "../ui/page";
import { EventSearch } from "./search";

/** Serves `events`. */
export default function EventsPage() {
  return (
    <Page title="Events">
      <EventSearch />
    </Page>
  );
}
