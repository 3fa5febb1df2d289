//! The explorer options of `ottla start`.

use std::path::PathBuf;

use clap::Args;
use clap::builder::BoolishValueParser;
use ottla_console::{Bundle, Console};
use ottla_server::Addresses;

use crate::urls;

#[derive(Debug, Args)]
pub(crate) struct ExplorerArgs {
    /// Disable the web console, the explorer and their APIs. Metrics and health endpoints stay enabled.
    #[arg(long, env = "OTTLA_NO_EXPLORER", value_parser = BoolishValueParser::new())]
    no_explorer: bool,
    /// Serve the explorer's web UI from this directory instead of the embedded copy.
    #[arg(long, value_name = "DIR", env = "OTTLA_WEB_DIR", value_parser = parse_web_dir)]
    web_dir: Option<PathBuf>,
}

impl ExplorerArgs {
    pub(crate) fn console(&self) -> Console {
        if self.no_explorer {
            return Console::off();
        }
        Console::new(self.web_dir.clone().map_or(Bundle::BuiltIn, Bundle::Dir))
    }
}

/// Logs the explorer's URL, and a hint if the web UI is missing from this build.
pub(crate) fn announce(console: &Console, addresses: &Addresses) {
    let (Some(bundle), Some(http)) = (console.bundle(), urls::http(addresses)) else { return };
    tracing::info!("Explorer available at {http}/explore");

    if !bundle.has_page() {
        tracing::info!("This build has no web pages; to get them, see `ottla docs start/install#without-nodejs`");
    }
}

pub(crate) fn parse_web_dir(text: &str) -> Result<PathBuf, &'static str> {
    let has_page = Bundle::Dir(text.into()).has_page();
    has_page
        .then(|| text.into())
        .ok_or("the directory has no index.html; `cargo xtask web` builds the web UI into web/dist")
}
