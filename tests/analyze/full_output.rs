//! Results of `analyze` that cannot be written.

use end_to_end::unwritable::{expect_quiet_at_closed_pipe, expect_write_error};
use end_to_end::{Workplace, run};

#[test]
fn analyzer_reports_a_full_disk_and_ignores_a_closed_pipe() {
    let place = Workplace::with_runs("tests/fixtures/recorded.tar.zst", &["baseline"]);
    for args in ["--help", "--version", "summary -h", "list", "summary --format json", "plot --kind cdf -o cdf.svg"] {
        expect_write_error(place.analyze(args));
        expect_quiet_at_closed_pipe(place.analyze(args));
    }
    expect_quiet_at_closed_pipe(place.analyze("bundle -o /dev/stdout"));
    for option in ["--output", "--markdown", "--junit"] {
        let gate = run(&mut place.analyze(&format!("gate --rule error_rate<=100% {option} /dev/full"))).expect_code(1);
        let (problem, hint) = gate.error().split_once("\nhint: ").unwrap();
        assert!(problem.contains("/dev/full") && problem.contains("No space left on device"), "{problem}");
        assert!(hint.contains(option), "{option}: {hint}");
    }
    let gate =
        run(&mut place.analyze("gate --rule error_rate<=100% --markdown /dev/full --junit gate.xml")).expect_code(1);
    assert!(gate.stdout.contains("pass") && !gate.stdout.contains("could not be read"), "{}", gate.stdout);
    assert!(place.path().join("gate.xml").exists(), "one failed report must not prevent the other");
}
