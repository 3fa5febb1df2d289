//! Profiles, and the order in which a command looks for its cluster.

use crate::harness::{Outcome, Running};
use crate::testkit::{Cluster, TempDir, command, exit};

fn run(home: &TempDir, variables: &[(&str, &str)], line: &str) -> Outcome {
    let mut command = command(&line.split(' ').collect::<Vec<_>>());
    Running::spawn(command.current_dir(home.path()).env("XDG_CONFIG_HOME", home.path()).envs(variables.iter().copied()))
        .wait()
}

#[test]
fn profiles_are_saved_changed_and_deleted() {
    let home = TempDir::new("profiles");
    let ottla = |line| run(&home, &[], line);
    ottla("profile set staging -X client.id=ann").failure(exit::USAGE);
    ottla("profile set ../staging -b a").failure(exit::USAGE);
    ottla("profile set staging -b a -X client.id=ann -X acks=1").success();
    ottla("profile set staging -X linger.ms=7 --unset acks").success();
    let properties = "PROPERTY\tVALUE\nbootstrap.servers\ta:9092\nclient.id\tann\nlinger.ms\t7\n";
    assert_eq!(ottla("profile describe staging -o tsv").success(), properties);

    assert!(ottla("profile use stagign").failure(exit::NOT_FOUND).contains("did you mean \"staging\"?"));
    ottla("profile use staging").success();
    assert_eq!(ottla("profile list -o json").json()["items"][0]["is_current"], true);
    ottla("profile delete staging").success();
    assert_eq!(ottla("profile list -o name").success(), "");
}

#[test]
fn properties_of_an_application_become_a_profile() {
    let home = TempDir::new("profiles");
    let text = "\u{feff}metadata.broker.list=SSL://a\r\nclient.dns.lookup=use_all_dns_ips\r\napplication.id=shop\r\n";
    std::fs::write(home.join("app.properties"), Vec::from_iter(text.encode_utf16().flat_map(u16::to_le_bytes)))
        .unwrap();

    let ottla = |line| run(&home, &[], line);
    let saved = ottla("profile set app --config app.properties");
    assert!(saved.stderr.contains("application.id"), "{saved:?}");
    ottla("profile set app -X security.protocol=PLAINTEXT").failure(exit::USAGE);

    let properties = "bootstrap.servers\tSSL://a\nclient.dns.lookup\tuse_all_dns_ips\nsecurity.protocol\tSSL\n";
    assert_eq!(ottla("profile describe app -o tsv").success(), format!("PROPERTY\tVALUE\n{properties}"));
}

#[test]
fn flags_override_the_environment_which_overrides_the_current_profile() {
    let home = TempDir::new("profiles");
    std::fs::write(home.join("client.properties"), "bootstrap.servers=127.0.0.1:4").unwrap();
    for line in ["profile set current -b 127.0.0.1:1", "profile set named -b 127.0.0.1:3", "profile use current"] {
        run(&home, &[], line).success();
    }
    let variables = [("OTTLA_BOOTSTRAP", "127.0.0.1:2")];
    let flags =
        [" --profile named", " --config client.properties", " -X bootstrap.servers=127.0.0.1:5", " -b 127.0.0.1:6"];
    for port in 1..=6_usize {
        let line = format!("topic list{}", flags[..port.saturating_sub(2)].concat());
        let error = run(&home, &variables[..usize::from(port > 1)], &line).failure(exit::CANNOT_CONNECT);
        assert!(error.contains(&format!("reachable at 127.0.0.1:{port}\n")), "{error}");
    }
}

#[test]
fn failure_names_the_profile_that_an_address_has_disabled() {
    let home = TempDir::new("profiles");
    for line in ["profile set secure -b 127.0.0.1:1", "profile use secure"] {
        run(&home, &[], line).success();
    }

    let silent = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let line = format!("topic list --timeout 100ms -b {}", silent.local_addr().unwrap());
    let error = |flags| run(&home, &[], &format!("{line}{flags}")).failure(exit::CANNOT_CONNECT);

    assert!(error("").contains("add --profile secure"));
    assert!(!error(" --profile secure").contains("add --profile"));
}

#[test]
fn a_plan_names_its_profile_and_address() {
    let cluster = Cluster::own(1);
    let topic = cluster.create_topic(1);
    let address = cluster.bootstrap();

    let home = TempDir::new("profiles");
    for line in [&format!("profile set production -b {address}"), "profile use production"] {
        run(&home, &[], line).success();
    }

    let expected = format!("Cluster: {address} (profile \"production\")\n");
    for line in [
        format!("topic delete {topic}"),
        format!("topic delete {topic} --quiet --profile production"),
        format!("topic delete {topic} --dry-run"),
        format!("topic add-partitions {topic} --add 1 --yes"),
        format!("config set --topic {topic} retention.ms=-1"),
        format!("topic delete {topic} --yes"),
    ] {
        let outcome = run(&home, &[], &line);
        assert!(outcome.stderr.contains(&expected), "{line}: {outcome:?}");
    }
}
