use proptest::prelude::*;
use proptest::sample::select;
use proptest::test_runner::RngSeed;
use run_folder::spec::us_as_typed;

use super::*;

fn parse(text: &str) -> Result<FaultSpec, Error> {
    text.parse().map(|fault: ExtraFault| fault.spec)
}

#[test]
fn parses_kind_value_and_options() {
    let fault = parse("pause target=etcd2 at=5s for=3 shape=pulse:200ms/800ms").unwrap();
    assert_eq!((fault.effect, fault.target.to_string()), (Effect::Pause, "etcd2".to_owned()));
    assert_eq!((fault.at_ms, fault.for_ms), (5000, Some(3000)));
    assert_eq!(fault.shape, Shape::Pulse { on_ms: 200, off_ms: 800 });
    let fault = parse("delay 20ms jitter=5ms distribution=normal scope=peers peer=leader direction=both").unwrap();
    assert_eq!((fault.scope, fault.direction), (Scope::Peers, Direction::Both));
    assert_eq!(parse("partition").unwrap().direction, Direction::Both);
    assert_eq!(parse("partition direction=egress").unwrap().direction, Direction::Egress);
    let bursts = parse("gemodel 1%,10%").unwrap().effect;
    let whole =
        Effect::Gemodel { enter_percent: 1.0, leave_percent: 10.0, bad_loss_percent: 100.0, good_loss_percent: 0.0 };
    assert_eq!(bursts, whole);
    assert_eq!(parse("reorder 25%,10ms").unwrap().effect, Effect::Reorder { reorder_percent: 25.0, delay_us: 10_000 });
    assert!(parse("delay 5ms target=leader follow-leader").unwrap().follow_leader);
}

#[test]
fn invalid_faults_are_refused_with_the_reason() {
    let texts = [
        "",
        "sleep 5",
        "delay",
        "delay 5ms 6ms",
        "delay 5ms color=red",
        "delay 0ms",
        "pause 50%",
        "pause scope=peers",
        "pause mechanism=netem",
        "duplicate 5% mechanism=queue",
        "kill shape=ramp:5s",
        "partition shape=ramp:5s",
        "delay 5ms follow-leader",
        "loss 5% jitter=1ms",
        "loss 5% target=all peer=etcd1",
        "gemodel 1%",
        "gemodel 0%,10%",
        "gemodel 1%,10%,0%",
        "loss 0.0%",
        "cpu 0.00%",
        "delay 5ms target=leader follow-leader=yes",
        "reorder 25%",
        "delay 5ms shape=square",
        "delay 5ms shape=pulse:1ms/2ms",
    ];
    let errors = texts.map(|text| format!("{text:?}: {}", parse_fault(text, Target::Follower).unwrap_err()));
    insta::assert_snapshot!(errors.join("\n"));
}

#[test]
fn maintenance_has_no_planned_end() {
    for text in ["compact", "restart target=etcd1 at=5s", "move-leader at=6s"] {
        let Task(ExtraFault { spec: task, .. }) = text.parse().unwrap();
        assert!(task.effect.is_maintenance() && task.for_ms.is_none(), "{text}");
    }
}

#[test]
fn move_leader_needs_a_follower() {
    for target in ["leader", "all", "all-but-leader"] {
        let error = format!("move-leader target={target}").parse::<Task>().unwrap_err();
        assert_eq!(error.message(), "target: move-leader needs a single follower to transfer leadership to");
    }
}

fn packet_effect() -> impl Strategy<Value = Effect> {
    let percent = || 0.001..100.0;
    let delay = (1..=86_400_000_000_u64).prop_flat_map(|delay_us| (Just(delay_us), 1..=delay_us));
    prop_oneof![
        (delay, select(Distribution::value_variants()))
            .prop_map(|((delay_us, jitter_us), distribution)| Effect::Delay { delay_us, jitter_us, distribution }),
        percent().prop_map(|loss_percent| Effect::Loss { loss_percent }),
        percent().prop_map(|corrupt_percent| Effect::Corrupt { corrupt_percent }),
        (1_000..=1_000_000_000_000_u64).prop_map(|bit_per_s| Effect::Rate { bit_per_s }),
        (percent(), 1..10_000_000_u64)
            .prop_map(|(reorder_percent, delay_us)| Effect::Reorder { reorder_percent, delay_us }),
        [percent(), percent(), percent(), percent()].prop_map(|[enter, leave, bad, good]| Effect::Gemodel {
            enter_percent: enter,
            leave_percent: leave,
            bad_loss_percent: bad,
            good_loss_percent: good,
        }),
    ]
}

prop_compose! {
    fn packet_fault()(
        effect in packet_effect(),
        target in select(vec![Target::Leader, Target::Follower, Target::AllButLeader, Target::Member("etcd2".into())]),
        scope in select(Scope::value_variants()),
        direction in select(Direction::value_variants()),
        shape in prop_oneof![
            Just(Shape::Step),
            (1..100_000_u64).prop_map(|rise_ms| Shape::Ramp { rise_ms }),
            (20..100_000_u64, 20..100_000_u64).prop_map(|(on_ms, off_ms)| Shape::Pulse { on_ms, off_ms }),
        ],
        at_ms in 0..86_400_000_u64,
        for_ms in proptest::option::of(0..86_400_000_u64),
    ) -> FaultSpec {
        FaultSpec { scope, direction, shape, at_ms, for_ms, ..FaultSpec::new(effect, target) }
    }
}

fn format_fault(fault: &FaultSpec) -> String {
    let FaultSpec { effect, target, shape, .. } = fault;
    let mut text = format!(
        "{} {} target={target} scope={} direction={} shape={shape} at={}",
        effect.kind(),
        effect.typed_value().unwrap(),
        name_of(&fault.scope),
        name_of(&fault.direction),
        Millis(fault.at_ms),
    );
    text.extend(fault.for_ms.map(|for_ms| format!(" for={}", Millis(for_ms))));
    if let Effect::Delay { jitter_us, distribution, .. } = effect {
        text += &format!(" jitter={} distribution={}", us_as_typed(*jitter_us), distribution.as_str());
    }
    text
}

/// Words that are close to valid ones.
const WORDS: &str = "( ((value|target|at|for|jitter|scope|peer|shape|mechanism|follow-leader)=)?\
    ((ramp:|pulse:)?(-?[0-9]{1,3}(\\.5|e99|e-9)?(ms|s|h|%|mbit)?[,/]?){1,2}|leader|all|true|auto|\\PC{0,3})){0,3}";

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(41), failure_persistence: None, cases: 500, ..Default::default() })]

    #[test]
    fn faults_survive_formatting(fault in packet_fault()) {
        prop_assert_eq!(parse(&format_fault(&fault)), Ok(fault));
    }

    #[test]
    fn any_words_are_refused_or_give_the_named_kind(kind in select(FaultKind::value_variants()), words in WORDS) {
        if let Ok(fault) = parse(&format!("{}{words}", name_of(&kind))) {
            prop_assert_eq!(fault.effect.kind(), name_of(&kind));
        }
    }
}
