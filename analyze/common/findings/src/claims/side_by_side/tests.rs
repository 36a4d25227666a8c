//! Law 19: no difference hides in a total.

use super::*;
use crate::compare::variants::Variant;
use crate::observe::{Observation, Observations, Unit};

const REPEATS: u32 = 3;
const PARTS: [Part; 4] = [
    Part { kind: Kind::Put, is_through_slow_member: false },
    Part { kind: Kind::Put, is_through_slow_member: true },
    Part { kind: Kind::List, is_through_slow_member: false },
    Part { kind: Kind::List, is_through_slow_member: true },
];
const OF_REQUESTS: [Quantity; 3] = [Quantity::MEDIAN, Quantity::P99, Quantity::FAILED];

/// Returns what verdicts judge of each subject, apart from what another row stands for.
fn quantities() -> Vec<Quantity> {
    let subjects = [Subject::Leases, Subject::Lock, Subject::Watches, Subject::Application];
    let own = Quantity::all().filter(|quantity| subjects.contains(&quantity.subject));
    let of_app = OF_REQUESTS.map(|quantity| quantity.with_subject(Subject::Application));
    let of_watches = [Quantity::MEDIAN.with_subject(Subject::Watches)];
    own.chain(OF_REQUESTS).chain(of_app).chain(of_watches).chain([Quantity::STALE_SHARE, Quantity::TRAFFIC]).collect()
}

/// Returns repeats that vary by a few percent, and in which only `planted` is bad.
fn measure(quantities: &[Quantity], planted: Option<Quantity>) -> Measured {
    let runs = (0..REPEATS).map(|repeat| {
        let mut run = Observations::default();
        for &quantity in quantities {
            let is_planted = planted == Some(quantity);
            let value = match quantity.unit() {
                _ if quantity.is_ratio() => [10.0, 200.0][usize::from(is_planted)],
                _ if !is_planted => 0.0,
                Unit::Share => 0.4,
                Unit::Count => 5.0,
                _ => 4000.0,
            };
            let count = if quantity.is_ratio() || quantity.unit() == Unit::Share { 1000 } else { 0 };
            run.set(quantity, Observation { count, ..Observation::new(value * (1.0 + 0.02 * f64::from(repeat))) });
        }
        run
    });
    Measured { variant: Variant { runs: runs.collect(), ..Variant::default() }, ..Measured::default() }
}

fn column(planted: Option<(Topic, Quantity)>) -> Column {
    let planted_in = |is_own: &dyn Fn(Topic) -> bool| planted.filter(|(topic, _)| is_own(*topic)).map(|(_, bad)| bad);
    let parts = PARTS.map(|part| (part, measure(&OF_REQUESTS, planted_in(&|topic| topic == Topic::Part(part)))));
    let total = measure(&quantities(), planted_in(&|topic| matches!(topic, Topic::Subject(_))));
    Column { total, parts: parts.into() }
}

#[test]
fn a_difference_in_any_one_subject_marks_its_row_and_puts_it_first() {
    let of_subjects = quantities().into_iter().map(|quantity| (Topic::Subject(quantity.subject), quantity));
    let of_parts = PARTS.into_iter().flat_map(|part| OF_REQUESTS.map(|quantity| (Topic::Part(part), quantity)));
    for planted in of_subjects.chain(of_parts) {
        for position in 0..3 {
            let mut columns = vec![column(None); 3];
            columns[position] = column(Some(planted));
            let rows = SideBySide::new(&columns, Strictness::for_tables(1)).rows;
            let marked = rows.iter().filter(|row| row.difference > Difference::NotFound);
            let marked: Vec<_> = marked.map(|row| ((row.topic, row.quantity), row.difference)).collect();
            assert_eq!(marked, [(planted, Difference::Established)]);
            assert_eq!(rows[0].topic, planted.0);
        }
    }
}

#[test]
fn equal_variants_have_no_mark_and_no_row_of_a_part() {
    let table = SideBySide::new(&[column(None), column(None)], Strictness::for_tables(1));
    assert_eq!(table.difference(), Difference::NotFound);
    assert!(table.rows.iter().all(|row| matches!(row.topic, Topic::Subject(_)) && ALWAYS.contains(&row.quantity)));
}
