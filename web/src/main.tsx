import { render } from "preact";
import { loadPage } from "./app";
import { ErrorPage } from "./shell/error-page";
import { route } from "./shell/route";
import { IS_SITE } from "./shell/site";
import { startWorker } from "./simulation/worker";

/** These pages open without a simulation. A figure in the guide loads the engine when it scrolls into view. */
const PAGES_WITHOUT_ENGINE = [null, "live", "learn", "legend"];

// Start loading the engine first, because it takes the longest.
const isList = route.page === "challenges" && !route.slug;
if (IS_SITE && !isList && !PAGES_WITHOUT_ENGINE.includes(route.page)) startWorker();

void loadPage()
  .catch((error: unknown) => (
    <ErrorPage text={["This page did not load.", "The server may have stopped or been upgraded."]} error={error} />
  ))
  .then((page) => render(page, document.getElementById("page") ?? document.body));
