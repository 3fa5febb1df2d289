//! Partition directories that an operator has moved to another log directory while the node was stopped.

use std::path::{Path, PathBuf};

use super::StartError;
use crate::Disk;
use crate::files::checkpoint::{self, CLEANER_OFFSETS, HIGH_WATERMARKS, LOG_STARTS, Offsets, RECOVERY_POINTS};
use crate::files::{clean_shutdown, names, partition_metadata};

/// Copies the checkpoint entries of each moved log to its new log directory. Without them, deleted records would
/// reappear, and recovery would not know that compaction has left gaps.
///
/// Entries have no topic id. So they are copied only between directories that were shut down cleanly together, where no
/// entry can belong to a deleted topic with the same name.
pub(super) fn carry_over_checkpoints(disk: &dyn Disk, log_dirs: &[PathBuf]) -> Result<(), StartError> {
    if log_dirs.len() < 2 {
        return Ok(());
    }

    let clean = |dir| Some((dir, clean_shutdown::read(disk, dir).ok()???, read(disk, dir, RECOVERY_POINTS)));
    let clean: Vec<_> = log_dirs.iter().map(PathBuf::as_path).filter_map(clean).collect();
    let has_log = |dir: &Path, name: &str| disk.file_len(&dir.join(name).join(partition_metadata::NAME)).is_ok();
    for (to, epoch, known) in &clean {
        let listed = disk.list(to).into_iter().flatten().filter_map(|entry| match names::parse_dir(&entry.name) {
            names::DirName::Partition(topic, partition) => Some(((topic.into(), partition), entry.name)),
            names::DirName::Deleted | names::DirName::Stray | names::DirName::Other => None,
        });

        let unknown: Vec<_> = listed.filter(|(key, _)| !known.contains_key(key)).collect();
        for (from, _, left) in clean.iter().filter(|(_, other, _)| other == epoch) {
            let moved = unknown.iter().filter(|(key, name)| left.contains_key(key) && !has_log(from, name));
            let moved: Vec<_> = moved.map(|(key, _)| key).collect();
            if moved.is_empty() {
                continue;
            }

            // The recovery points come last, so that the next start repeats an interrupted copy.
            for name in [CLEANER_OFFSETS, LOG_STARTS, HIGH_WATERMARKS, RECOVERY_POINTS] {
                let source = read(disk, from, name);
                let mut offsets = read(disk, to, name);
                offsets.extend(moved.iter().filter_map(|key| Some(((*key).clone(), *source.get(*key)?))));
                checkpoint::write_offsets(disk, &to.join(name), &offsets).map_err(|error| {
                    StartError(format!("cannot write {name} for the partitions moved to {}: {error}", to.display()))
                })?;
            }
        }
    }

    Ok(())
}

fn read(disk: &dyn Disk, log_dir: &Path, name: &str) -> Offsets {
    checkpoint::read_offsets(disk, &log_dir.join(name)).unwrap_or_default()
}
