//! Law 3: a quantity has one value in every command. The test walks the catalogue, and finds each quantity in tables,
//! plots' data and gates by its names alone, so it also covers new measures and columns.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use end_to_end::{Workplace, run, workspace};
use findings::{Period, Quantity, Subject, Unit};
use serde_json::Value;

/// Commands with a column for each quantity. They take `--by run`.
const WIDE_TABLES: [&str; 3] = ["delta --wide", "recovery --wide", "app --wide"];
/// Commands with a row for each metric.
const LONG_TABLES: [&str; 2] = ["severity --wide", "plot --kind overview"];

/// What a number describes.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Key {
    /// The name of a run, or the sweep and the label of repeats.
    runs: String,
    quantity: Quantity,
    /// `value`, `reference`, `ratio`, `ratio_low` or `ratio_high`.
    part: &'static str,
}

/// The numbers that commands gave for one recording, in the catalogue's units.
#[derive(Default)]
struct Readings {
    numbers: BTreeMap<Key, Vec<(String, f64)>>,
    /// The sweep and the label of each group of repeats that these identify, by the names of its runs.
    repeats: BTreeMap<String, String>,
}

fn quantities() -> Vec<Quantity> {
    let usual: Vec<_> = Quantity::all().filter(|&quantity| quantity != Quantity::ACHIEVED_RATE).collect();
    let of_requests = [Quantity::FAILED, Quantity::MEDIAN, Quantity::P99];
    let of_app = of_requests.map(|quantity| quantity.with_subject(Subject::Application));
    [usual, of_app.into(), of_requests.map(Quantity::after).into()].concat()
}

fn text<'a>(row: &'a Value, column: &str) -> &'a str {
    row[column].as_str().unwrap_or_default()
}

fn label_key(row: &Value, label_column: &str) -> String {
    format!("{}/{}", text(row, "sweep"), text(row, label_column))
}

impl Readings {
    fn add(&mut self, source: &str, runs: &str, quantity: Quantity, part: &'static str, number: Option<f64>) {
        let key = Key { runs: runs.to_owned(), quantity, part };
        self.numbers.entry(key).or_default().extend(number.map(|number| (source.to_owned(), number)));
    }

    /// Returns whom a row is about; `None` for repeats that share their label with others.
    fn identify(&self, row: &Value, label_column: &str) -> Option<String> {
        if let Some(run) = row["run"].as_str() {
            return Some(run.to_owned());
        }
        if let Some(names) = row["run_names"].as_str() {
            return self.repeats.get(names).cloned();
        }
        self.repeats.values().find(|&known| *known == label_key(row, label_column)).cloned()
    }

    fn add_findings(&mut self, rows: &[Value], is_by_run: bool) {
        for row in rows.iter().filter(|row| row["against"].is_null()) {
            let runs = if is_by_run { Some(text(row, "subject").to_owned()) } else { self.identify(row, "subject") };
            let quantity = quantities().into_iter().find(|quantity| row["quantity"] == quantity.name());
            let Some((runs, quantity)) = runs.zip(quantity) else { continue };
            for part in ["value", "reference", "ratio", "ratio_low", "ratio_high"] {
                self.add("verdict", &runs, quantity, part, row[part].as_f64());
            }
        }
    }

    fn add_wide_row(&mut self, source: &str, row: &Value) {
        let Some(runs) = self.identify(row, "label") else { return };
        for (column, part) in [("kept", "ratio"), ("kept_low", "ratio_low"), ("kept_high", "ratio_high")] {
            self.add(source, &runs, Quantity::THROUGHPUT, part, row[column].as_f64());
        }
        let is_app = source.starts_with("app");
        if is_app && !row["name"].is_null() {
            return;
        }
        for quantity in quantities().into_iter().filter(|quantity| quantity.is_app() == is_app) {
            let phase = match quantity.period {
                Period::During => "during",
                Period::After => "after",
                _ => "",
            };
            if row["phase"].as_str().is_some_and(|own| own != phase) {
                continue;
            }
            let column = quantity.column();
            let unit = quantity.unit().as_str().to_lowercase();
            let mut names = vec![(format!("{phase}_{column}"), 1.0), (format!("{column}_{phase}"), 1.0)];
            // The bare column of a measure of requests has their time during the fault.
            if quantity == Quantity::new(quantity.measure) || row["phase"].is_string() {
                names.extend([(format!("{column}_s"), 1e3), (format!("{column}_{unit}"), 1.0)]);
                // Events in the rows of repeats are totals over whole runs.
                if quantity.subject != Subject::Cluster || quantity.unit() != Unit::Count {
                    names.push((column.clone(), 1.0));
                }
                for part in ["reference", "ratio", "ratio_low", "ratio_high"] {
                    self.add(source, &runs, quantity, part, row[format!("{column}_{part}")].as_f64());
                }
            }
            for (name, factor) in names {
                self.add(source, &runs, quantity, "value", row[name].as_f64().map(|number| number * factor));
            }
        }
    }

    fn add_long_row(&mut self, source: &str, row: &Value) {
        let Some(runs) = self.identify(row, "label") else { return };
        let quantity = Quantity::METRICS.into_iter().find(|quantity| row["metric"] == quantity.column()).unwrap();
        for part in ["value", "reference", "ratio", "ratio_low", "ratio_high"] {
            self.add(source, &runs, quantity, part, row[part].as_f64());
        }
    }

    fn add_gate_row(&mut self, row: &Value, quantity: Quantity) {
        // Such a row is about one member's clients, or only knows a bucket of a histogram.
        if !row["member"].is_null() || !row["observed_at_most"].is_null() {
            return;
        }
        let Some(runs) = self.identify(row, "label") else { return };
        let factor = if row["unit"] == "s" { 1e3 } else { 1.0 };
        self.add("gate", &runs, quantity, "value", row["observed"].as_f64().map(|number| number * factor));
    }
}

/// Returns the rule that limits a quantity, and whether it pools repeats rather than naming the worst one.
fn rule(quantity: Quantity) -> Option<(String, bool)> {
    let name = quantity.rule_names().first()?;
    match (quantity.subject, quantity.period) {
        (Subject::Application, Period::During) => Some((format!("during.app.{}", quantity.short_name()), false)),
        (Subject::Requests, Period::During) => Some((format!("during.{name}"), true)),
        (Subject::Requests, Period::After) if quantity.is_about_requests() => Some((format!("after.{name}"), true)),
        (_, Period::After) => Some((name.to_string(), true)),
        // Rules count lost leases, and take the disks' percentiles from the buckets of their histograms.
        _ if matches!(quantity, Quantity::LEASES_LOST | Quantity::FSYNC | Quantity::COMMIT) => None,
        _ => Some((name.to_string(), quantity == Quantity::LONGEST_GAP)),
    }
}

/// Returns the rows of a command, or none if the recording has nothing for it.
fn rows(place: &Workplace, bundle: &Path, command: &str) -> Vec<Value> {
    let finished = run(place.analyze(&format!("{command} --format json --dir")).arg(bundle));
    assert!(!finished.stderr.contains("unexpected argument") && !finished.stderr.contains("panicked"), "{command}");
    serde_json::from_str(&finished.stdout).unwrap_or_default()
}

/// Keeps the rows about all requests together, which come last among those of their runs.
fn totals(rows: Vec<Value>) -> Vec<Value> {
    let is_total = |row: &Value| row["kind"].is_null() || row["kind"] == "all" || row["kind"] == "put";
    let mut by_runs = BTreeMap::new();
    for row in rows.into_iter().filter(is_total) {
        let key = ["run", "run_names", "phase", "name"].map(|column| text(&row, column).to_owned());
        by_runs.insert(key, row);
    }
    by_runs.into_values().collect()
}

fn read(bundle: &Path) -> Readings {
    let place = Workplace::new();
    let mut readings = Readings::default();
    let verdicts = rows(&place, bundle, "verdict --by label --wide");
    for row in verdicts.iter().filter(|row| !row["fault"].is_null()) {
        let key = label_key(row, "label");
        if verdicts.iter().filter(|other| label_key(other, "label") == key).count() == 1 {
            readings.repeats.insert(text(row, "run_names").to_owned(), key);
        }
    }
    for (by, is_by_run) in [("--by label", false), ("--by run", true)] {
        readings.add_findings(&rows(&place, bundle, &format!("verdict --findings {by}")), is_by_run);
        for command in WIDE_TABLES {
            for row in totals(rows(&place, bundle, &format!("{command} {by}"))) {
                readings.add_wide_row(command, &row);
            }
        }
    }
    for command in ["summary --wide", "verdict --overview --wide", "placement --wide"] {
        for row in totals(rows(&place, bundle, command)) {
            readings.add_wide_row(command, &row);
        }
    }
    for command in LONG_TABLES {
        for row in rows(&place, bundle, command) {
            readings.add_long_row(command, &row);
        }
    }

    let mut file = String::new();
    for (index, quantity) in quantities().into_iter().enumerate() {
        let Some((rule, is_pooled)) = rule(quantity) else { continue };
        for of in if is_pooled { &["run", "label"][..] } else { &["run"] } {
            file += &format!("[[rule]]\nname = '{index} {of}'\nrule = '{rule} <= 0'\nof = '{of}'\n");
        }
    }
    std::fs::write(place.path().join("rules.toml"), file).unwrap();
    for row in rows(&place, bundle, "gate rules.toml") {
        let index: usize = text(&row, "rule").split(' ').next().unwrap().parse().unwrap();
        readings.add_gate_row(&row, quantities()[index]);
    }
    readings
}

fn bundles() -> Vec<PathBuf> {
    let folders =
        ["docs/pictures", "notebooks/data", "tests/fixtures", "tests/fixtures/studies", "tests/fixtures/sweeps"];
    let files = folders.into_iter().flat_map(|folder| std::fs::read_dir(workspace().join(folder)).unwrap());
    files.map(|file| file.unwrap().path()).filter(|path| path.to_string_lossy().ends_with(".tar.zst")).collect()
}

#[test]
fn each_quantity_has_one_value() {
    let mut conflicts = Vec::new();
    let mut sources: BTreeMap<Quantity, BTreeSet<String>> =
        quantities().into_iter().map(|quantity| (quantity, BTreeSet::new())).collect();
    let is_long = std::env::var_os("LAGGARD_LONG_SERIES").is_some();
    for bundle in if is_long { bundles() } else { vec![workspace().join("tests/fixtures/quick.tar.zst")] } {
        for (key, numbers) in read(&bundle).numbers {
            let Some((_, first)) = numbers.first() else { continue };
            if numbers.iter().any(|(_, number)| (number - first).abs() > 1e-6 * first.abs().max(1.0)) {
                let name = key.quantity.name();
                conflicts.push(format!("{} {} {name} {}: {numbers:?}", bundle.display(), key.runs, key.part));
            }
            let commands = numbers.iter().map(|(source, _)| source.trim_end_matches(" --wide").to_owned());
            sources.get_mut(&key.quantity).unwrap().extend(commands);
        }
    }
    assert!(conflicts.is_empty(), "{}", conflicts.join("\n"));
    assert!(sources[&Quantity::P99].len() >= 5, "{sources:?}");
    if !is_long {
        return;
    }
    // Shows that the names still lead to the quantities.
    let lines = sources.iter().map(|(quantity, commands)| {
        format!("{}: {}", quantity.name(), commands.iter().cloned().collect::<Vec<_>>().join(", "))
    });
    insta::assert_snapshot!(lines.collect::<Vec<_>>().join("\n"));
}
