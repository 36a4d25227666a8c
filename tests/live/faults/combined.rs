//! Faults that depend on another fault of their run.

use end_to_end::recorded::Recorded;
use end_to_end::{Workplace, run};

#[test]
fn one_follower_is_slow_and_lossy_and_the_other_pauses() {
    let place = Workplace::new();
    let mut command = place.recorder(
        "run both --cluster sandbox --mechanism queue --rate 50 --warm-up 0 --duration 8 --attach target \
         --fault loss --value 20% --at 1 --for 5",
    );
    run(command.args(["--also", "delay 150ms at=1s for=5s; pause target=other-follower at=6500ms for=1s"]))
        .expect_code(0);
    let mut recorded = Recorded::only_one_in(&place.results());
    recorded.assert_consistent();
    recorded.faults.sort_by_key(|fault| fault.number);
    let [loss, delay, pause] = &recorded.faults[..] else { panic!("{:?}", recorded.faults) };
    assert_eq!([loss, delay, pause].map(|fault| fault.confirmed), [Some(true); 3]);
    assert_eq!((loss.loss_percent, delay.delay_us), (Some(20.0), Some(150_000.0)));
    assert_eq!(loss.target, delay.target);
    assert_ne!(pause.target, loss.target);
    assert_eq!(pause.role, "follower");
    // A put leaves the follower twice.
    assert!(recorded.median_ms(1.2, 5.0) >= 300.0);
}
