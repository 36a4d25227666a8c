use rand::SeedableRng;
use rand_xoshiro::Xoshiro256PlusPlus;
use run_folder::spec::{Distribution, FaultKind, SeverityScale};
use strum::VariantArray;

use super::*;

fn random() -> Xoshiro256PlusPlus {
    Xoshiro256PlusPlus::seed_from_u64(3)
}

/// An effect of each kind.
fn all() -> Vec<(FaultKind, Effect)> {
    let named = |kind: &FaultKind| {
        // The values of tasks are not drawn.
        let value = match kind {
            FaultKind::Upgrade => Some("3.7.4".into()),
            FaultKind::WriteBurst | FaultKind::ReadBurst => Some("4".into()),
            _ => None,
        };
        let without_value = || parse(*kind, "--value", value.as_ref(), 0, Distribution::Uniform).ok().flatten();
        Some((*kind, random_effect(*kind, &mut random()).or_else(without_value)?))
    };
    let all: Vec<_> = FaultKind::VARIANTS.iter().filter_map(named).collect();
    assert_eq!(all.len(), FaultKind::VARIANTS.len() - 1, "all but `none`");
    all
}

#[test]
fn each_kind_is_parsed_described_and_documented() {
    let documentation =
        concat!(include_str!("../../../../../docs/faults.md"), include_str!("../../../../../docs/maintenance.md"));
    for (kind, effect) in all() {
        let name = effect.kind();
        let (jitter_us, distribution) = match effect {
            Effect::Delay { jitter_us, distribution, .. } | Effect::Fsync { jitter_us, distribution, .. } => {
                (jitter_us, distribution)
            }
            _ => (0, Distribution::Uniform),
        };

        let value = effect.typed_value().map(|value| value.as_str().into());
        let parsed = parse(kind, "--value", value.as_ref(), jitter_us, distribution).unwrap();
        assert_eq!(parsed, Some(effect));
        assert_eq!(SeverityScale::of_kind(name).is_some(), effect.severity().is_some(), "{name}");
        let of_packets = |mechanism: &Mechanism| matches!(mechanism, Mechanism::Netem | Mechanism::Queue);
        assert_eq!(effect.is_on_packets(), mechanisms(effect).iter().any(of_packets), "{name}");
        assert!(documentation.contains(&format!("\n| `{name}` | ")), "the tables of faults and tasks lack {name}");
    }
}

#[test]
fn what_a_mechanism_cannot_do_is_refused_by_name() {
    let duplicate = Effect::Duplicate { duplicate_percent: 5.0 };
    let refused = check_supported(duplicate, Mechanism::Queue).unwrap_err().to_string();
    insta::assert_snapshot!(refused, @"
    --mechanism queue does not support duplicate faults
    hint: use a mechanism that does: netem
    ");
    assert!(check_supported(Effect::Pause, Mechanism::Netem).is_err());
    assert!(check_supported(Effect::Pause, Mechanism::Signals).is_ok());
}
