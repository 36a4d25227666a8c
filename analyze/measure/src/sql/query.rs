//! Parses and runs a `SELECT` statement over runs.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::str::FromStr;

use analyze_read::load::{Run, Selection};
use analyze_read::{Error, Messages, Result, interruption};
use polars::prelude::*;
use polars_plan::dsl::DslPlan;
use run_folder::shell::quoted;

use super::factors::{FACTORS, Factor};
use super::recorded::{INTENDED_TIME, Recorded};
use super::run_columns::RunColumns;
use super::scan::{RunSet, TableScan};
use super::syntax::{self, Names};
use super::{correct, join_size, per_run, rewrite, text_size};
use crate::per_run::with_signed_integers;

/// A query with valid syntax.
#[derive(Debug, Clone)]
pub struct Query {
    sql: String,
    tree: Box<sqlparser::ast::Query>,
    names: Names,
}

impl FromStr for Query {
    type Err = String;

    fn from_str(sql: &str) -> Result<Self, String> {
        let (tree, names) = syntax::parse(sql, |parser| parser.parse_query())?;
        Ok(Self { sql: sql.to_owned(), tree, names })
    }
}

impl Query {
    /// Whether the query reads this table.
    pub fn uses_table(&self, name: &str) -> bool {
        self.names.tables.iter().any(|table| table.value == name)
    }

    /// Whether the query reads this column.
    pub fn uses_column(&self, name: &str) -> bool {
        self.names.uses_column(name)
    }

    /// Checks that each table is a recorded one, one of `computed`, or defined by the query.
    pub fn check_tables(&self, computed: &[&str]) -> Result<()> {
        let known = [&Recorded::ALL.map(Recorded::name), computed].concat();
        let unknown =
            self.names.tables.iter().find(|table| {
                !known.contains(&table.value.as_str()) && !self.names.defined_tables.contains(&table.value)
            });
        let Some(unknown) = unknown else { return Ok(()) };
        let advice = format!("available tables: {}", known.join(", "));
        Err(Error::Sql(syntax::unknown_name(&self.sql, "table", unknown, &known, &advice)))
    }

    /// Runs the query over the recorded tables of `runs` and the `computed` ones. Unreadable runs are reported and left out.
    pub fn run(
        &self,
        runs: &[Run],
        computed: Vec<(&str, DataFrame)>,
        selection: &Selection,
        messages: &mut Messages,
    ) -> Result<DataFrame> {
        let set = RunSet::new(runs);
        let recorded: Vec<_> = Recorded::ALL.into_iter().filter(|table| self.uses_table(table.name())).collect();
        // In a join, the settings of the runs would be ambiguous.
        let run_columns = (recorded.len() + computed.len() == 1).then(|| self.run_columns(selection)).transpose()?;
        let mut tables = Vec::new();
        for table in recorded {
            let schema = self.schema(table, run_columns.as_ref().map_or(&[], |columns| &columns.factors));
            tables.push((table.name(), TableScan::new(table, schema, &set).lazy()?));
        }
        for (name, mut frame) in computed {
            if let Some(columns) = &run_columns {
                columns.append_to(&mut frame, &[])?;
            }
            tables.push((name, with_signed_integers(&frame).lazy()));
        }
        // polars panics on some SQL that it does not implement.
        let result = catch_unwind(AssertUnwindSafe(|| self.collect(&tables)))
            .unwrap_or_else(|_| Err(polars_err!(SQLInterface: "polars cannot run this query")));
        interruption::check()?;
        set.take_errors().into_iter().for_each(|error| messages.add(error));
        with_plain_types(&result.map_err(|error| self.explain(&error, &mut tables, selection))?)
    }

    /// Returns the usual columns of the runs, and any other factor that the query names.
    fn run_columns(&self, selection: &Selection) -> Result<RunColumns> {
        let mut columns = RunColumns::load(selection)?;
        columns.factors.extend(FACTORS.iter().filter(|factor| self.uses_column(factor.name)));
        // Such a column would hide the name that the query defines.
        columns.factors.retain(|factor| self.names.spelling(factor.name).is_none());
        Ok(columns)
    }

    fn schema(&self, table: Recorded, factors: &[&Factor]) -> Schema {
        let mut schema = table.schema();
        if !self.uses_column(INTENDED_TIME) {
            schema.shift_remove(INTENDED_TIME);
        }
        for Field { name, dtype } in factors.iter().map(|factor| factor.field()) {
            if !schema.contains(&name) {
                schema.with_column(name, dtype);
            }
        }
        schema
    }

    fn plan(&self, tables: &[(&str, LazyFrame)]) -> PolarsResult<DslPlan> {
        let mut steps = rewrite::plan(*self.tree.clone(), tables)?.logical_plan;
        correct::correct_plan(&mut steps)?;
        per_run::filter_while_reading(&mut steps)?;
        per_run::split(&mut steps)?;
        Ok(steps)
    }

    fn collect(&self, tables: &[(&str, LazyFrame)]) -> PolarsResult<DataFrame> {
        let mut frame = join_size::collect(self.plan(tables)?.into())?;
        for name in frame.get_column_names_owned() {
            if let Some(spelling) = self.names.spelling(&name) {
                frame.rename(&name, spelling.into())?;
            }
        }
        frame.rechunk_mut();
        text_size::check_result(&frame)?;
        Ok(frame)
    }

    /// Names an unknown column if there is one, and otherwise repeats what polars says.
    fn explain(&self, error: &PolarsError, tables: &mut [(&str, LazyFrame)], selection: &Selection) -> Error {
        let schemas: Vec<SchemaRef> = tables.iter_mut().filter_map(|(_, table)| table.collect_schema().ok()).collect();
        let known: Vec<&str> = schemas.iter().flat_map(|schema| schema.iter_names()).map(PlSmallStr::as_str).collect();
        let names: Vec<&str> = tables.iter().map(|(name, _)| *name).collect();
        if let Some(problem) = self.names.unknown_column(&self.sql, &known, &names.join(" and ")) {
            return Error::Sql(problem);
        }
        let advice = match root_cause(error) {
            PolarsError::Duplicate(_) => {
                return Error::Sql("two result columns have the same name\nhint: rename them with AS".to_owned());
            }
            PolarsError::SQLInterface(_) | PolarsError::SQLSyntax(_) => "queries use the SQL dialect of polars",
            _ if self.uses_column("member") && known.contains(&"member_name") => {
                "the column \"member\" is a numeric index; use \"member_name\" to compare with a name"
            }
            _ => "run `analyze columns` to list the columns",
        };
        Error::Sql(format!(
            "{}\nhint: {advice}\nhint: to run the query in DuckDB instead:\n{}",
            syntax::first_paragraph(error),
            self.duckdb_commands(&names, &schemas, selection)
        ))
    }

    /// Returns the commands that export `tables`, and run the query on them.
    fn duckdb_commands(&self, tables: &[&str], schemas: &[SchemaRef], selection: &Selection) -> String {
        let mut options = selection.options(&selection.dir.to_string_lossy());
        let other_dirs = selection.other_dirs.iter().map(|dir| quoted(&dir.to_string_lossy()));
        options.extend(other_dirs.chain(selection.names.iter().cloned()).map(|arg| format!(" {arg}")));
        let exports = tables.iter().zip(schemas).map(|(table, schema)| {
            // With `*`, each export would have the settings of the runs, which are ambiguous in a join.
            let names: Vec<_> = schema.iter_names().map(PlSmallStr::as_str).collect();
            let columns = if tables.len() == 1 { "*".to_owned() } else { names.join(",") };
            let query = quoted(&format!("SELECT {columns} FROM {table}"));
            format!("  analyze query {query} {options} --format parquet --output {table}.parquet\n")
        });
        // DuckDB takes both kinds of quotes, and the shell's own would need escaping.
        let quote = if cfg!(windows) { '\'' } else { '"' };
        let views = tables.iter().map(|table| format!("CREATE VIEW {table} AS FROM {quote}{table}.parquet{quote}; "));
        format!("{}  duckdb -c {}", exports.collect::<String>(), quoted(&(views.collect::<String>() + &self.sql)))
    }
}

fn root_cause(error: &PolarsError) -> &PolarsError {
    match error {
        PolarsError::Context { error, .. } | PolarsError::ExprContext { error, .. } => root_cause(error),
        other => other,
    }
}

/// Converts a result to the types that every output format has: 64-bit numbers, booleans and text.
fn with_plain_types(frame: &DataFrame) -> Result<DataFrame> {
    let columns = frame.columns().iter().map(|column| {
        let dtype = match column.dtype() {
            dtype @ (DataType::Boolean | DataType::UInt64) => dtype.clone(),
            dtype if dtype.is_integer() => DataType::Int64,
            DataType::Time => {
                return Ok(column.as_materialized_series().time()?.to_string(correct::TIME_FORMAT).into_column());
            }
            dtype if dtype.is_float() || dtype.is_decimal() => DataType::Float64,
            dtype if dtype.is_nested() => {
                let name = column.name();
                return Err(Error::Sql(format!(
                    "column {name} has several values per row\nhint: combine them with STRING_AGG"
                )));
            }
            _ => DataType::String,
        };
        column.strict_cast(&dtype).map_err(|error| Error::Sql(syntax::first_paragraph(&error)))
    });
    Ok(DataFrame::new(frame.height(), columns.collect::<Result<_>>()?)?)
}

#[cfg(test)]
mod tests {
    use stats::bootstrap::Random;

    use super::*;
    use crate::sql::Condition;

    fn tables() -> Vec<(&'static str, LazyFrame)> {
        let operations = TableScan::new(Recorded::Operations, Recorded::Operations.schema(), &RunSet::new(&[]));
        vec![("operations", operations.lazy().unwrap()), ("loads", df!("run" => ["a"], "load" => [1]).unwrap().lazy())]
    }

    #[test]
    fn groups_that_include_the_run_are_computed_run_by_run() {
        for (sql, is_per_run) in [
            (
                "SELECT run, MEDIAN(response_ms) FROM operations WHERE kind IN ('put') GROUP BY run, phase ORDER BY run",
                true,
            ),
            ("SELECT o.run, load, COUNT(*) FROM operations o JOIN loads l ON o.run = l.run GROUP BY o.run, load", true),
            (
                "WITH slow AS (SELECT * FROM operations WHERE response_ms > 9) SELECT run, COUNT(*) FROM slow GROUP BY 1",
                true,
            ),
            ("SELECT label, COUNT(*) FROM operations GROUP BY label", false),
            ("SELECT run, COUNT(*) FROM (SELECT label AS run FROM operations) t GROUP BY run", false),
            ("SELECT run, COUNT(*) FROM (SELECT run FROM operations LIMIT 5) t GROUP BY run", false),
        ] {
            let plan = sql.parse::<Query>().unwrap().plan(&tables()).unwrap();
            let groups_all_runs = plan.into_iter().any(|step| matches!(step, DslPlan::GroupBy { .. }));
            assert_eq!(groups_all_runs, !is_per_run, "{sql}");
        }
    }

    #[test]
    fn random_sql_is_accepted_or_refused_without_a_panic() {
        let words = "SELECT FROM WHERE operations kind member key ( ) , * = > + IN AND NOT NULL COUNT 'put' 1 0.5 é ' \" ; -- \n";
        let words: Vec<&str> = words.split(' ').collect();
        let mut random = Random::new(39);
        let mut accepted = 0;
        for _ in 0..3000 {
            let length = 1 + random.below(5);
            let text =
                (0..length).map(|_| words[random.below(words.len() as u64) as usize]).collect::<Vec<_>>().join(" ");
            match text.parse::<Condition>() {
                Ok(_) => accepted += 1,
                Err(problem) => assert!(!problem.is_empty(), "{text}"),
            }
            if let Ok(query) = format!("SELECT {text} FROM operations").parse::<Query>() {
                accepted += usize::from(query.collect(&tables()).is_ok());
            }
        }
        assert!(accepted > 50, "{accepted}");
    }
}
