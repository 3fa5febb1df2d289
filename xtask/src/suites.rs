//! The steps of `cargo xtask test`, `check` and `soak`.
//!
//! `check` builds the `ottla` binary only once: every step that needs a node uses the binary built for the tests.

use std::path::Path;
use std::time::{SystemTime, UNIX_EPOCH};

use anyhow::Result;

use crate::process::Run as _;
use crate::steps::{Step, Suite};
use crate::tools::{
    CC, CHROMIUM, CXX, FAKETIME, GO, JAVA, KCAT, MAVEN, NODE, OPENSSL, POSTGRES, PROMETHEUS, PYTHON, SHELLCHECK, Tool,
    VALGRIND, XZ,
};
use crate::workspace::Workspace;
use crate::{added_files, imports, lints, web};

const CLIENT_TOOLS: &[Tool] = &[CC, GO, JAVA, KCAT, MAVEN, NODE, PYTHON];
const JAVA_TOOLS: &[Tool] = &[CC, JAVA, MAVEN, PYTHON];
const LOAD_TOOLS: &[Tool] = &[CC, GO, JAVA, MAVEN, PYTHON];

const MODEL_TESTS: &str = "recovery::model::";
/// Filters for the tests that run many simulations or check a model. Only `check` runs them, to keep `test` short.
const SIMULATOR_TESTS: [&str; 5] = [
    MODEL_TESTS,
    "detected_by_expected_check",
    "tests::builtin_scenarios::scenarios_pass_with_another_seed",
    "tests::narration::narration_stays_true_under_random_commands",
    "tests::random::",
];

const TESTS: Step = Step::new("tests", "unit, property and integration tests", tests).needs(&[CC]);
const SIMULATION: Step = Step::new("simulation", "100 simulated runs with injected faults", simulation).needs(&[CC]);

pub(crate) const TEST: Suite = Suite { name: "test", is_long: false, steps: &[TESTS, SIMULATION] };

/// The cheap steps come first. All must fit into the time limit of CI (ADR 0029); anything else is in [`SOAK`].
pub(crate) const CHECK: Suite = Suite {
    name: "check",
    is_long: false,
    steps: &[
        Step::new("format", "rustfmt", lints::format),
        Step::new("imports", "no import cycles in Rust or TypeScript, and the order of the layers", imports::check),
        Step::new("ruff", "Python lints and formatting", lints::ruff).needs(&[PYTHON]),
        Step::new("mypy", "types in Python source that is not exempt", added_files::mypy).needs(&[PYTHON]),
        Step::new("shellcheck", "shell scripts that are not exempt", added_files::shellcheck).needs(&[SHELLCHECK]),
        Step::new("go-vet", "Go files that are not exempt", added_files::go_vet).needs(&[GO]),
        Step::new("idioms", "no Rust idioms that save a line at the reader's expense", lints::idioms).needs(&[PYTHON]),
        Step::new("docs", "the documentation's links, contents and length", lints::docs).needs(&[PYTHON]),
        Step::new("workflows", "actionlint", lints::workflows).needs(&[GO]),
        Step::new("codegen", "the generated messages are current", lints::codegen).needs(&[JAVA, MAVEN]),
        Step::new("web", "TypeScript types, lints, formatting and unit tests", web::check).needs(&[NODE]),
        Step::pytest_with_own_binary("install", "the build script that builds the web pages")
            .needs(&[CC, NODE, PYTHON]),
        Step::new("clippy", "Rust lints", lints::clippy).needs(&[CC]),
        TESTS,
        SIMULATION,
        Step::new("simulator", "injected bugs, scenarios with random faults, and the model of recovery", simulator)
            .needs(&[CC]),
        Step::new("codec", "the generated messages, compared with the `kafka-protocol` crate", codec).needs(&[CC]),
        Step::pytest("conformance", "real clients, compared with Apache Kafka").needs(CLIENT_TOOLS),
        Step::pytest("kafka-tests", "a selection of Apache Kafka's own integration tests").needs(JAVA_TOOLS),
        Step::pytest("security", "TLS, SASL and ACLs, with Java, librdkafka and the commands")
            .needs(&[CC, JAVA, MAVEN, NODE, OPENSSL, PYTHON]),
        Step::pytest("remedies", "the printed remedies of a selection of problems").needs(&[CC, OPENSSL, PYTHON]),
        Step::new("browser", "a selection of the web pages' tests in Chromium", |it| web::test(it, "smoke"))
            .needs(&[CC, CHROMIUM, NODE]),
        Step::new("licenses", "licenses, bans and sources of dependencies", lints::licenses),
        Step::new("advisories", "known vulnerabilities in dependencies", lints::advisories),
    ],
};

pub(crate) const SOAK: Suite = Suite {
    name: "soak",
    is_long: true,
    steps: &[
        Step::new("simulation", "2,000 new seeds on one node and 11,000 in clusters", soak_simulation).needs(&[CC]),
        Step::new("disasters", "5,000 new seeds in which clusters are lost and restored", disasters).needs(&[CC]),
        Step::new("mirrors", "2,000 new seeds in which a mirror moves topics between clusters", mirrors).needs(&[CC]),
        Step::new("model", "the model of replication and recovery, with larger bounds", model).needs(&[CC]),
        Step::pytest("conformance", "all cases on three nodes, then 1,000 faults").needs(CLIENT_TOOLS),
        Step::pytest("kafka-tests", "all of Apache Kafka's own integration tests").needs(JAVA_TOOLS),
        Step::pytest("damage", "each kind of file of three nodes, damaged in each way").needs(&[CC, PYTHON]),
        Step::pytest("power-cuts", "power cuts of ext4 and XFS images under load, and slow flushes").needs(LOAD_TOOLS),
        Step::pytest("upgrade", "a rolling upgrade and rollback under load").needs(LOAD_TOOLS),
        Step::pytest("migration", "the guides to the takeover and the mirror, under load from Apache Kafka")
            .needs(&[CC, JAVA, MAVEN, OPENSSL, PYTHON]),
        Step::pytest("tiering", "tiered storage with Apache Kafka and object stores, restores, and their guides")
            .needs(&[CC, JAVA, MAVEN, NODE, PYTHON]),
        Step::pytest("endurance", "an hour of mixed load with faults, checked for leaks").needs(LOAD_TOOLS),
        Step::pytest("exactly-once", "Kafka Streams, Flink and Connect, with processes killed").needs(JAVA_TOOLS),
        Step::pytest("registry", "the schema registry, with serializers in four languages")
            .needs(&[CC, GO, JAVA, MAVEN, NODE, PYTHON]),
        Step::pytest("security", "TLS, SASL and ACLs with all clients, and secured clusters under load")
            .needs(&[CC, GO, JAVA, MAVEN, NODE, OPENSSL, PYTHON]),
        Step::new("pipeline", "examples/pipeline, with both protocols of Kafka Streams, and Flink", pipeline)
            .needs(&[CC, JAVA, MAVEN, POSTGRES, PYTHON]),
        Step::pytest("client", "the client library and commands on Apache Kafka, and in mixed groups")
            .needs(JAVA_TOOLS),
        Step::pytest("fixtures", "the packages for pytest, Node.js and JUnit, with their guide's examples")
            .needs(&[CC, JAVA, MAVEN, NODE, PYTHON]),
        Step::pytest_with_own_binary("install", "`cargo install` and the archive, each in an empty home directory")
            .needs(&[CC, CHROMIUM, NODE, PYTHON]),
        Step::pytest("deploy", "the image, chart, Compose file and unit, with rolling restarts")
            .needs(&[CC, OPENSSL, PYTHON]),
        Step::pytest("checklist", "the production checklist, and the replacement of a node")
            .needs(&[CC, OPENSSL, PROMETHEUS, PYTHON]),
        Step::pytest("containers", "the images with Docker, the Testcontainers modules and Compose")
            .needs(CLIENT_TOOLS),
        Step::pytest("monitoring", "the alert rules and dashboard queries, with Prometheus and real faults")
            .needs(&[CC, PROMETHEUS, PYTHON]),
        Step::pytest("remedies", "each kind of problem, and the remedy that Ottla prints for it")
            .needs(&[CC, FAKETIME, OPENSSL, PYTHON]),
        Step::pytest("incidents", "30 minutes of random faults and operator commands, two at a time")
            .needs(&[CC, PYTHON]),
        Step::new("instructions", "common requests take at most 5% more instructions than before", instructions)
            .needs(&[CC, PYTHON, VALGRIND]),
        Step::new("rustdoc", "API documentation, including private items", lints::rustdoc).needs(&[CC]),
        Step::new("macos", "type check and lints for macOS", lints::macos).needs(&[CC]),
        Step::new("portable", "the storage, server and process tests with the macOS fallbacks", portable).needs(&[CC]),
        Step::new("browser", "the web pages in Chromium, against a real node", |it| web::test(it, "checks"))
            .needs(&[CC, CHROMIUM, KCAT, NODE]),
        Step::new("console", "the web console with 5,000 topics and 1,000 groups", |it| web::test(it, "scale"))
            .needs(&[CC, CHROMIUM, NODE]),
        Step::new("site", "the static site in Chromium", web::check_site).needs(&[CC, CHROMIUM, NODE, XZ]),
        Step::new("fuzz", "the fuzz targets on their corpus, then 5 minutes of fuzzing each", fuzz).needs(&[CXX]),
    ],
};

/// Rewrites docs/reference. The tests that check those pages also generate them.
pub(crate) fn update_reference(workspace: &Workspace) -> Result<()> {
    let args = ["test", "--workspace", "--lib", "--test", "node", "reference::"];
    workspace.command("cargo", &args).env("OTTLA_UPDATE_REFERENCE", "1").run()
}

fn tests(workspace: &Workspace) -> Result<()> {
    let mut command = workspace.command("cargo", &["test", "--workspace", "--no-fail-fast", "--", "--quiet"]);
    if std::env::var_os("RUST_TEST_THREADS").is_none() {
        // Use at least four test threads. Tests that start processes spend much of their time waiting, so one thread
        // per core would leave a small machine partly idle.
        command.env("RUST_TEST_THREADS", std::thread::available_parallelism()?.get().max(4).to_string());
    }
    command.args(SIMULATOR_TESTS.iter().flat_map(|filter| ["--skip", filter])).run()
}

fn simulator(workspace: &Workspace) -> Result<()> {
    let args = ["test", "--quiet", "--workspace", "--lib", "--no-fail-fast", "--"];
    workspace.command("cargo", &args).args(SIMULATOR_TESTS).run()
}

fn codec(workspace: &Workspace) -> Result<()> {
    workspace.cargo(&["test", "--quiet", "--workspace", "--test", "codec"])
}

fn model(workspace: &Workspace) -> Result<()> {
    workspace.cargo(&["test", "--quiet", "--workspace", "--lib", "--", "--ignored", MODEL_TESTS])
}

fn simulation(workspace: &Workspace) -> Result<()> {
    sweep_seeds(workspace, &workspace.test_binary()?, 0, [50, 10, 40])
}

/// A sweep of this many seeds must reach every coverage mark.
const COVERAGE_SEEDS: u64 = 10_000;

fn soak_simulation(workspace: &Workspace) -> Result<()> {
    sweep_seeds(workspace, &workspace.test_binary()?, fresh_seed()?, [2_000, 1_000, COVERAGE_SEEDS])
}

fn disasters(workspace: &Workspace) -> Result<()> {
    let args = ["sim", "sweep", "--disasters", "--seeds", "5000", "--from", &fresh_seed()?.to_string()];
    workspace.command(workspace.test_binary()?, &args).run()
}

fn mirrors(workspace: &Workspace) -> Result<()> {
    let args = ["sim", "sweep", "--mirrors", "--seeds", "2000", "--from", &fresh_seed()?.to_string()];
    workspace.command(workspace.test_binary()?, &args).run()
}

/// Derives a first seed from the clock, so that every soak run covers new seeds.
fn fresh_seed() -> Result<u64> {
    let first_seed = SystemTime::now().duration_since(UNIX_EPOCH)?.as_secs() * 10_000;
    println!("first seed: {first_seed}");
    Ok(first_seed)
}

/// Simulates consecutive seeds: on one node, then in a cluster with two replicas, then with three replicas.
fn sweep_seeds(workspace: &Workspace, ottla: &Path, first_seed: u64, counts: [u64; 3]) -> Result<()> {
    for (count, cluster) in counts.into_iter().zip([&[][..], &["--replicas", "2"], &["--replicas", "3"]]) {
        let args = ["sim", "sweep", "--from", &first_seed.to_string(), "--seeds", &count.to_string()];
        let coverage = (count >= COVERAGE_SEEDS).then_some("--coverage");
        workspace.command(ottla, &args).args(cluster).args(coverage).run()?;
    }
    Ok(())
}

/// Runs tests with the portable fallbacks for Linux-only system calls. Uses a separate target directory, because
/// different compiler flags would invalidate the normal build.
fn portable(workspace: &Workspace) -> Result<()> {
    let mut command = workspace.command("cargo", &["test", "-p", "ottla-storage", "-p", "ottla-server", "-p", "ottla"]);
    command.env("RUSTFLAGS", "--cfg ottla_portable").env("CARGO_TARGET_DIR", workspace.target.join("portable")).run()
}

fn pipeline(workspace: &Workspace) -> Result<()> {
    let ottla = workspace.test_binary()?;
    for args in [&["streams"][..], &["streams", "--group-protocol", "streams"], &["flink"]] {
        workspace.command(workspace.root.join("examples/pipeline/run"), args).env("OTTLA_BINARY", &ottla).run()?;
    }
    Ok(())
}

fn instructions(workspace: &Workspace) -> Result<()> {
    workspace.command("bench/run", &["instructions"]).run()
}

fn fuzz(workspace: &Workspace) -> Result<()> {
    workspace.command("fuzz/run", &["--test"]).run()?;
    workspace.command("fuzz/run", &["--seconds", "300"]).run()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the steps that a workflow's matrix lists under the key `xtask`.
    fn listed_steps(workflow: &str) -> Vec<&str> {
        let lists = workflow.lines().filter_map(|line| line.trim().strip_prefix("- xtask: "));
        lists.flat_map(str::split_whitespace).collect()
    }

    #[test]
    fn the_workflows_run_every_step_once() {
        let ci = include_str!("../../.github/workflows/ci.yml");
        let nightly = include_str!("../../.github/workflows/nightly.yml");
        for (suite, workflow) in [(CHECK, ci), (SOAK, nightly)] {
            let mut expected: Vec<&str> = suite.steps.iter().map(|step| step.name).collect();
            expected.sort_unstable();
            let mut listed = listed_steps(workflow);
            listed.sort_unstable();
            assert_eq!(listed, expected, "the steps of {}", suite.name);
        }
    }
}
