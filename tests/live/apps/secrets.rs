//! No file of a run, a sweep or a bundle has a secret.

use std::path::Path;

use end_to_end::external_cluster::Foreign;
use end_to_end::recorded::{RECORDED_VALUES, Recorded};
use end_to_end::{Workplace, run, workspace};
use run_folder::{RunFolder, reader};

const PASSWORD: &str = "MadeUp/Word1";
const TOKEN: &str = "MadeUpToken2";
/// `root:` and the password, by coreutils' base64.
const BASIC_AUTH: &str = "cm9vdDpNYWRlVXAvV29yZDE";
/// Passwords within URLs, which the application prints.
const PRINTED_URLS: &str = r"db://h?user=me&password=MadeUp3 db://me:a@MadeUp4@h db:\/\/me:MadeUp5@h db;PWD=MadeUp6";
/// One that it is given, with a password that is too short for an ordinary secret.
const GIVEN_URL: &str = "db://h?pwd=M@de7";
/// A password that only its option identifies.
const GIVEN_OPTION: &str = "--db-password MadeUp0";

/// Returns the content of all files below a folder, with the rows of Parquet files decoded.
fn contents(folder: &Path) -> String {
    let mut text = String::new();
    for path in folder.read_dir().unwrap().map(|entry| entry.unwrap().path()) {
        text += &if path.is_dir() {
            contents(&path)
        } else {
            String::from_utf8_lossy(&std::fs::read(&path).unwrap()).into_owned()
        };
        if path.ends_with("app.parquet") {
            let run = RunFolder::open(folder).unwrap();
            reader::each_app_row(&run, |row| text += &format!("{row:?}")).unwrap();
            reader::each_sample(&run, |row| text += &format!("{row:?}")).unwrap();
            reader::each_operation(&run, |row| text += &format!("{row:?}")).unwrap();
            text += &format!("{:?}{:?}", reader::faults(&run).unwrap(), reader::final_state(&run).unwrap());
        }
    }
    text
}

#[test]
fn secrets_that_an_application_prints_or_is_given_are_not_recorded() {
    let mut members = Foreign::start(1, "");
    members.ask_for_users(PASSWORD);
    let place = Workplace::new();
    place.script("leak",
        r#"echo "leaked $* $API_TOKEN $(echo "$1" | sed s,/,%2F,) $(printf "root:$1" | base64)" >&2; cat urls >&2; echo >&2; echo "$*" >>witness; exit 1"#,
    );
    std::fs::write(place.path().join("urls"), PRINTED_URLS).unwrap();
    place.script("probe", r#"[ -e once ] || exec touch once; exec ./leak "$@""#);
    let operation = r#"{\"laggard_operation\":\"get\",\"start_unix_s\":$(date +%s),\"duration_s\":0,\"error\":\"$5\"}"#;
    // Its last line ends within a password.
    let server = format!(
        r#"./leak "$@"; trap 'printf db://me:MadeUp8; exit' TERM; while echo "{operation}"; do sleep 0.2; done"#
    );
    place.script("server", &server);
    let args = format!("{{password}} {PASSWORD} {TOKEN} {{secret}} {GIVEN_URL} {GIVEN_OPTION}");
    let plan = format!(
        "repeat = 1\n[[experiment]]\nlabel = 'planned{{ready}}'\nrate = 10\nduration = '1s'\nwarm-up = '0s'\n\
         app = './server {args}'\nready = 'true db://me:MadeUp9@h'"
    );
    std::fs::write(place.path().join("plan.toml"), plan).unwrap();
    let recorder = |line: &str| {
        let mut command = place.recorder("");
        command.args(shlex::split(line).unwrap()).args(["--endpoints", &members.typed()]);
        command.envs([("ETCDCTL_USER", "root"), ("ETCDCTL_PASSWORD", PASSWORD), ("API_TOKEN", TOKEN)]);
        command
    };
    let mut text = String::new();
    for (line, code) in [
        (format!("run probed --keep-raw --warm-up 0 --duration 2 --app './server {args}' --probe './probe {args}'"), 0),
        (format!("run exited --app './leak {args}' --ready false"), 1),
        ("sweep plan.toml".to_owned(), 0),
        ("sweep plan.toml --resume".to_owned(), 0),
    ] {
        text += &run(&mut recorder(&line)).expect_code(code).stderr;
    }
    std::fs::remove_file(place.path().join("once")).unwrap();
    let probed = RunFolder::list(&place.results()).unwrap().remove(0);
    let mut reproduce = recorder(&format!("reproduce {} --trust-app", probed.dir().display()));
    let refused = run(&mut reproduce).expect_code(3).stderr;
    assert!(refused.contains("not recorded: INLINE_1_PASSWORD, URL_1_PASSWORD"), "{refused}");
    text += &run(reproduce.envs([("URL_1_PASSWORD", "M@de7"), ("INLINE_1_PASSWORD", "MadeUp0")])).expect_code(0).stderr;
    run(&mut place.analyze("bundle --include-failed --output all.tar.zst")).expect_code(0);
    let bundle = zstd::Decoder::new(std::fs::File::open(place.path().join("all.tar.zst")).unwrap()).unwrap();
    tar::Archive::new(bundle).unpack(place.results().join("unpacked")).unwrap();
    text += &contents(&place.results());

    assert!(
        text.contains(r#"detail: Some("code 1: leaked *** *** *** *** db://h?pwd=*** --db-password *** *** *** ***"#)
    );
    assert!(text.contains(r#"detail: Some("db://h?pwd=***")"#), "operations are recorded");
    assert!(text.contains(r"db://h?user=me&password=*** db://me:***@h db:\/\/me:***@h db;PWD=***"));
    assert!(text.contains("db://me:***\n"), "the unfinished line is kept");
    for line in std::fs::read_to_string(place.path().join("witness")).unwrap().lines() {
        let generated = line
            .strip_prefix(&format!("{PASSWORD} {PASSWORD} {TOKEN} "))
            .and_then(|rest| rest.strip_suffix(&format!(" {GIVEN_URL} {GIVEN_OPTION}")))
            .expect("programs get the secrets");
        for secret in ["MadeUp", "M@de7", BASIC_AUTH, generated] {
            assert!(!text.contains(secret), "{secret} was recorded");
        }
    }
}

const VALUES: &str = "tests/fixtures/apps/values.toml";

/// Runs the recorder next to the application [`VALUES`]. If that starts, checks that it got all its values.
fn record_values(place: &Workplace, args: &str, code: i32) -> String {
    let stderr = run(&mut place.recorder(args)).expect_code(code).stderr;
    if code == 0 {
        let witness = std::fs::read_to_string(place.path().join("witness")).unwrap();
        assert_eq!(witness.matches("MadeUp-").count(), 5, "{args}: {witness}");
        for name in ["witness", "once"] {
            std::fs::remove_file(place.path().join(name)).unwrap();
        }
    }
    stderr
}

#[test]
fn values_of_an_application_are_not_recorded() {
    let place = Workplace::new();
    // Without a secret in its command, so that `reproduce` needs only the file.
    let app = std::fs::read_to_string(workspace().join(VALUES)).unwrap().replace("MadeUp-option", "{secret}");
    let write = |name: &str, text: &str| std::fs::write(place.path().join(name), text).unwrap();
    write("app.toml", &app);
    write("plan.toml", "[[experiment]]\nlabel = 'served'\nduration = '1s'\nwarm-up = '0s'\napp = 'app.toml'");
    record_values(&place, "sweep plan.toml --repeat 1", 0);
    let first = Recorded::only_one_in(&place.results()).folder;
    record_values(&place, "sweep plan.toml --repeat 2 --resume", 0);
    let reproduce = format!("reproduce {} --trust-app", first.dir().display());
    record_values(&place, &reproduce, 0);

    write("app.toml", &app.replace("MadeUp-redis", "MadeUp-other"));
    assert!(record_values(&place, &reproduce, 3).contains("app.toml: its variables, files or headers have changed"));
    assert!(record_values(&place, "sweep plan.toml --repeat 3 --resume", 2).contains("files or headers changed"));
    std::fs::remove_file(place.path().join("app.toml")).unwrap();
    let refused = record_values(&place, &reproduce, 3);
    assert!(refused.contains("needs its application's file") && refused.contains("app.toml"), "{refused}");
    write("moved.toml", &app);
    record_values(&place, &format!("{reproduce} --app moved.toml"), 0);

    run(&mut place.analyze("bundle --output all.tar.zst")).expect_code(0);
    let bundle = zstd::Decoder::new(std::fs::File::open(place.path().join("all.tar.zst")).unwrap()).unwrap();
    tar::Archive::new(bundle).unpack(place.results().join("unpacked")).unwrap();
    let text = contents(&place.results());
    assert!(text.contains("cannot use ***") && !text.contains("MadeUp"));
}

#[test]
fn older_recording_is_reproduced_with_the_values_that_it_has() {
    let place = Workplace::with_runs(RECORDED_VALUES, &["served"]);
    let original = Recorded::only_one_in(&place.results());
    let mut reproduce = place.recorder(&format!("reproduce {} --trust-app", original.folder.dir().display()));
    let refused = run(&mut reproduce).expect_code(3).stderr;
    assert!(refused.contains("not recorded: INLINE_1_PASSWORD, INLINE_3_PASSWORD"), "{refused}");
    run(reproduce.envs([("INLINE_1_PASSWORD", "|"), ("INLINE_3_PASSWORD", "MadeUp-option")])).expect_code(0);
    assert_eq!(std::fs::read_to_string(place.path().join("witness")).unwrap().matches("MadeUp-").count(), 5);
    let repeated = RunFolder::list(&place.results()).unwrap().into_iter().find(|run| *run != original.folder).unwrap();
    assert!(!contents(repeated.dir()).contains("MadeUp"));
    assert_eq!(repeated.manifest().unwrap().spec.workload.app, original.manifest.spec.workload.app);
}
