//! What an application does becomes rows and findings.

use std::process::Command;

use end_to_end::recorded::Recorded;
use end_to_end::{Workplace, run, skip, workspace};
use run_folder::app::{AppKind, AppOutcome};

use super::{log, rows, seconds};

/// Returns the folder with the programs of docs/examples; `None` if the test has to be skipped.
pub(super) fn build_go_examples() -> Option<String> {
    let built = run(&mut Command::new(workspace().join("tests/support/example-app")));
    if built.code != Some(0) {
        skip(&format!("the examples need Go: {}", built.stderr));
        return None;
    }
    Some(built.stdout.trim().to_owned())
}

#[test]
fn go_example_reports_its_writes_and_its_lost_lease() {
    let Some(examples) = build_go_examples() else { return };
    let place = Workplace::new();
    let mut command = place.recorder("run writer --fault pause --target all --at 2 --for 7 --duration 14 --warm-up 1");
    let stderr =
        run(command.args(["--app", &format!("{examples}/writer"), "--event", "lost the lease"])).expect_code(0).stderr;
    assert!(stderr.lines().any(|line| line.starts_with("With ") && line.contains("lost the lease")), "{stderr}");

    let recorded = Recorded::only_one_in(&place.results());
    let [event] = &rows(&recorded, AppKind::Event)[..] else { panic!("{stderr}") };
    // The lease of 5 s is renewed after a third of that time.
    assert!((4.0..9.0).contains(&seconds(event.intended_ns)), "{event:?}");
    let writes = rows(&recorded, AppKind::Operation);
    let paused: Vec<_> = writes.iter().filter(|row| (3.0..8.0).contains(&seconds(row.intended_ns))).collect();
    assert!((35..=51).contains(&paused.len()), "{} writes in 5 s", paused.len());
    assert!(paused.iter().all(|row| seconds(row.end_ns) >= 9.0), "{paused:?}");
    run(&mut place.analyze("gate --rule app.exits<=0")).expect_code(0);
    run(&mut place.analyze("gate --rule app.events<=0")).expect_code(4);
    run(&mut place.analyze("check")).expect_code(0);

    let refused = run(place.recorder("reproduce").arg(recorded.folder.dir())).expect_code(2);
    assert!(refused.stderr.contains("--trust-app"), "{}", refused.stderr);
}

/// Reports nothing before SIGTERM; then one operation that began during the run, and one that begins now.
const REPORTS_WHEN_STOPPED: &str = r#"report() {
    printf '{"laggard_operation": "%s", "start_unix_s": %s, "duration_s": 3, "error": "no response"}\n' "$1" "$2"
}
trap 'report pending $start; report late $(date +%s.%N); echo stopping; exit' TERM
sleep 1
start=$(date +%s.%N)
while sleep 0.1; do :; done"#;

#[test]
fn operation_under_way_at_the_end_is_a_row() {
    let place = Workplace::new();
    place.script("program", REPORTS_WHEN_STOPPED);
    run(&mut place.recorder("run pending --duration 4 --warm-up 0 --app ./program --event stopping")).expect_code(0);

    let recorded = Recorded::only_one_in(&place.results());
    let operations = rows(&recorded, AppKind::Operation);
    let [pending] = &operations[..] else { panic!("{operations:?}") };
    assert_eq!((pending.name.as_str(), pending.outcome), ("pending", Some(AppOutcome::Failed)));
    assert_eq!(rows(&recorded, AppKind::Event), []);
    assert_eq!(rows(&recorded, AppKind::Exit), []);
    run(&mut place.analyze("check")).expect_code(0);
}

/// Copy 2 is active and watches its own member. It exits when that member does not respond; then copy 0 takes over.
const ELECTED: &str = r#"
[[program]]
copies = "members"
command = ["./node", "{copy}", "{dir}"]
env = { ETCDCTL_ENDPOINTS = "{endpoint}" }
election = { role = "chief", active = "^leading" }
restart = "1s"
"#;
const NODE: &str = r#"etcdctl watch key &
if [ "$1" = 2 ] && [ ! -e "$2/failed" ]; then
    echo leading
    while etcdctl --command-timeout 3s --dial-timeout 3s get --consistency s key; do sleep 0.2; done
    touch "$2/failed"
    exit 9
fi
until [ "$1" = 0 ] && [ -e "$2/failed" ]; do sleep 0.1; done
sleep 2
echo leading
wait"#;

#[test]
fn used_member_is_the_active_copys_whose_exit_leads_the_verdict() {
    let place = Workplace::new();
    place.script("node", NODE);
    std::fs::write(place.path().join("elected.toml"), ELECTED).unwrap();
    let options = "run used --app elected.toml --fault pause --target used --at 2 --for 5 --duration 11 --warm-up 1";
    run(&mut place.recorder(options)).expect_code(0);

    let recorded = Recorded::only_one_in(&place.results());
    assert_eq!(recorded.manifest.fault_targets, [2]);
    let [exit] = &rows(&recorded, AppKind::Exit)[..] else { panic!("{}", log(&recorded, "node-2.log")) };
    assert_eq!((exit.copy, exit.detail.as_deref()), (2, Some("code 9")));
    assert!((4.5..7.5).contains(&seconds(exit.intended_ns)), "{exit:?}");
    let [restart] = &rows(&recorded, AppKind::Restart)[..] else { panic!("one restart") };
    assert!(seconds(restart.intended_ns - exit.intended_ns) >= 1.0);
    assert!(rows(&recorded, AppKind::Active).iter().map(|row| row.copy).eq([2, 0]));
    let verdict = &place.table("verdict")[0];
    let headline = verdict["headline"].as_str().unwrap();
    assert!(
        headline.contains("node exited") && headline.to_lowercase().contains("no chief was active for "),
        "{headline}"
    );
    run(&mut place.analyze("gate --rule app.inactive>1.5s --rule app.failovers==1")).expect_code(0);
}

/// Responds to its first 20 requests, fails the next 10, and lets all others hang.
const HTTP_SERVER: &str = r#"exec python3 -c '
import http.server, itertools, sys, time
numbers = itertools.count()
class Handler(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        number = next(numbers)
        valid = self.rfile.read(int(self.headers["Content-Length"])) == b"copy 0" and self.headers["Token"] == sys.argv[2]
        time.sleep(60 if number >= 30 else 0)
        self.send_response(200 if valid and number < 20 else 503)
        self.end_headers()
http.server.ThreadingHTTPServer(("127.0.0.1", int(sys.argv[1])), Handler).serve_forever()' "$@""#;
const HTTP_APP: &str = r#"
deadline = "5s"
[[program]]
command = ["./server", "{port.web}", "{secret}"]
[[probe]]
name = "order"
url = "http://localhost:{port.web}/orders"
method = "POST"
headers = { Token = "{secret}" }
body = "copy {copy}"
"#;

#[test]
fn http_probes_keep_their_schedule_while_requests_hang() {
    let place = Workplace::new();
    place.script("server", HTTP_SERVER);
    std::fs::write(place.path().join("web.toml"), HTTP_APP).unwrap();
    run(&mut place.recorder("run web --app web.toml --duration 5 --warm-up 0")).expect_code(0);

    let mut probes = rows(&Recorded::only_one_in(&place.results()), AppKind::Probe);
    probes.sort_by_key(|row| row.intended_ns);
    assert!(probes.windows(2).all(|pair| pair[1].intended_ns - pair[0].intended_ns == 100_000_000));
    assert!(probes.last().unwrap().intended_ns >= 4_900_000_000);
    let counts = [AppOutcome::Ok, AppOutcome::Failed, AppOutcome::TimedOut]
        .map(|outcome| probes.iter().filter(|row| row.outcome == Some(outcome)).count());
    // The first request was sent before the run, to see that the probe works.
    assert_eq!(counts, [19, 10, probes.len() - 29]);
    assert_eq!(probes.iter().filter(|row| row.detail.as_deref() == Some("status 503")).count(), 10);
}

#[test]
fn search_brackets_the_delay_at_which_a_program_times_out() {
    let place = Workplace::new();
    place.script("client", "while etcdctl --command-timeout 2s --dial-timeout 2s get key; do sleep 0.2; done");
    let search =
        "--fault delay --value 100ms..2500ms --target all --scope clients --find app.exits --repeat 1 --tolerance 100%";
    let options = format!("run limit --app ./client {search} --at 1 --for 6 --duration 8 --warm-up 0");
    let stdout = run(&mut place.recorder(&options)).expect_code(0).stdout;
    // A read needs a few round trips, which fit into the timeout easily at 100 ms each, and never at 2.5 s.
    let bracket =
        stdout.lines().find_map(|line| line.strip_prefix("an application process exits in most runs between "));
    assert!(bracket.is_some_and(|bracket| !bracket.starts_with("100ms")), "{stdout}");
}
