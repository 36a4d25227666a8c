//! Resolves the command line of `recorder sweep`, its plan and the sweep that it resumes into one definition.

use std::num::NonZero;
use std::path::Path;

use clap::ValueEnum;
use itertools::Itertools;
use recorder_cluster::hosts;
use recorder_system::error::{Error, OptionError, Result};
use run_folder::shell::{dir_option, quoted};
use run_folder::sweep::{Definition, Options, PlanOrigin};
use run_folder::{Label, SweepManifest};

use super::{default_plan, earlier, parts};
use crate::cli::{CredentialOptions, Places, Preset, RunOptions, SweepCommand, name_of};
use crate::plan::changes::{Changes, UnclearChange, is_change};
use crate::plan::conditions;
use crate::plan::file::{CLIENT_AT, PlanFile};
use crate::plan::sweep::{SweepPlan, shortened};
use crate::ui::terminal;

/// How a plan's copy in the manifest marks a password that was removed.
const HIDDEN_SECRET: &str = "{secret.";

/// All that defines a sweep.
pub(crate) struct PlanSource {
    pub(crate) name: Label,
    /// The plan as it was written.
    pub(crate) text: String,
    pub(crate) definition: Definition,
    /// The resolved plan.
    pub(crate) file: PlanFile,
    /// The sweep that is resumed, or whose other parts have begun.
    pub(super) begun: Option<SweepManifest>,
}

impl PlanSource {
    /// Whether the plan comes with the recorder, which may then adapt it to the machine.
    pub(super) fn is_preset(&self) -> bool {
        !matches!(self.definition.origin, PlanOrigin::File(_))
            || self.begun.as_ref().is_some_and(|sweep| sweep.left_out.is_some())
    }

    /// Returns the resolved plan as TOML, with its comments if no option has changed it.
    pub(super) fn to_toml(&self) -> String {
        let Definition { changes, options, .. } = &self.definition;
        if changes.0.is_empty() && !options.contains("repeat") && !options.contains("seed") {
            return self.text.trim_end().to_owned();
        }
        self.file.to_toml()
    }
}

/// Returns the definition, and the arguments with the options that it has added.
pub(super) fn read(args: &SweepCommand) -> Result<(PlanSource, SweepCommand)> {
    let mut options = match &args.earlier {
        // The clients' host has got all options, and some of the stored ones are about another machine.
        Some(sweep) if !hosts::is_client_host() => {
            earlier::merge_options(earlier::definition(sweep), &args.typed.options)
        }
        _ => args.typed.options.clone(),
    };
    options.remove(&CredentialOptions::STORED);
    CredentialOptions::store(&args.places.credentials, &mut options);
    let mut args = with_options(args, &options)?;
    let (origin, text) = read_text(&args)?;
    let written = parse(&origin, &text, &args.places)?;
    let (changes, options) = options.0.into_iter().partition(|(name, texts)| is_change(name, texts, &written));
    let definition = Definition { origin, changes: Options(changes), options: Options(options), resolved_plan: None };
    if definition.changes.contains("etcd") {
        args.places.etcd.program = None;
    }

    let begun = match args.part {
        Some(part) => parts::find_begun(&args.places.dir, &definition, &text, part)?,
        None => args.earlier.clone(),
    };
    if let Some(sweep) = begun.as_ref().filter(|sweep| sweep.is_too_old_to_resume()) {
        return Err(Error::usage(earlier::too_old_error(sweep, "use another --dir to start a new sweep")));
    }
    // Unless the command changes a sweep, it continues as it was resolved, whatever the options mean in this version.
    let unchanged = begun.as_ref().filter(|sweep| sweep.plan == text || args.part.is_some()).map(earlier::definition);
    let unchanged = unchanged.filter(|stored| stored.changes == definition.changes);
    let changes = Changes::parse(&definition.changes).map_err(|unclear| explain(unclear, &definition, &args))?;
    let mut file = match unchanged.and_then(|stored| stored.resolved_plan.as_ref()) {
        Some(resolved) => parse(&definition.origin, resolved, &args.places)?,
        None => resolve(written, &changes, &definition).map_err(|unclear| explain(unclear, &definition, &args))?,
    };
    file.repeat = args.repeat.or(file.repeat);
    file.seed = args.seed.or(file.seed);

    let name = match (&begun, &definition.origin) {
        (Some(sweep), _) => sweep.name.clone(),
        (None, PlanOrigin::Default) => shortened(changes.describe(&name_of(&default_plan::PRESET)).join("_"))?,
        (None, PlanOrigin::Preset(name)) => Label::new(name)?,
        (None, PlanOrigin::File(path)) => name_from_path(path)?,
    };
    args.places = file.places(&args.places);
    let mut source = PlanSource { name, text, definition, file, begun };
    source.definition.resolved_plan = Some(source.to_toml());
    Ok((source, args))
}

/// Parses the options that are not keys of the plan.
fn with_options(args: &SweepCommand, options: &Options) -> Result<SweepCommand> {
    let mut pairs: Vec<_> = options.pairs().into_iter().map(|(name, value)| (name, value.unwrap_or("true"))).collect();
    pairs.retain(|(name, _)| *name == "etcd" || !RunOptions::is_key(name));
    let parsed = RunOptions::from_keys(&pairs)?;
    if parsed.repeat == Some(0) {
        return Err(OptionError::new("--repeat", "is 0").hint("use 1 or more").into());
    }
    Ok(SweepCommand {
        repeat: parsed.repeat,
        seed: parsed.shared.seed,
        until: options.get("until").last().cloned(),
        jobs: options.get("jobs").last().and_then(|text| text.parse().ok()).map_or(1, NonZero::get),
        reuse_cluster: options.contains("reuse-cluster"),
        keep_disturbed: options.contains("keep-disturbed"),
        places: Places {
            dir: args.typed.dir.clone(),
            credentials: args.places.credentials.clone(),
            ..parsed.shared.places
        },
        ..args.clone()
    })
}

/// Returns the plan as it was written: a file, the copy of the sweep that is resumed, or a preset.
fn read_text(args: &SweepCommand) -> Result<(PlanOrigin, String)> {
    if let Some(path) = args.plan.as_ref().filter(|path| earlier::is_file(path)) {
        return Ok((PlanOrigin::File(path.clone()), PlanFile::read_text(path)?));
    }
    if let Some(sweep) = &args.earlier {
        return Ok((earlier::definition(sweep).origin.clone(), read_copy(sweep, &args.places.dir)?));
    }
    let preset = args.plan.as_deref().map(parse_preset).transpose()?.or(args.preset);
    let origin = preset.map_or(PlanOrigin::Default, |preset| PlanOrigin::Preset(name_of(&preset)));
    Ok((origin, fit_preset(preset.unwrap_or(default_plan::PRESET), &args.places)))
}

fn parse_preset(word: &Path) -> Result<Preset> {
    Preset::from_str(&word.to_string_lossy(), false).map_err(|_| {
        Error::usage(format!("cannot read the plan {}: no such file or preset", word.display()))
            .hint(format!("pass a TOML file, or one of {}", Preset::value_variants().iter().map(name_of).join(", ")))
    })
}

/// Returns a sweep's copy of its plan, or its file if only that has the passwords.
fn read_copy(sweep: &SweepManifest, results: &Path) -> Result<String> {
    if let PlanOrigin::File(path) = &earlier::definition(sweep).origin
        && path.is_file()
    {
        let text = PlanFile::read_text(path)?;
        if sweep.plan.contains(HIDDEN_SECRET) || text == sweep.plan {
            return Ok(text);
        }
        terminal::line(format_args!(
            "note: {0} has changed, and the sweep continues with its own copy; to apply the changes, use `recorder sweep \
             {0} {1} --resume{2}`",
            quoted(&path.to_string_lossy()),
            quoted(&sweep.id),
            dir_option(results)
        ));
    }
    Ok(sweep.plan.clone())
}

/// Leaves a preset's standing round trip out where the cluster cannot have it. A plan file that has one is refused instead.
fn fit_preset(preset: Preset, places: &Places) -> String {
    let Some((plain_plan, option)) = preset.without_round_trip().zip(conditions::other_cluster(places)) else {
        return preset.text().to_owned();
    };
    terminal::line(format_args!(
        "warning: the preset's round trip between members is left out, because it does not work with {option}; if the \
         members share CPUs, small effects may come from the machine\nhint: for results that depend less on the CPUs, \
         use --cluster sandbox instead"
    ));
    plain_plan
}

fn parse(origin: &PlanOrigin, text: &str, places: &Places) -> Result<PlanFile> {
    let name = match origin {
        PlanOrigin::Default => "the default sweep".to_owned(),
        PlanOrigin::Preset(name) => format!("preset {name}"),
        PlanOrigin::File(path) => path.display().to_string(),
    };
    Ok(PlanFile {
        is_default: *origin == PlanOrigin::Default,
        cluster: places.cluster.clone(),
        endpoints: places.endpoints.clone(),
        ..PlanFile::parse(&name, text)?
    })
}

pub(super) fn name_from_path(path: &Path) -> Result<Label> {
    let stem = path.file_stem().and_then(|stem| stem.to_str()).unwrap_or_default();
    let name: String = stem.chars().map(|c| if Label::may_hold(c) { c } else { '-' }).collect();
    Label::new(name).map_err(|_| {
        Error::usage(format!("cannot derive a sweep name from the file name {}", path.display()))
            .hint("rename the file, for example to plan.toml")
    })
}

/// Applies the changes, and plans the result once, so that an error without a next step gets one.
fn resolve(written: PlanFile, changes: &Changes<'_>, definition: &Definition) -> Result<PlanFile, UnclearChange> {
    if definition.changes.0.is_empty() {
        return Ok(written);
    }
    let file = changes.apply(written)?;
    match SweepPlan::new(&PlanFile { repeat: Some(1), ..file.clone() }) {
        Err(error) if !error.has_hints() => Err(UnclearChange { error, instead: None }),
        _ => Ok(file),
    }
}

/// Adds a next step to the error, if possible a command that works.
fn explain(UnclearChange { error, instead }: UnclearChange, definition: &Definition, args: &SweepCommand) -> Error {
    let hint = match (instead, &definition.origin) {
        (Some(changes), _) => {
            format!("try `{}`", Definition { changes, ..definition.clone() }.command(&args.places.dir))
        }
        (None, _) if error.has_hints() => return Error::usage(error),
        (None, PlanOrigin::File(path)) => format!("correct the option, or edit {} instead", path.display()),
        (None, _) => "correct the option, or omit it, save the plan with --print-plan, and edit that".to_owned(),
    };
    Error::usage(error).hint(hint)
}

/// Refuses what does not work on hosts. The host of the clients is this one, or runs this command.
pub(super) fn fit_to_hosts(source: &mut PlanSource, args: &SweepCommand) -> Result<()> {
    if args.places.hosts.is_empty() {
        return Ok(());
    }
    if args.print.is_some() {
        let cause =
            "cannot split a sweep that uses remote hosts, because all parts would use the same hosts at the same time";
        return Err(OptionError::invalid("--print", cause)
            .hint("remove the hosts from the command line and the plan")
            .into());
    }
    source.file.common.retain(|factor| factor.name != CLIENT_AT);
    Ok(())
}
