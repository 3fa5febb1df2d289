//! The steps of `cargo xtask test`, `check` and `soak`.
//!
//! `check` builds the `ottla` binary only once: every step that needs a node uses the binary built for the tests.

use std::path::Path;
use std::process::Command;
use std::time::{SystemTime, UNIX_EPOCH};

use anyhow::Result;

use crate::process::Run as _;
use crate::steps::{Step, Suite};
use crate::tools::{
    self, CC, CHROMIUM, CXX, GO, JAVA, KCAT, MAVEN, NODE, OPENSSL, POSTGRES, PROMETHEUS, PYTHON, Tool, XZ,
};
use crate::workspace::Workspace;
use crate::{codegen, imports, web};

const MACOS_TARGET: &str = "aarch64-apple-darwin";
const CLIENT_TOOLS: &[Tool] = &[CC, GO, JAVA, KCAT, MAVEN, NODE, PYTHON];
const JAVA_TOOLS: &[Tool] = &[CC, JAVA, MAVEN, PYTHON];
const LOAD_TOOLS: &[Tool] = &[CC, GO, JAVA, MAVEN, PYTHON];

/// Filters for the tests that run many simulations. Only `check` runs them, to keep `test` short.
const SIMULATOR_TESTS: [&str; 4] = [
    "detected_by_expected_check",
    "tests::builtin_scenarios::scenarios_pass_with_another_seed",
    "tests::narration::narration_stays_true_under_random_commands",
    "tests::random::",
];

const TESTS: Step = Step::new("tests", "unit, property and integration tests", tests).needs(&[CC]);
const SIMULATION: Step = Step::new("simulation", "100 simulated runs with injected faults", simulation).needs(&[CC]);

pub(crate) const TEST: Suite = Suite { name: "test", steps: &[TESTS, SIMULATION] };

pub(crate) const CHECK: Suite = Suite {
    name: "check",
    steps: &[
        TESTS,
        SIMULATION,
        Step::new("format", "rustfmt", |workspace| workspace.cargo(&["fmt", "--all", "--check"])),
        Step::new("imports", "no import cycles in Rust or TypeScript, and the order of the layers", imports::check),
        Step::new("clippy", "Rust lints", |workspace| clippy(workspace, &[]).run()).needs(&[CC]),
        Step::new("macos", "type check and lints for macOS", macos).needs(&[CC]),
        Step::new("rustdoc", "API documentation, including private items", rustdoc).needs(&[CC]),
        Step::new("ruff", "Python lints and formatting", ruff).needs(&[PYTHON]),
        Step::new("eslint", "TypeScript types, lints and formatting", web::lint).needs(&[NODE]),
        Step::new("codegen", "the generated messages are current", check_codegen).needs(&[JAVA, MAVEN]),
        Step::new("simulator", "the checkers find injected bugs; scenarios survive random faults", simulator)
            .needs(&[CC]),
        Step::new("sweep", "100 more simulated runs", sweep).needs(&[CC]),
        Step::new("browser", "the web pages in Chromium, against a real node", web::test).needs(&[CC, CHROMIUM, NODE]),
        Step::new("conformance", "real clients, compared with Apache Kafka", conformance).needs(CLIENT_TOOLS),
        Step::new("kafka-tests", "a selection of Apache Kafka's own integration tests", kafka_tests).needs(JAVA_TOOLS),
        Step::new("registry", "the schema registry, with Python's serializers and the commands", registry)
            .needs(&[CC, PYTHON]),
        Step::new("security", "TLS, SASL and ACLs, with Java, librdkafka and the commands", security)
            .needs(&[CC, JAVA, MAVEN, NODE, OPENSSL, PYTHON]),
        Step::new("fuzz", "the fuzz targets, on their corpus and on mutated seeds", |it| replay_corpus(it).run())
            .needs(&[CC])
            .prebuild(|workspace| Some(replay_corpus(workspace))),
        Step::new("licenses", "licenses, bans and sources of dependencies", licenses)
            .prebuild(tools::install_cargo_deny),
    ],
};

pub(crate) const SOAK: Suite = Suite {
    name: "soak",
    steps: &[
        Step::new("simulation", "2,000 new seeds on one node and 11,000 on three", soak_simulation).needs(&[CC]),
        Step::new("disasters", "5,000 new seeds in which clusters are lost and restored", disasters).needs(&[CC]),
        Step::new("conformance", "all cases on three nodes, then 1,000 faults", soak_conformance).needs(CLIENT_TOOLS),
        Step::new("kafka-tests", "all of Apache Kafka's own integration tests", soak_kafka_tests).needs(JAVA_TOOLS),
        Step::new("damage", "each kind of file of three nodes, damaged in each way", damage).needs(&[CC, PYTHON]),
        Step::new("upgrade", "a rolling upgrade and rollback under load", upgrade).needs(LOAD_TOOLS),
        Step::new("migration", "the migration guide under load, from each Apache Kafka release", migration)
            .needs(JAVA_TOOLS),
        Step::new("tiering", "tiered storage with Apache Kafka and object stores, restores, and their guides", tiering)
            .needs(&[CC, JAVA, MAVEN, NODE, PYTHON]),
        Step::new("endurance", "an hour of mixed load with faults, checked for leaks", endurance).needs(LOAD_TOOLS),
        Step::new("exactly-once", "Kafka Streams, Flink and Connect, with processes killed", exactly_once)
            .needs(JAVA_TOOLS),
        Step::new("registry", "the schema registry, with serializers in four languages", soak_registry)
            .needs(&[CC, GO, JAVA, MAVEN, NODE, PYTHON]),
        Step::new("security", "TLS, SASL and ACLs with all clients, and secured clusters under load", soak_security)
            .needs(&[CC, GO, JAVA, MAVEN, NODE, OPENSSL, PYTHON]),
        Step::new("pipeline", "examples/pipeline, with both protocols of Kafka Streams, and Flink", pipeline)
            .needs(&[CC, JAVA, MAVEN, POSTGRES, PYTHON]),
        Step::new("client", "the client library and commands on Apache Kafka, and in mixed groups", client)
            .needs(JAVA_TOOLS),
        Step::new("fixtures", "the packages for pytest, Node.js and JUnit, with their guide's examples", fixtures)
            .needs(&[CC, JAVA, MAVEN, NODE, PYTHON]),
        Step::new("deploy", "the image, chart, Compose file and unit, with rolling restarts", deploy)
            .needs(&[CC, OPENSSL, PYTHON]),
        Step::new("containers", "the images with Docker, the Testcontainers modules and Compose", containers)
            .needs(CLIENT_TOOLS),
        Step::new("monitoring", "the alert rules and dashboard queries, with Prometheus and real faults", monitoring)
            .needs(&[CC, PROMETHEUS, PYTHON]),
        Step::new("portable", "the storage, server and process tests with the macOS fallbacks", portable).needs(&[CC]),
        Step::new("console", "the web console with 5,000 topics and 1,000 groups", web::test_at_scale)
            .needs(&[CC, CHROMIUM, NODE]),
        Step::new("site", "the static site in Chromium", web::check_site).needs(&[CC, CHROMIUM, NODE, XZ]),
        Step::new("fuzz", "5 minutes of fuzzing per target", fuzz).needs(&[CXX]),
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

fn simulation(workspace: &Workspace) -> Result<()> {
    sweep_seeds(workspace, &workspace.test_binary()?, 0, [50, 10, 40])
}

fn sweep(workspace: &Workspace) -> Result<()> {
    sweep_seeds(workspace, &workspace.test_binary()?, 50, [20, 10, 70])
}

fn soak_simulation(workspace: &Workspace) -> Result<()> {
    sweep_seeds(workspace, &workspace.test_binary()?, fresh_seed()?, [2_000, 1_000, 10_000])
}

fn disasters(workspace: &Workspace) -> Result<()> {
    let args = ["sim", "sweep", "--disasters", "--seeds", "5000", "--from", &fresh_seed()?.to_string()];
    workspace.command(workspace.test_binary()?, &args).run()
}

/// Derives a first seed from the clock, so that every soak run covers new seeds.
fn fresh_seed() -> Result<u64> {
    let first_seed = SystemTime::now().duration_since(UNIX_EPOCH)?.as_secs() * 10_000;
    println!("first seed: {first_seed}");
    Ok(first_seed)
}

/// Simulates consecutive seeds: on one node, then on three with two replicas, then with three replicas.
fn sweep_seeds(workspace: &Workspace, ottla: &Path, first_seed: u64, counts: [u64; 3]) -> Result<()> {
    for (count, cluster) in counts.into_iter().zip([&[][..], &["--replicas", "2"], &["--replicas", "3"]]) {
        let args = ["sim", "sweep", "--from", &first_seed.to_string(), "--seeds", &count.to_string()];
        workspace.command(ottla, &args).args(cluster).run()?;
    }
    Ok(())
}

fn clippy(workspace: &Workspace, args: &[&str]) -> Command {
    let mut command = workspace.command("cargo", &["clippy", "--quiet", "--workspace", "--all-targets"]);
    command.args(args).args(["--", "-D", "warnings"]);
    command
}

/// Runs clippy for macOS. Nothing is linked, so the C dependencies can be "built" with a no-op compiler, which avoids
/// the need for Apple's SDK.
fn macos(workspace: &Workspace) -> Result<()> {
    tools::require_rust_target(MACOS_TARGET)?;
    let mut command = clippy(workspace, &["--target", MACOS_TARGET]);
    if !cfg!(target_os = "macos") {
        command.envs([("CC_aarch64_apple_darwin", "true"), ("AR_aarch64_apple_darwin", "true"), ("SDKROOT", "/")]);
    }
    command.run()
}

/// Runs tests with the portable fallbacks for Linux-only system calls. Uses a separate target directory, because
/// different compiler flags would invalidate the normal build.
fn portable(workspace: &Workspace) -> Result<()> {
    let mut command = workspace.command("cargo", &["test", "-p", "ottla-storage", "-p", "ottla-server", "-p", "ottla"]);
    command.env("RUSTFLAGS", "--cfg ottla_portable").env("CARGO_TARGET_DIR", workspace.target.join("portable")).run()
}

fn rustdoc(workspace: &Workspace) -> Result<()> {
    let args = ["doc", "--quiet", "--workspace", "--no-deps", "--document-private-items"];
    workspace.command("cargo", &args).env("RUSTDOCFLAGS", "-D warnings -A rustdoc::private_intra_doc_links").run()
}

fn ruff(workspace: &Workspace) -> Result<()> {
    let ruff = tools::ruff(workspace)?;
    workspace.command(&ruff, &["check", "--no-cache"]).run()?;
    workspace.command(&ruff, &["format", "--no-cache", "--check"]).run()
}

fn check_codegen(workspace: &Workspace) -> Result<()> {
    codegen::run(workspace, &codegen::Options { definitions: None, check: true })
}

fn conformance(workspace: &Workspace) -> Result<()> {
    run_conformance(
        workspace,
        &[
            ("run", &[]),
            ("cluster", &[]),
            ("cluster", &["--nodes", "ottla,ottla,ottla", "--faults", "30"]),
            ("exactly-once", &["copier"]),
        ],
    )
}

fn soak_conformance(workspace: &Workspace) -> Result<()> {
    run_conformance(
        workspace,
        &[
            ("run", &["--nodes", "3"]),
            ("cluster", &["--nodes", "ottla,ottla,ottla", "--faults", "1000", "--share-group"]),
        ],
    )
}

fn kafka_tests(workspace: &Workspace) -> Result<()> {
    run_conformance(workspace, &[("kafka-tests", &["--quick"])])
}

fn soak_kafka_tests(workspace: &Workspace) -> Result<()> {
    run_conformance(workspace, &[("kafka-tests", &[])])
}

fn damage(workspace: &Workspace) -> Result<()> {
    run_conformance(workspace, &[("damage", &[])])
}

fn upgrade(workspace: &Workspace) -> Result<()> {
    run_conformance(workspace, &[("upgrade", &[])])
}

fn tiering(workspace: &Workspace) -> Result<()> {
    run_conformance(workspace, &[("tiering", &[])])
}

fn migration(workspace: &Workspace) -> Result<()> {
    run_conformance(workspace, &[("migration", &[])])
}

fn endurance(workspace: &Workspace) -> Result<()> {
    if !cfg!(target_os = "linux") {
        println!("skipped, because the endurance test reads /proc");
        return Ok(());
    }
    run_conformance(workspace, &[("endurance", &[])])
}

fn registry(workspace: &Workspace) -> Result<()> {
    run_conformance(workspace, &[("registry", &["--clients", "confluent-kafka,ottla"])])
}

fn soak_registry(workspace: &Workspace) -> Result<()> {
    run_conformance(workspace, &[("registry", &[])])
}

fn security(workspace: &Workspace) -> Result<()> {
    run_conformance(workspace, &[("security", &["--clients", "java,confluent-kafka,ottla"])])
}

fn soak_security(workspace: &Workspace) -> Result<()> {
    run_conformance(workspace, &[("security", &[])])
}

fn exactly_once(workspace: &Workspace) -> Result<()> {
    run_conformance(
        workspace,
        &[
            ("exactly-once", &["streams", "flink", "connect", "takeover"]),
            ("exactly-once", &["copier", "--nodes", "ottla,kafka,ottla"]),
            ("exactly-once", &["copier", "--nodes", "ottla,kafka,ottla", "--transaction-version", "1"]),
        ],
    )
}

fn pipeline(workspace: &Workspace) -> Result<()> {
    let ottla = workspace.test_binary()?;
    for args in [&["streams"][..], &["streams", "--group-protocol", "streams"], &["flink"]] {
        workspace.command(workspace.root.join("examples/pipeline/run"), args).env("OTTLA_BINARY", &ottla).run()?;
    }
    Ok(())
}

fn client(workspace: &Workspace) -> Result<()> {
    run_conformance(workspace, &[("client", &[]), ("client", &["--broker", "ottla", "--only", "groups"])])
}

fn fixtures(workspace: &Workspace) -> Result<()> {
    run_conformance(workspace, &[("fixtures", &[])])
}

fn deploy(workspace: &Workspace) -> Result<()> {
    run_conformance(workspace, &[("deploy", &[])])
}

fn containers(workspace: &Workspace) -> Result<()> {
    run_conformance(workspace, &[("containers", &[])])
}

fn monitoring(workspace: &Workspace) -> Result<()> {
    run_conformance(workspace, &[("monitoring", &[])])
}

fn run_conformance(workspace: &Workspace, runs: &[(&str, &[&str])]) -> Result<()> {
    let ottla = workspace.test_binary()?;
    for (script, args) in runs {
        workspace.command(workspace.root.join("conformance").join(script), args).env("OTTLA_BINARY", &ottla).run()?;
    }
    Ok(())
}

fn replay_corpus(workspace: &Workspace) -> Command {
    workspace.command("fuzz/run", &["--test"])
}

fn fuzz(workspace: &Workspace) -> Result<()> {
    workspace.command("fuzz/run", &["--seconds", "300"]).run()
}

fn licenses(workspace: &Workspace) -> Result<()> {
    workspace.command(tools::cargo_deny(workspace)?, &["check", "bans", "licenses", "sources"]).run()
}
