//! Finds what an unknown option, value, column or argument was probably meant to be.

/// Words of other tools, and what replaces them here. The first replacement that exists in the context is suggested.
const SYNONYMS: &[(&str, &[&str])] = &[
    ("c clients parallel parallelism threads vus workers", &["--concurrency"]),
    ("conns", &["--connections"]),
    ("r qps rps tps", &["--rate", "ops_per_s", "throughput"]),
    ("d length runtime seconds time", &["--duration"]),
    ("n count ops requests total", &["--operations"]),
    ("timeout", &["--deadline"]),
    ("members replicas size", &["--nodes"]),
    ("member node on victim", &["--target", "member", "member_name"]),
    ("begin from injectat since start", &["--at", "--from"]),
    ("end to until", &["--to", "--for"]),
    ("iterations repetitions runs trials", &["--repeat"]),
    ("valsize", &["--value-size"]),
    ("delay lag latency slow", &["--fault delay --value 20ms", "delay"]),
    ("drop loss packetloss", &["--fault loss --value 5%", "loss"]),
    ("crash", &["kill"]),
    ("freeze hang stop", &["pause", "down"]),
    ("disk io", &["fsync"]),
    ("bandwidth", &["rate"]),
    ("duration latency latencyms responsetime", &["response_due_ms", "response_ms", "p99"]),
    ("latency percentiles", &["--percentiles", "--wide"]),
    ("median", &["p50"]),
    ("average avg", &["mean"]),
    ("errors failures", &["error_rate"]),
    ("result status success", &["outcome"]),
    ("op operation type", &["--kind", "kind"]),
    ("read", &["get"]),
    ("set write", &["put"]),
    ("filter glob label labels match name run", &["--pattern", "pattern"]),
    ("group groupby", &["--by", "by"]),
    ("latest", &["--sweep latest"]),
    ("file o out output save", &["--output", "--dir"]),
    ("directory folder input outputdir path results", &["--dir", "path"]),
    ("format", &["--json"]),
    ("png", &["--output FILE.png"]),
    ("pdf", &["--output FILE.pdf"]),
    ("scatter", &["requests"]),
    ("describe percentiles stats", &["summary"]),
    ("chart graph", &["plot"]),
    ("diff", &["compare"]),
    ("events export operations requests sql", &["query"]),
    ("benchmark", &["bench"]),
    ("savefig", &["save"]),
    ("attack record", &["run"]),
    ("load read", &["open"]),
    ("start", &["up"]),
];

/// Returns the replacement of another tool's word, or else the only known name that `word` misspells or abbreviates.
pub fn suggest<'a>(word: &str, known: &[&'a str]) -> Option<&'a str> {
    find_synonym(word, known).or_else(|| find_spelling(word, known))
}

pub(crate) fn find_synonym(word: &str, known: &[&str]) -> Option<&'static str> {
    let word = normalize(word);
    let entries = SYNONYMS.iter().filter(|(words, _)| words.split(' ').any(|other| other == word));
    let mut replacements = entries.flat_map(|(_, replacements)| replacements.iter().copied());
    replacements.find(|replacement| replacement.split(' ').next().is_some_and(|name| known.contains(&name)))
}

pub(crate) fn find_spelling<'a>(word: &str, known: &[&'a str]) -> Option<&'a str> {
    let word = normalize(word);
    let mut candidates =
        Vec::from_iter(known.iter().filter_map(|name| Some((count_typos(&word, &normalize(name))?, *name))));
    candidates.sort_unstable();
    candidates.dedup();
    match candidates[..] {
        [(best, _), (second, _), ..] if best == second && best > 0 => None,
        _ => candidates.first().map(|(_, name)| *name),
    }
}

/// Returns `None` if `word` is too different to be a slip. An abbreviation counts as two typos.
fn count_typos(word: &str, name: &str) -> Option<usize> {
    let allowed = match word.len().max(name.len()) {
        ..4 => 0,
        6.. if word.get(..3) == name.get(..3) => 2,
        4..8 => 1,
        _ => 2,
    };
    let typos = (word.len().abs_diff(name.len()) <= allowed).then(|| strsim::osa_distance(word, name));
    typos.filter(|typos| *typos <= allowed).or((word.len() >= 3 && name.starts_with(word)).then_some(2))
}

fn normalize(word: &str) -> String {
    word.to_lowercase().replace(['-', '_'], "")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn suggests_synonyms_and_spellings_but_no_lookalikes() {
        let known = ["--client-at", "--concurrency", "--connections", "--ready", "--warm-up", "rate", "label"];
        for (word, expected) in [
            ("--clients", Some("--concurrency")),
            ("--concurency", Some("--concurrency")),
            ("--WARM_UP", Some("--warm-up")),
            ("--conc", Some("--concurrency")),
            ("--con", None),
            ("--delay", None),
            ("latency", None),
            ("", None),
        ] {
            assert_eq!(suggest(word, &known), expected, "{word}");
        }
        assert_eq!(suggest("latency", &["rate", "delay"]), Some("delay"));
        assert_eq!(suggest("latency", &["label", "response_ms"]), Some("response_ms"));
    }
}
