//! Thread settings that depend on the operating system.

/// Lowers the calling thread's CPU weight to a third of a broker thread's. Only Linux has a nice value per thread. On
/// other systems this function does nothing, because `nice` would slow down the whole process.
pub(crate) fn lower_thread_priority() {
    #[cfg(all(target_os = "linux", not(ottla_portable)))]
    if let Err(error) = rustix::process::nice(5) {
        tracing::debug!(%error, "cannot lower the priority of a background thread");
    }
}
