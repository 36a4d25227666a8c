//! Says what was read, what was skipped, and what is missing.

use itertools::Itertools;
use telemetry::time::Clock;

use crate::cluster::Cluster;
use crate::input::FileSummary;
use crate::words::counted;

/// Of more skipped files, only the number is given.
const FILES_NAMED_MAX: usize = 5;

pub(crate) fn notes(cluster: &Cluster) -> Vec<String> {
    let used: Vec<_> = cluster.files.iter().filter(|file| file.is_used()).collect();
    let other_lines: u64 = used.iter().map(|file| file.other_lines).sum();
    let log_lines: u64 = used.iter().map(|file| file.log_lines).sum();
    let mut read = format!("Read {}", counted(used.len(), "file"));
    if log_lines + other_lines > 0 {
        read +=
            &format!(": {} of etcd's log, {} ignored", counted(log_lines, "line"), counted(other_lines, "other line"));
    }
    let mut notes = vec![read + "."];
    if cluster.may_have_unnamed_members() {
        notes.push(
            "The cluster may have members that the input does not mention; nothing is known about them.".to_owned(),
        );
    }
    let unidentified = cluster.members.iter().filter(|member| member.id.is_none() && !member.is_mixed());
    let unidentified = cluster.labels(unidentified.map(|member| member.index));
    if !unidentified.is_empty() && cluster.members.iter().any(|member| member.id.is_some() && !member.has_log()) {
        notes.push(format!("The id of {unidentified} is unknown, so a member may be listed twice."));
    }
    notes.extend(used.iter().filter_map(|file| Some(format!("{} {}.", file.path, file.problem.as_ref()?))));
    notes.extend(describe_skipped(cluster).map(|skipped| format!("Skipped: {skipped}.")));
    notes.extend(describe_times(cluster));
    notes
}

/// Lists the files of which nothing was used, those with a problem first.
pub(crate) fn describe_skipped(cluster: &Cluster) -> Option<String> {
    let skipped = cluster.files.iter().filter(|file| !file.is_used()).sorted_by_key(|file| file.problem.is_none());
    let more = skipped.len().saturating_sub(FILES_NAMED_MAX);
    let more = (more > 0).then(|| format!("and {}", counted(more, "more file")));
    Some(skipped.take(FILES_NAMED_MAX).map(describe_file).chain(more).join(", ")).filter(|text| !text.is_empty())
}

fn describe_file(file: &FileSummary) -> String {
    match &file.problem {
        Some(problem) => format!("{} ({problem})", file.path),
        None if file.other_lines == 0 => format!("{} (empty, or has no relevant metrics)", file.path),
        None => format!("{} ({} not recognized as etcd logs or metrics)", file.path, counted(file.other_lines, "line")),
    }
}

fn describe_times(cluster: &Cluster) -> Vec<String> {
    let mut notes = Vec::new();
    if cluster.has_mixed_clocks() {
        let lacking = if cluster.clocks.contains(&Clock::WithoutYear) { "year or time zone" } else { "time zone" };
        notes.push(format!(
            "Some timestamps have no {lacking}, and may not line up with the others, so causes are rated \"possible\" \
             at most. For full timestamps, use `kubectl logs --timestamps` or `journalctl -o short-iso-precise`."
        ));
    }
    if cluster.is_coarse {
        notes.push(
            "The logs have too many warnings to track their exact order, so causes are rated \"possible\" at most. \
             Diagnose a shorter period."
                .to_owned(),
        );
    }
    if cluster.untimed_events > 0 {
        notes.push(format!(
            "Could not place {} on the timeline because timestamps are missing.",
            counted(cluster.untimed_events, "message")
        ));
    }
    notes
}
