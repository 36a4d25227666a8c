//! Decides what an older recording's fault was, and when. Options count first, then the log's column of phases, then
//! `metadata.txt`, then the name. Each statement that is overruled or unusable gets a note.

use std::fmt::Display;

use run_folder::spec::Target;

use super::Options;
use super::fault_names::Fault;
use super::logs::in_seconds;
use super::operations::{LoggedPhase, Request};
use super::run_name::RunName;
use super::texts::Pairs;

const NS_PER_S: i64 = 1_000_000_000;
/// Concurrent clients notice a new phase at slightly different times.
pub(super) const PHASE_OVERLAP_NS: i64 = 500_000_000;
const COUNTING_HINT: &str =
    "--inject-at counts seconds from the log's first request, or from 0 if its clock begins within a minute of that";

/// The extent of a run.
pub(super) struct RunSpan {
    /// Time 0 on the log's clock.
    pub(super) zero_ns: i64,
    /// The time of its first request after time 0, if the log's clock began earlier; else 0.
    pub(super) lead_ns: i64,
    /// After time 0.
    pub(super) end_ns: i64,
    /// False if the times of its requests are made up.
    pub(super) is_timed: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum FaultEnd {
    /// After the fault's start.
    AfterNs(i64),
    /// After time 0.
    AtNs(i64),
    WithRun,
}

/// The requested fault, as far as it is known. Times count from time 0.
#[derive(Debug)]
pub(super) struct ImportedFault {
    pub(super) fault: Fault,
    pub(super) target: Option<Target>,
    pub(super) start_ns: Option<i64>,
    pub(super) end_ns: Option<i64>,
    /// Whether it was meant to last as long as the run.
    pub(super) ends_with_run: bool,
}

impl ImportedFault {
    /// Counts its times from the end of the warm-up, or else from the first request.
    pub(super) fn skip(self, skipped_ns: i64) -> Result<Self, String> {
        if skipped_ns > 0 && self.end_ns.is_some_and(|end_ns| end_ns <= skipped_ns) {
            let first = Moment(skipped_ns);
            return Err(format!(
                "the fault ends before the first request that counts ({first})\nhint: {COUNTING_HINT}"
            ));
        }
        let [start_ns, end_ns] = [self.start_ns, self.end_ns].map(|time| time.map(|ns| (ns - skipped_ns).max(0)));
        Ok(Self { start_ns, end_ns, ..self })
    }
}

/// What one origin says about the fault.
#[derive(Debug, Default)]
struct Statement {
    origin: &'static str,
    fault: Option<Fault>,
    target: Option<Target>,
    start_ns: Option<i64>,
    end: Option<FaultEnd>,
}

pub(super) fn decide(
    options: &Options,
    requests: &[Request],
    metadata: &Pairs,
    name: &str,
    span: &RunSpan,
    notes: &mut Vec<String>,
) -> Result<ImportedFault, String> {
    let phases = Statement::from_phases(requests, span, notes)?;
    let metadata = Statement::from_metadata(metadata, span, notes);
    let stated = options.fault.or(metadata.fault);
    if options.fault.is_none() && stated == Some(Fault::Unknown) {
        notes.push(
            "metadata.txt: the fault is not a plain delay, loss or fsync with a unit; name it with --fault".to_owned(),
        );
    }
    let name = RunName::parse(name);
    // Only what is certain exempts a run from the options, and a guess from a name's words is not.
    let is_uniform = if name.is_exact {
        stated.or(name.fault) == Some(Fault::None) || name.is_full
    } else {
        stated == Some(Fault::None)
    };
    let name = Statement::from_name(name, stated.is_some(), notes);
    let is_baseline = stated.or(name.fault) == Some(Fault::None);
    if options.fault == Some(Fault::None) && (options.has_window() || options.target.is_some()) {
        return Err("--fault none contradicts --inject-at, --inject-for and --target\n\
                    hint: omit them for a baseline, or name the fault"
            .to_owned());
    }
    let is_batch = options.is_batch;
    let options = Statement::from_options(options, is_uniform, span, notes)?;
    let mut statements = [options, phases, metadata, name];
    if is_baseline {
        // A start implies a fault, except in metadata.txt, where scripts write one for their baselines too.
        for statement in statements[..2].iter_mut().filter(|statement| statement.start_ns.is_some()) {
            statement.fault.get_or_insert(Fault::Unknown);
        }
    }
    let fault = combine(&statements, span, notes)?;
    if !is_batch && statements[0].end.is_some() && fault.start_ns.is_none() {
        return Err(
            "--inject-for needs the fault's start, which the files do not give\nhint: set --inject-at too".to_owned()
        );
    }
    Ok(fault)
}

/// Combines statements that are in the order of precedence, the options first.
fn combine(statements: &[Statement], span: &RunSpan, notes: &mut Vec<String>) -> Result<ImportedFault, String> {
    let options = &statements[0];
    let fault = choose("the fault", statements, |statement| statement.fault, Fault::eq, notes).unwrap_or_else(|| {
        notes.push("the fault is unknown; name it with --fault, or use `--fault none` for a baseline".to_owned());
        Fault::Unknown
    });
    let target = choose("the target", statements, |statement| statement.target.clone(), may_be_same_target, notes);
    if options.target.is_some() && !matches!(fault, Fault::Known(_)) {
        notes.push(format!("ignored --target, because the fault is {fault}"));
    }
    let mut result = ImportedFault { fault, target, start_ns: None, end_ns: None, ends_with_run: false };
    if fault == Fault::None {
        let timed = statements.iter().filter(|statement| statement.start_ns.is_some() || statement.end.is_some());
        notes.extend(timed.map(|statement| {
            format!("ignored the fault's time in {}, because the run is a baseline", statement.origin)
        }));
        return Ok(result);
    }

    let start =
        choose("the fault's start", statements, |statement| statement.start_ns.map(Moment), Moment::is_near, notes);
    let Some(Moment(start_ns)) = start else {
        let ignored = if options.end.is_some() { "--inject-for is ignored and " } else { "" };
        notes.push(format!("the fault's start is unknown, so {ignored}the run has no phases; set it with --inject-at"));
        return Ok(result);
    };
    result.start_ns = Some(start_ns);

    let end =
        choose("the fault's end", statements, |statement| statement.end_time(start_ns, span), Moment::is_near, notes);
    let Some(Moment(end_ns)) = end.or(options.start_ns.and(Some(Moment(span.end_ns)))) else {
        notes.push("the fault's end is unknown, so the run has no phases; set it with --inject-for".to_owned());
        return Ok(result);
    };
    if end_ns < start_ns {
        return Err("--inject-at is after the fault in the column of phases\nhint: set --inject-for too".to_owned());
    }
    if end_ns - start_ns <= NS_PER_S {
        notes.push(
            "the fault lasts at most 1 s, and its edges are only known to 0.5 s, so `during` may be empty".to_owned(),
        );
    }
    result.end_ns = Some(end_ns);
    result.ends_with_run =
        statements.iter().find_map(|statement| statement.end).is_none_or(|end| end == FaultEnd::WithRun);
    Ok(result)
}

/// Returns the first value that is stated, and reports the later ones that disagree.
fn choose<T: Display>(
    subject: &str,
    statements: &[Statement],
    value: impl Fn(&Statement) -> Option<T>,
    agree: impl Fn(&T, &T) -> bool,
    notes: &mut Vec<String>,
) -> Option<T> {
    let mut values = statements.iter().filter_map(|statement| Some((statement.origin, value(statement)?)));
    let (origin, chosen) = values.next()?;
    for (other_origin, other) in values.filter(|(_, other)| !agree(&chosen, other)) {
        notes.push(format!(
            "{subject} is {chosen} according to {origin}, but {other} according to {other_origin}; using the first"
        ));
    }
    Some(chosen)
}

/// A named member may have had any role.
fn may_be_same_target(one: &Target, other: &Target) -> bool {
    one == other || matches!(one, Target::Member(_)) != matches!(other, Target::Member(_))
}

/// Nanoseconds after time 0.
pub(super) struct Moment(pub(super) i64);

impl Moment {
    fn is_near(&self, other: &Self) -> bool {
        (self.0 - other.0).abs() <= NS_PER_S
    }
}

impl Display for Moment {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{:.1} s", in_seconds(self.0))
    }
}

impl Statement {
    fn end_time(&self, start_ns: i64, span: &RunSpan) -> Option<Moment> {
        Some(Moment(match self.end? {
            FaultEnd::AfterNs(length_ns) => start_ns.saturating_add(length_ns),
            FaultEnd::AtNs(end_ns) => end_ns,
            FaultEnd::WithRun => span.end_ns,
        }))
    }

    /// A run `is_uniform` if it is a baseline or a `_full` run. A window for a whole study is not meant for those.
    fn from_options(
        options: &Options,
        is_uniform: bool,
        span: &RunSpan,
        notes: &mut Vec<String>,
    ) -> Result<Self, String> {
        let statement =
            Self { origin: "the options", fault: options.fault, target: options.target.clone(), ..Self::default() };
        let is_partial =
            options.start_ns.is_some_and(|ns| ns > 0) || options.end.is_some_and(|end| end != FaultEnd::WithRun);
        let obstacle = if options.has_window() && options.is_batch && is_uniform {
            "this is a baseline or a `_full` run; import it alone to apply them"
        } else if is_partial && !span.is_timed && options.is_batch {
            "the log has no timestamps"
        } else if is_partial && !span.is_timed {
            return Err("--inject-at and --inject-for need a log with timestamps\n\
                        hint: omit them, or name the column of times with --column"
                .to_owned());
        } else if is_partial && options.start_ns.is_some_and(|start_ns| start_ns + PHASE_OVERLAP_NS < span.lead_ns) {
            let first = Moment(span.lead_ns);
            return Err(format!(
                "--inject-at is before the log's first request, which is at {first} on its clock\n\
                 hint: in this log, --inject-at counts from 0 on that clock; add {first} to a time that counts from the \
                 first request"
            ));
        } else if options.start_ns.is_some_and(|start_ns| start_ns >= span.end_ns) {
            let end = Moment(span.end_ns);
            return Err(format!("--inject-at is after the end of the log ({end})\nhint: {COUNTING_HINT}"));
        } else {
            return Ok(Self { start_ns: options.start_ns, end: options.end, ..statement });
        };
        notes.push(format!("ignored --inject-at and --inject-for, because {obstacle}"));
        Ok(statement)
    }

    fn from_phases(requests: &[Request], span: &RunSpan, notes: &mut Vec<String>) -> Result<Self, String> {
        let mut statement = Self { origin: "the column of phases", ..Self::default() };
        let during = requests.iter().filter(|request| request.phase == Some(LoggedPhase::Fault));
        let mut others =
            requests.iter().filter(|request| request.phase.is_some_and(|phase| phase != LoggedPhase::Fault));
        let starts_ns = during.map(|request| request.start_ns);
        let Some((first_ns, last_ns)) = starts_ns.clone().min().zip(starts_ns.max()) else {
            if others.next().is_some() {
                notes.push("the column of phases marks no fault, because no row has `during` or `fault`".to_owned());
            }
            return Ok(statement);
        };
        if others
            .clone()
            .any(|other| other.start_ns - first_ns > PHASE_OVERLAP_NS && last_ns - other.end_ns > PHASE_OVERLAP_NS)
        {
            return Err("the column of phases marks several faults\n\
                        hint: split the file so that each part has one, or use --column phase=unused"
                .to_owned());
        }
        let next_ns = others.map(|other| other.start_ns).filter(|start_ns| *start_ns > last_ns).min();
        statement.start_ns = Some((first_ns - span.zero_ns).max(0));
        statement.end = Some(next_ns.map_or(FaultEnd::WithRun, |ns| FaultEnd::AtNs((ns - span.zero_ns).max(0))));
        Ok(statement)
    }

    fn from_metadata(metadata: &Pairs, span: &RunSpan, notes: &mut Vec<String>) -> Self {
        let mut statement =
            Self { origin: "metadata.txt", fault: metadata.fault(), target: metadata.target(), ..Self::default() };
        if statement.fault == Some(Fault::None) {
            return statement;
        }
        if let Some(seconds) = metadata.seconds("inject_for") {
            statement.end = Some(FaultEnd::AfterNs((seconds * 1e9).round() as i64));
        } else if let Some(text) = metadata.get("inject_for").filter(|text| *text != "end") {
            notes.push(format!("metadata.txt: ignored inject_for={text}, which is not a number of seconds"));
        } else if metadata.is_none("inject_for") || metadata.get("inject_for").is_some() || metadata.is_of_script() {
            statement.end = Some(FaultEnd::WithRun);
        }
        let Some(text) = metadata.get("inject_at") else { return statement };
        match start_in_metadata(metadata, span, notes) {
            None => notes.push(format!("metadata.txt: ignored inject_at={text}, which is not a number of seconds")),
            Some(_) if !span.is_timed => {
                notes.push("metadata.txt: ignored inject_at, because the log has no timestamps".to_owned())
            }
            Some(start_ns) if (0..span.end_ns).contains(&start_ns) => {
                statement.start_ns = Some(start_ns);
                if metadata.is_of_script() && statement.end_time(start_ns, span).is_some_and(|end| end.0 > span.end_ns)
                {
                    statement.end = Some(FaultEnd::WithRun);
                }
            }
            // The scripts stop after their last put.
            Some(_) if metadata.is_of_script() => {
                notes
                    .push(format!("metadata.txt: inject_at={text} is outside the run; assuming no fault was injected"));
                statement.fault = Some(Fault::None);
                statement.end = None;
            }
            Some(_) => notes.push(format!("metadata.txt: ignored inject_at={text}, which is outside the run")),
        }
        statement
    }

    fn from_name(name: RunName, is_overruled: bool, notes: &mut Vec<String>) -> Self {
        let RunName { fault, target, is_full, is_exact } = name;
        let fault = fault.filter(|fault| *fault != Fault::Unknown);
        if !is_exact && !is_overruled && (fault.is_some() || is_full) {
            let extent = if is_full { " for the whole run" } else { "" };
            let meaning = match fault {
                Some(Fault::None) => "a baseline".to_owned(),
                Some(fault) => fault.to_string(),
                None => "a fault".to_owned(),
            };
            notes.push(format!("assuming that the name means {meaning}{extent}; --fault and --inject-at overrule it"));
        }
        Self {
            origin: "the name",
            fault,
            target,
            start_ns: is_full.then_some(0),
            end: is_full.then_some(FaultEnd::WithRun),
        }
    }
}

fn start_in_metadata(metadata: &Pairs, span: &RunSpan, notes: &mut Vec<String>) -> Option<i64> {
    // Some scripts wrote the time since the epoch.
    let mut start_ns = match metadata.seconds("inject_at")? {
        ms if ms >= 1e11 => (ms * 1e6) as i64 - span.zero_ns,
        seconds if seconds >= 1e8 => (seconds * 1e9) as i64 - span.zero_ns,
        seconds => (seconds * 1e9).round() as i64,
    };
    if metadata.is_of_script() && metadata.get("follower").is_some() {
        start_ns = start_ns.saturating_add(NS_PER_S);
        notes.push(format!(
            "metadata.txt: assuming the fault started at {}, because the slow-follower script waits one second longer \
             than inject_at_s; container startup may have delayed the fault slightly more",
            Moment(start_ns)
        ));
    }
    Some(start_ns)
}
