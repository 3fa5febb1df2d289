//! Records the profile for profile-guided optimization.
//!
//! The compiler optimizes code that the training does not reach for size, so the training must cover every path whose
//! speed matters.

use std::fs;
use std::path::{Path, PathBuf};
use std::thread;

use anyhow::{Result, anyhow};

use super::platform::Platform;
use super::test_cluster::TestCluster;
use crate::process::Run as _;
use crate::tools;

/// The commands of each stage run at the same time.
const STAGES: &[&[&str]] = &[
    &["topic create events --partitions 12", "topic create durable -c flush.messages=1"],
    &["group seek workers --create --share --to @earliest --topic events --yes"],
    &[
        "bench produce events --records 20k --acks 1 -X batch.size=1 -X linger.ms=0",
        "bench produce --records 20k --partitions 1 --acks 1 -X batch.size=1 -X linger.ms=0",
        "bench produce --records 10k --partitions 1 -X batch.size=1 -X linger.ms=0",
        "bench produce durable --records 2k -X batch.size=1 -X linger.ms=0",
    ],
    &["bench e2e --records 10k --rate 2k"],
    &["produce events --transactional-id one value", "produce events --transactional-id two value"],
    &["bench consume --records 100k --size 1KiB"],
    &[
        "bench produce events --records 50k --compression gzip",
        "bench produce events --records 50k --compression snappy",
        "bench produce events --records 50k --compression lz4",
        "bench produce events --records 50k --compression zstd",
    ],
    &[
        "consume events --group classic --from @earliest --limit 5000 -X auto.commit.interval.ms=1 \
         -X max.partition.fetch.bytes=1 -X group.protocol=classic",
        "consume events --group modern --from @earliest --exit-at-end -X auto.commit.interval.ms=1 \
         -X group.protocol=consumer",
        "consume events --share-group workers --limit 100000",
    ],
];

/// Runs a binary that writes its raw profiles to `dir`, and returns the path of the merged profile.
pub(super) fn train(platform: Platform, binary: &Path, dir: &Path) -> Result<PathBuf> {
    for nodes in [1, 3] {
        TestCluster::run(platform, binary, nodes, |cluster| STAGES.iter().try_for_each(|it| run_stage(cluster, it)))?;
    }
    let raw = fs::read_dir(dir)?.map(|entry| Ok(entry?.path())).collect::<Result<Vec<_>>>()?;
    let merged = dir.join("ottla.profdata");
    tools::llvm_profdata()?.args(["merge", "--output"]).arg(&merged).args(raw).run()?;
    Ok(merged)
}

fn run_stage(cluster: &TestCluster<'_>, commands: &[&str]) -> Result<()> {
    thread::scope(|scope| {
        let clients: Vec<_> = commands.iter().map(|command| scope.spawn(|| cluster.ottla(command))).collect();
        for client in clients {
            client.join().map_err(|_| anyhow!("a training thread panicked"))??;
        }
        Ok(())
    })
}
