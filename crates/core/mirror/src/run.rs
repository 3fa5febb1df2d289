//! `ottla mirror run`: copies until the mirror is promoted or deleted.

use std::time::Duration;

use ottla_extension::mirror::MAX_SILENCE_MS;

use crate::client::Client;
use crate::configs::Defaults;
use crate::copier::Copier;
use crate::environment::{Environment, Event};
use crate::error::{Error, Result};
use crate::settings::Settings;
use crate::state::{Phase, State};
use crate::state_topic::{Reader, Writer};

/// How often a waiting process reads the state.
const STANDBY_INTERVAL: Duration = Duration::from_secs(1);
/// How often in a row it must miss the mirror. One broker that lags may not know it yet.
const MISSES_OF_DELETED_MIRROR: u32 = 10;

/// Creates the mirror unless it exists, takes over from any other process, and copies. It returns once the mirror has
/// been promoted.
///
/// A process that is fenced does not end, because its supervisor would restart it, and it would then fence the other one
/// in turn. It waits until that one has finished or has gone silent.
///
/// # Errors
/// The mirror cannot be created, belongs to another source, has been deleted, or has a state that cannot be read.
pub async fn run(env: &dyn Environment, name: &str, settings: &Settings) -> Result<()> {
    let reader = Reader::new(env, name);
    match reader.state().await {
        Err(Error::NotFound(_)) => reader.create(settings).await?,
        Ok(state) if state.phase == Phase::Promoted => return Ok(()),
        // A command with a mistake must not fence the process that works.
        state => check_can_continue(env, name, &state?).await?,
    }

    let mut generation = 0;
    let mut new_settings = Some(settings);
    loop {
        let Err(error) = copy(&reader, name, &mut generation, &mut new_settings).await;
        env.notify(Event::Interrupted(&error));

        if stand_by(&reader, name, generation).await? == Turn::Promoted {
            return Ok(());
        }
    }
}

async fn check_can_continue(env: &dyn Environment, name: &str, state: &State) -> Result<()> {
    state.check_is_copying(name)?;

    // A source that is down is an obstacle like any other.
    Client::source(env).metadata().await.map_or(Ok(()), |source| state.check_source(&source))
}

/// Takes over, and copies until an error. `generation` is set before it may take effect. The settings are stored once,
/// so that a process which has waited does not bring back older ones.
async fn copy<'a>(
    reader: &Reader<'a>,
    name: &'a str,
    generation: &mut i64,
    new_settings: &mut Option<&Settings>,
) -> Result<!> {
    let env = reader.client.env;
    *generation = Writer::next_generation(reader).await?;
    let (writer, mut state) = Writer::take_over_as(env, name, *generation).await?;
    state.check_is_copying(name)?;

    if let Some(settings) = new_settings {
        state.settings.clone_from(settings);
    }
    let defaults = reader.client.retry(async || Defaults::read(&reader.client, name, &state.settings).await).await?;

    let mut copier = Copier::new(writer, state, defaults);
    copier.save().await?;
    *new_settings = None;

    loop {
        copier.copy_records().await?;
        copier.copy_groups().await?;
    }
}

/// Why a process has stopped waiting.
#[derive(Debug, PartialEq, Eq)]
enum Turn {
    /// No other process is copying.
    Own,
    Promoted,
}

async fn stand_by(reader: &Reader<'_>, name: &str, own_generation: i64) -> Result<Turn> {
    let client = &reader.client;
    let mut last_write = None;
    let mut misses = 0;
    loop {
        client.sleep(STANDBY_INTERVAL).await;
        let (generation, (end, state)) = match async { Ok((reader.generation().await?, reader.read().await?)) }.await {
            Ok(found) => found,
            Err(Error::NotFound(_)) if misses == MISSES_OF_DELETED_MIRROR => return Err(Error::NotFound(name.into())),
            Err(error @ (Error::UnknownStateVersion { .. } | Error::DamagedState(_))) => return Err(error),
            Err(error) => {
                misses = if matches!(error, Error::NotFound(_)) { misses + 1 } else { 0 };
                continue;
            }
        };
        misses = 0;

        // The silence is measured here, because the other process has another clock.
        last_write.take_if(|(write, _)| *write != (generation, end));
        let (_, seen_at) = *last_write.get_or_insert(((generation, end), client.uptime()));
        let is_silent = client.uptime() >= seen_at + Duration::from_millis(MAX_SILENCE_MS);

        let is_free = generation <= own_generation || state.released_by == Some(generation) || is_silent;
        match state.phase {
            Phase::Copying if is_free => return Ok(Turn::Own),
            Phase::Promoted => return Ok(Turn::Promoted),
            Phase::Deleting => return Err(Error::NotFound(name.into())),
            Phase::Copying | Phase::Promoting => {}
        }
    }
}
