//! Reads rules files: TOML with rules, and defaults for all of them. Every error names its line.

use std::path::Path;
use std::sync::Arc;

use analyze_read::Result;
use analyze_read::load::Pattern;
use analyze_read::toml_file::{self, Mistake};
use serde::Deserialize;
use toml::{Spanned, Value};

use super::rule::{Of, RULES_MAX, Rule};

/// The structure of the file. What stands above the rules holds for those that say nothing else.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct File {
    runs: Option<Spanned<Value>>,
    of: Option<Of>,
    #[serde(default)]
    sure: bool,
    #[serde(default)]
    rule: Vec<Typed>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Typed {
    rule: Spanned<String>,
    name: Option<String>,
    runs: Option<Spanned<Value>>,
    of: Option<Of>,
    sure: Option<bool>,
}

/// Reads the rules of a file.
pub fn read(path: &Path) -> Result<Vec<Rule>> {
    let text = toml_file::read(path, "the rules")?;
    parse(&text).map_err(|mistake| mistake.in_file(path, &text))
}

fn parse(text: &str) -> Result<Vec<Rule>, Mistake> {
    let file: File = toml_file::parse(text)?;
    if file.rule.is_empty() {
        return Err(Mistake::new(
            0..0,
            "the file contains no rules\nhint: add a [[rule]] section with a line such as rule = \"p99 <= 50ms\"",
        ));
    }
    if let Some(extra) = file.rule.get(RULES_MAX) {
        let problem = format!("{} rules exceed the limit of {RULES_MAX}\nhint: split the file", file.rule.len());
        return Err(Mistake::new(extra.rule.span(), problem));
    }
    let usual_runs = file.runs.as_ref().map(patterns).transpose()?.unwrap_or_default();
    let rule = |typed: Typed| {
        let (at, text) = (typed.rule.span(), typed.rule.into_inner());
        let rule: Rule =
            text.parse().map_err(|problem| Mistake::new(at.clone(), format!("invalid rule {text:?}: {problem}")))?;
        let is_sure = typed.sure.unwrap_or(file.sure);
        // Only repeats have an interval that covers the next run.
        let of = typed.of.or(file.of).unwrap_or(if is_sure { Of::Label } else { Of::Run });
        if is_sure && of == Of::Run {
            return Err(Mistake::new(
                at,
                format!("rule {text:?} cannot combine sure = true with of = \"run\": {SURE}"),
            ));
        }
        let runs = typed.runs.as_ref().map(patterns).transpose()?.unwrap_or_else(|| usual_runs.clone());
        Ok(Rule { name: typed.name.unwrap_or(rule.name), runs, of, is_sure, ..rule })
    };
    file.rule.into_iter().map(rule).collect()
}

const SURE: &str =
    "\"sure\" tests a confidence interval, which needs repeats\nhint: set of = \"label\", or sure = false";

fn patterns(runs: &Spanned<Value>) -> Result<Arc<[Pattern]>, Mistake> {
    let wrong = |problem: String| Mistake::new(runs.span(), problem);
    let of_one = |value: &Value| {
        let text = value.as_str().ok_or_else(|| {
            let kind = value.type_str();
            wrong(format!(
                "invalid type for runs: {kind}\n\
                 hint: use a label pattern such as \"delay*_mid\", or a list of patterns"
            ))
        })?;
        text.parse::<Pattern>().map_err(|problem| wrong(format!("runs = {text:?}: {problem}")))
    };
    match runs.get_ref() {
        Value::Array(all) if all.is_empty() => {
            Err(wrong("runs = [] matches nothing\nhint: add a label pattern, or remove the line".to_owned()))
        }
        Value::Array(all) => all.iter().map(of_one).collect(),
        one => Ok([of_one(one)?].into()),
    }
}

#[cfg(test)]
mod tests {
    use proptest::collection::vec;
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;

    use super::*;

    proptest! {
        #![proptest_config(ProptestConfig {
            rng_seed: RngSeed::Fixed(41),
            failure_persistence: None,
            ..Default::default()
        })]

        #[test]
        fn files_round_trip(
            entries in vec(("[a-z #=ä\"]{0,8}", 0..1000, vec("[a-z][a-z0-9_*?]{0,8}", 1..3), any::<bool>()), 1..5),
        ) {
            let mut text = String::new();
            let mut expected = Vec::new();
            for (name, limit, labels, is_sure) in entries {
                let condition = format!("p99 <= {limit}ms");
                text += &format!("[[rule]]\nname = '{name}'\nrule = '{condition}'\nruns = {labels:?}\nsure = {is_sure}\n");
                let runs = labels.iter().map(|label| label.parse().unwrap()).collect();
                let of = if is_sure { Of::Label } else { Of::Run };
                expected.push(Rule { name, runs, of, is_sure, ..condition.parse().unwrap() });
            }
            prop_assert_eq!(parse(&text).map_err(|mistake| mistake.problem), Ok(expected));
        }

        #[test]
        fn any_file_is_valid_or_has_an_error_with_a_position(
            text in r#"((\[\[rule\]\]|(rule|runs|of|sure|ä) ?= ?("p99 <= 5"|"run"|true|["'\[\]{}ä\\1]{0,4})|.{0,3})\r?\n?){0,6}"#,
        ) {
            match parse(&text) {
                Ok(rules) => prop_assert!(!rules.is_empty()),
                Err(Mistake { at, problem }) => prop_assert!(text.is_char_boundary(at.start) && !problem.is_empty()),
            }
        }
    }

    fn problem(text: &str) -> String {
        match parse(text) {
            Ok(rules) => panic!("{text}: {rules:?}"),
            Err(Mistake { at, problem }) => {
                format!("{}: {problem}", text[..at.start].matches('\n').count() + 1)
            }
        }
    }

    #[test]
    fn rules_take_what_they_do_not_say_from_the_top() {
        let rules = parse(
            "runs = \"delay*\"\nsure = true\n\n[[rule]]\nrule = \"p99 <= 5\"\n\n[[rule]]\nname = \"fast\"\n\
             rule = \"p50 <= 5\"\nruns = [\"loss*\", \"null_mid\"]\nsure = false\n",
        );
        let rules = rules.unwrap_or_else(|mistake| panic!("{}", mistake.problem));
        let of = |rule: &Rule| {
            let runs: Vec<String> = rule.runs.iter().map(|pattern| pattern.as_str().to_owned()).collect();
            (rule.name.clone(), runs.join(" "), rule.of, rule.is_sure)
        };
        assert_eq!(of(&rules[0]), ("p99 <= 5".to_owned(), "delay*".to_owned(), Of::Label, true));
        assert_eq!(of(&rules[1]), ("fast".to_owned(), "loss* null_mid".to_owned(), Of::Run, false));
    }

    #[test]
    fn errors_name_the_line() {
        let texts = [
            "",
            "[[rule]]\nrule = \"p99 <= 5\"\n\n[[rule]]\nrule = \"p99 5\"\n",
            "[[rule]]\nrule = \"p99 <= 5\"\nnmae = \"x\"\n",
            "of = \"sweep\"\n[[rule]]\nrule = \"p99 <= 5\"\n",
            "[[rule]]\nrule = \"p99 <= 5\"\nruns = 3\n",
            "[[rule]]\nrule = \"p99 <= 5\"\nruns = []\n",
            "[[rule]]\nrule = \"p99 <= 5\"\nruns = \"a/b\"\n",
            "[[rule]]\nname = \"x\"\n",
            "of = \"run\"\nsure = true\n[[rule]]\nrule = \"p99 <= 5\"\n",
            "[[rule]\n",
        ];
        let errors = texts.map(|text| format!("{text:?}: {}", problem(text)));
        insta::assert_snapshot!(errors.join("\n"));
    }
}
