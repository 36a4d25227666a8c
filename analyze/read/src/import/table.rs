//! Aligns the cells of a latency log with its columns, and finds their decimal marks. The first rows show how a log
//! writes numbers; a later row that contradicts them is an error.

use std::borrow::Cow;
use std::collections::BTreeSet;

use super::Options;
use super::cells::Row;
use super::header::{self, Column, Role};
use super::layout::Layout;
use super::number::{DecimalMark, is_number};
use super::words::{self, StatusColumn, is_among};

/// Why a row cannot be read. The text follows `line N`.
#[derive(Debug)]
pub(super) enum RowError {
    /// `--lenient` may skip it.
    Malformed(String),
    /// Skipping it could hide all failures, or the slowest requests.
    Ambiguous(String),
}

#[derive(Debug)]
pub(super) struct Table {
    pub(super) layout: Layout,
    pub(super) columns: Vec<Column>,
    /// For each column; `None` if no cell shows it.
    pub(super) marks: Vec<Option<DecimalMark>>,
    /// Whether a column without a name could also be the decimals of the one before it.
    pub(super) may_have_decimals: bool,
    stated_mark: Option<DecimalMark>,
    /// How many numbers in a row are split by a decimal comma: none, the latency as in `1700000000000,7,93`, or both.
    split_numbers: usize,
}

impl Table {
    /// `rows` must not be empty.
    pub(super) fn new(
        layout: Layout,
        rows: &[Row],
        has_script_name: bool,
        options: &Options,
        notes: &mut Vec<String>,
    ) -> Result<Self, String> {
        let columns = header::parse(&layout.names);
        let stated_mark = options.decimal;
        let mut table =
            Self { layout, columns, marks: Vec::new(), may_have_decimals: false, stated_mark, split_numbers: 0 };
        if !table.layout.has_header() {
            table.number_columns(rows, has_script_name, options);
        }
        find_operations(&mut table.columns, &rows[0].cells);
        let mut meanings = options.columns.iter();
        if let Some(absent) = meanings.find(|meaning| !table.columns.iter().any(|column| meaning.matches(column))) {
            let names = header::list(&table.columns);
            return Err(format!("has no column {:?}\nhint: give --column one of {names}", absent.column));
        }
        notes.extend(header::apply(&mut table.columns, &options.columns));
        if table.allows_split() {
            let is_pair = table.columns.len() == 2 && table.columns.iter().any(Column::is_time);
            let usual = [1, 2].into_iter().find(|extra| is_pair && is_usual(rows, |cells| cells.len() == 2 + extra));
            table.split_numbers = usual.unwrap_or(usize::from(stated_mark.is_some()));
        }
        table.check_error_codes(rows)?;
        table.find_marks(rows);
        Ok(table)
    }

    fn allows_split(&self) -> bool {
        self.layout.delimiter == ',' && self.stated_mark != Some(DecimalMark::Point)
    }

    /// Creates the columns of a log without a header. The older scripts' forms get their roles.
    fn number_columns(&mut self, rows: &[Row], has_script_name: bool, options: &Options) {
        let mut widths: Vec<usize> = rows.iter().map(|row| row.width).collect();
        widths.sort_unstable();
        let width = widths[(widths.len() - 1) / 2];
        let count = rows.iter().filter(|row| row.width == width).map(|row| row.cells.len()).max().unwrap_or(0);
        let stated = options.columns.iter().flat_map(|meaning| meaning.column.parse().ok()).max().unwrap_or(0);
        let mut count = count.max(stated.min(count + 1));
        let has_fractions = is_usual(rows, may_have_fractions);
        if self.allows_split()
            && (3..=4).contains(&count)
            && stated <= 2
            && (has_fractions || self.stated_mark.is_some())
        {
            // Decimals are missing from whole numbers, or begin with 0. The scripts' logs have no third column.
            let is_ragged = 20 * rows.iter().filter(|row| row.cells.len() < count).count() > rows.len();
            let has_zeros = rows.iter().flat_map(|row| &row.cells).any(|cell| cell.len() > 1 && cell.starts_with('0'));
            let last_cells: BTreeSet<_> = rows.iter().filter_map(|row| row.cells.last()).collect();
            if self.stated_mark.is_some() || is_ragged || has_zeros || (has_script_name && last_cells.len() >= 10) {
                count = 2;
            }
            self.may_have_decimals = count > 2;
        }
        let meanings: &[&str] = match count {
            1 => &["latency"],
            2 if is_usual(rows, |cells| cells.iter().all(|cell| is_number(cell))) => &["time", "latency"],
            _ => &[],
        };
        self.columns = (0..count).map(|index| Column::new(index, "", meanings.get(index).unwrap_or(&""))).collect();
    }

    fn latency(&self) -> Option<&Column> {
        self.columns.iter().filter(|column| column.role == Role::Latency).min_by_key(|column| !column.is_stated)
    }

    /// Refuses a column of errors that seems to have the decimals of the latency before it, in rows of the right width.
    fn check_error_codes(&self, rows: &[Row]) -> Result<(), String> {
        let Some(latency) = self.latency() else { return Ok(()) };
        let Some(column) = self.columns.get(latency.index + 1) else { return Ok(()) };
        let whole =
            rows.iter().filter(|row| row.width <= self.layout.width && latency.cell(&row.cells).parse::<u64>().is_ok());
        let codes: Vec<u64> = whole.flat_map(|row| column.cell(&row.cells).parse()).filter(|code| *code > 0).collect();
        let look_like_decimals = 2 * codes.len() > rows.len() && codes.iter().collect::<BTreeSet<_>>().len() > 5;
        let has_codes = matches!(column.role, Role::Status(StatusColumn::Error | StatusColumn::ExitCode));
        if has_codes && look_like_decimals && self.allows_split() {
            return Err(format!(
                "the column {:?} seems to have the decimals of the latencies\n\
                 hint: save the file with decimal points, or use --decimal point if these are error codes",
                column.name
            ));
        }
        Ok(())
    }

    fn find_marks(&mut self, rows: &[Row]) {
        let rows: Vec<_> = rows.iter().flat_map(|row| self.align(row)).collect();
        let times = self.columns.iter().filter(|column| column.is_time());
        // A program that separates the thousands of timestamps does so for latencies too.
        let mut time_cells = times.flat_map(|column| rows.iter().map(|cells| column.cell(cells)));
        let grouped = time_cells.find(|cell| cell.matches(['.', ',']).count() > 1).and_then(DecimalMark::proven_by);
        let latency_mark = self.stated_mark.or_else(|| decimal_mark(self.latency()?, &rows));
        for column in &self.columns {
            let own = decimal_mark(column, &rows);
            let mark = if column.is_time() { own.or(latency_mark) } else { self.stated_mark.or(own) };
            self.marks.push(mark.or(grouped));
        }
    }

    /// Whether a row that could be read has more or fewer cells than the header, so that they may have shifted.
    pub(super) fn is_ragged(&self, row: &Row) -> bool {
        let count = self.columns.len();
        count > 2 && !(count..=self.layout.width + self.split_numbers).contains(&row.width)
    }

    /// Returns a row's cells in the positions of their columns.
    pub(super) fn align<'a>(&self, row: &'a Row) -> Result<Cow<'a, [String]>, RowError> {
        let mut cells = Cow::from(&row.cells);
        if row.width <= self.layout.width && cells.len() <= self.columns.len() {
            return Ok(cells);
        }
        // A delimiter within a cell pushes a number into the next column, and perhaps only an empty cell off the end.
        let last_number = self.columns.iter().rposition(|column| column.is_time() || column.role == Role::Latency);
        let may_be_shifted = last_number.and_then(|last| cells.get(last + 1)).is_some_and(|cell| is_number(cell));
        if let Some(&Column { index, .. }) = self.latency()
            && may_be_shifted
            && self.split_numbers == 1
        {
            if cells[index].len() > 1 && cells[index].starts_with('0') {
                let problem = "seems to have a decimal comma in its timestamp\nhint: save the file with decimal points";
                return Err(RowError::Ambiguous(problem.to_owned()));
            }
            let decimals = cells.to_mut().remove(index + 1);
            cells.to_mut()[index] += &format!(",{decimals}");
        } else if self.split_numbers == 2 && cells.len() == 4 {
            cells = cells.chunks(2).map(|parts| parts.join(",")).collect();
        }
        if cells.len() > self.columns.len() {
            return Err(RowError::Malformed("has too many columns".to_owned()));
        }
        if may_be_shifted && self.split_numbers == 0 && self.stated_mark.is_none() && self.layout.delimiter == ',' {
            return Err(RowError::Ambiguous(String::from(
                "has more cells than the header, so a comma may have shifted them\n\
                 hint: quote cells with commas, or use --decimal comma; if the lines only end in a comma, use --decimal point",
            )));
        }
        Ok(cells)
    }
}

/// Settles the names that only may mean a kind of request: `op` may also number the rows, and `type` may be anything.
fn find_operations(columns: &mut [Column], first_row: &[String]) {
    for column in columns.iter_mut() {
        if column.role == Role::Operation && is_number(column.cell(first_row)) {
            column.role = Role::Identifier;
        }
    }
    if columns.iter().all(|column| column.role != Role::Operation) {
        for column in columns.iter_mut().filter(|column| is_vague(column)) {
            if words::parse_kind(column.cell(first_row)).is_ok() {
                column.role = Role::Operation;
            }
        }
    }
}

fn is_vague(column: &Column) -> bool {
    column.stem.is_empty() || column.stem.ends_with("_op") || is_among(&column.stem, "method type")
}

fn is_usual(rows: &[Row], condition: impl Fn(&[String]) -> bool) -> bool {
    2 * rows.iter().filter(|row| condition(&row.cells)).count() > rows.len()
}

/// Whether a row could be a time and a latency with decimal commas. Nine digits are more likely a second time.
fn may_have_fractions(cells: &[String]) -> bool {
    cells.iter().all(|cell| !cell.contains('.'))
        && cells.iter().skip(1).all(|cell| cell.len() < 9 && cell.parse::<u64>().is_ok())
}

/// Returns the decimal mark that a cell proves, or that all numbers of a column have.
fn decimal_mark(column: &Column, rows: &[Cow<'_, [String]>]) -> Option<DecimalMark> {
    let cells: Vec<&str> = rows.iter().map(|cells| column.cell(cells)).filter(|cell| is_number(cell)).collect();
    cells.first()?;
    let marks = [DecimalMark::Point, DecimalMark::Comma];
    let common = marks.into_iter().find(|mark| cells.iter().all(|cell| cell.contains(mark.character())));
    cells.iter().find_map(|cell| DecimalMark::proven_by(cell)).or(common)
}
