//! Prints the table of detection.

use analyze_measure::per_run::detection::{DetectionRow, NOT_LOW, NOT_SEEN};

use crate::layout::{Importance, MISSING, TextTable, or_missing};

/// Returns the printed table.
pub fn table(detection: &[DetectionRow]) -> TextTable {
    let words = |text: Option<&str>| text.map_or(MISSING.to_owned(), |text| text.replace('_', " "));
    let seconds = |s: Option<f64>| s.map_or(MISSING.to_owned(), |s| format!("{s:.3}"));
    let asked = |row: &DetectionRow| {
        let parts: Vec<&str> =
            [&row.client_kind, &row.client_member].into_iter().flatten().map(String::as_str).collect();
        words(Some(parts.join(" ").as_str()).filter(|text| !text.is_empty()))
    };
    let recovered = |row: &DetectionRow| match (row.recovered_s, row.recovered_lower_bound_s) {
        (None, Some(bound)) => format!("> {bound:.3}"),
        (None, None) if row.recovered_why == Some(NOT_LOW) => "no lasting drop".to_owned(),
        (s, _) => seconds(s),
    };
    let mut text = TextTable::for_rows(detection)
        .text("run", |row| row.run.clone())
        .text("fault", |row| or_missing(row.factors.fault.as_deref()))
        .right("after, s", |row| seconds(row.client_breach_s))
        .under("clients affected")
        .text("requests", asked)
        .under("clients affected")
        .right("after, s", |row| seconds(row.sign_s))
        .under("member noticed")
        .text("sign", |row| words(row.sign))
        .under("member noticed")
        .text("member", |row| or_missing(row.sign_member.as_deref()))
        .under("member noticed")
        .right("after, s", |row| seconds(row.election_s))
        .under("election")
        .text("won by", |row| or_missing(row.winner.election_winner.as_deref().or(row.new_leader.as_deref())))
        .under("election")
        .right("back after, s", recovered)
        .under("throughput")
        .table()
        .with_importance(Importance::Low, &["fault", "requests", "won by"]);
    text.legend("after: seconds since the fault was injected; clients affected: most requests to a member were slow");
    text.legend("member noticed = first symptom in its log or metrics; > means not recovered when the run ended");
    let breach_reasons: Vec<&str> = detection.iter().filter_map(|row| row.client_why).collect();
    let recovery_reasons: Vec<&str> = detection.iter().filter_map(|row| row.recovered_why).collect();
    for (what, mut reasons) in
        [("no value for \"clients affected\"", breach_reasons), ("no recovery time", recovery_reasons)]
    {
        // The table already shows two of the reasons.
        reasons.retain(|reason| *reason != NOT_LOW && *reason != NOT_SEEN);
        reasons.sort_unstable();
        reasons.dedup();
        if !reasons.is_empty() {
            text.note(&format!("{what}: {}", reasons.join("; ")));
        }
    }
    let without = detection.iter().filter(|row| !row.signs_from.is_some_and(|from| from.starts_with("logs"))).count();
    if without > 0 {
        let runs = terminal_text::counted(without, "run");
        text.note(&format!(
            "members' logs were not recorded in {runs}, so any symptoms come from metrics and may be one scrape late"
        ));
    }
    if detection.iter().any(|row| row.factors.fault.is_none()) {
        text.note("anything detected in a run without a fault is a false alarm");
    }
    text
}
