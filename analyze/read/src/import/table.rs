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
    /// The value of `--decimal` that selects this table, if the rows fit another one too.
    pub(super) distinguishing_mark: Option<DecimalMark>,
    stated_mark: Option<DecimalMark>,
    /// How many numbers in a row are split by a decimal comma: none, the latency as in `1700000000000,7,93`, or both.
    split_numbers: usize,
}

impl Table {
    /// Returns each way to divide the rows into columns. `rows` must not be empty.
    pub(super) fn list(
        layout: &Layout,
        rows: &[Row],
        options: &Options,
        notes: &mut Vec<String>,
    ) -> Result<Vec<Self>, String> {
        let stated_mark = options.decimal;
        if layout.has_header() {
            return Ok(vec![Self::new(layout, header::parse(&layout.names), stated_mark, rows, options, notes)?]);
        }
        let last_stated = options.columns.iter().flat_map(|meaning| meaning.column.parse().ok()).max().unwrap_or(0);
        let count = count_columns(rows, last_stated);
        let may_be_pair = layout.delimiter == Some(',') && (3..=4).contains(&count) && last_stated <= 2;
        let divisions = match stated_mark {
            Some(DecimalMark::Comma) if may_be_pair => vec![(2, stated_mark)],
            None if may_be_pair && is_usual(rows, may_have_fractions) && rows.iter().any(ends_above_zero) => {
                vec![(count, Some(DecimalMark::Point)), (2, Some(DecimalMark::Comma))]
            }
            _ => vec![(count, stated_mark)],
        };
        let has_rival = divisions.len() > 1;
        let mut tables = Vec::new();
        for (count, mark) in divisions {
            let mut table = Self::new(layout, number_columns(count, rows), mark, rows, options, notes)?;
            if has_rival {
                table.distinguishing_mark = mark;
            }
            tables.push(table);
        }
        Ok(tables)
    }

    fn new(
        layout: &Layout,
        columns: Vec<Column>,
        stated_mark: Option<DecimalMark>,
        rows: &[Row],
        options: &Options,
        notes: &mut Vec<String>,
    ) -> Result<Self, String> {
        let mut table = Self {
            layout: layout.clone(),
            columns,
            marks: Vec::new(),
            distinguishing_mark: None,
            stated_mark,
            split_numbers: 0,
        };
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
        self.layout.delimiter == Some(',') && self.stated_mark != Some(DecimalMark::Point)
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
        let latency_mark = self.stated_mark.or_else(|| self.decimal_mark(self.latency()?, &rows));
        for column in &self.columns {
            let own = self.decimal_mark(column, &rows);
            let mark = if column.is_time() { own.or(latency_mark) } else { self.stated_mark.or(own) };
            self.marks.push(mark.or(grouped));
        }
    }

    /// Returns the decimal mark that a cell proves, or else the delimiter's usual mark if all numbers of a column have it.
    /// A point is usual with any delimiter, and a comma with semicolons.
    fn decimal_mark(&self, column: &Column, rows: &[Cow<'_, [String]>]) -> Option<DecimalMark> {
        let cells: Vec<&str> = rows.iter().map(|cells| column.cell(cells)).filter(|cell| is_number(cell)).collect();
        cells.first()?;
        let has_decimal_commas = self.layout.delimiter == Some(';') || self.split_numbers > 0;
        let usual: &[DecimalMark] =
            if has_decimal_commas { &[DecimalMark::Point, DecimalMark::Comma] } else { &[DecimalMark::Point] };
        let common = usual.iter().copied().find(|mark| cells.iter().all(|cell| cell.contains(mark.character())));
        cells.iter().find_map(|cell| DecimalMark::proven_by(cell)).or(common)
    }

    /// Whether a row that could be read has more or fewer cells than the header, so that they may have shifted.
    pub(super) fn is_ragged(&self, row: &Row) -> bool {
        let count = self.columns.len();
        count > 2 && !(count..=self.layout.width + self.split_numbers).contains(&row.width)
    }

    /// Returns a row's cells in the positions of their columns.
    pub(super) fn align<'a>(&self, row: &'a Row) -> Result<Cow<'a, [String]>, RowError> {
        if let Some(defect) = row.defect {
            return Err(RowError::Malformed(defect.to_owned()));
        }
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
        if may_be_shifted && self.split_numbers == 0 && self.stated_mark.is_none() && self.allows_split() {
            return Err(RowError::Ambiguous(String::from(
                "has more cells than the header, so a comma may have shifted them\n\
                 hint: quote cells with commas, or use --decimal comma; if the lines only end in a comma, use --decimal point",
            )));
        }
        Ok(cells)
    }
}

/// Counts the columns of a log without a header. `--column` may name one more, whose first cells are all empty.
fn count_columns(rows: &[Row], last_stated: usize) -> usize {
    let mut widths: Vec<usize> = rows.iter().map(|row| row.width).collect();
    widths.sort_unstable();
    let width = widths[(widths.len() - 1) / 2];
    let count = rows.iter().filter(|row| row.width == width).map(|row| row.cells.len()).max().unwrap_or(0);
    count.max(last_stated.min(count + 1))
}

/// Creates the columns of a log without a header. The older scripts' forms get their roles.
fn number_columns(count: usize, rows: &[Row]) -> Vec<Column> {
    let meanings: &[&str] = match count {
        1 => &["latency"],
        2 if is_usual(rows, |cells| cells.iter().all(|cell| is_number(cell))) => &["time", "latency"],
        _ => &[],
    };
    (0..count).map(|index| Column::new(index, "", meanings.get(index).unwrap_or(&""))).collect()
}

/// Settles the names that only may mean a kind of request: `op` may also number the rows, and `type` may be anything.
fn find_operations(columns: &mut [Column], first_row: &[String]) {
    for column in columns.iter_mut() {
        if column.role == Role::Operation && is_number(column.cell(first_row)) {
            column.role = Role::Attribute;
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

fn ends_above_zero(row: &Row) -> bool {
    row.cells.last().is_some_and(|cell| cell.bytes().any(|digit| digit != b'0'))
}

/// Whether a row could be a time and a latency with decimal commas. Nine digits are more likely a second time.
fn may_have_fractions(cells: &[String]) -> bool {
    cells.iter().all(|cell| is_number(cell) && !cell.contains('.'))
        && cells.iter().skip(1).all(|cell| cell.len() < 9 && cell.parse::<u64>().is_ok())
}
