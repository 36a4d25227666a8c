//! Typed tables: the columns of a table are listed once, with type, unit and meaning.

use clap::ValueEnum;
use polars::prelude::*;
use run_folder::spec::{Attachment, ClientPlace, Direction, Peer, Scope, Target};

/// A column, or several columns with names of one pattern.
#[derive(Debug, Clone, Copy)]
pub struct Documented {
    /// Its name. `{metric}` stands for each of the names listed for it in its table's description.
    pub name: &'static str,
    /// Unit or type of its values: a unit (`ms`, `s`, `ns`, `ops/s`, `percent`, ...), `count`, `share` (0 to 1),
    /// `factor`, `number`, `text`, `yes/no` or `UTC`.
    pub unit: &'static str,
    /// What the values mean, and when they are null.
    pub meaning: &'static str,
    /// Whether exports have it only with `--wide`.
    pub is_wide: bool,
}

impl Documented {
    /// Describes a column of the default export.
    pub const fn new(name: &'static str, unit: &'static str, meaning: &'static str) -> Self {
        Self { name, unit, meaning, is_wide: false }
    }

    fn matches(&self, column: &str) -> bool {
        match self.name.split_once('{').zip(self.name.split_once('}')) {
            Some(((prefix, _), (_, suffix))) => column.starts_with(prefix) && column.ends_with(suffix),
            None => column == self.name,
        }
    }
}

/// Drops the columns that only `--wide` shows.
pub fn without_wide_columns(frame: &DataFrame, columns: &[Documented]) -> DataFrame {
    let names = frame.get_column_names_owned().into_iter();
    frame.drop_many(names.filter(|name| columns.iter().any(|column| column.is_wide && column.matches(name))))
}

/// Lists columns with unit and meaning, where no [`table_row!`] does.
#[macro_export]
macro_rules! documented {
    ($($name:literal, $unit:literal, $meaning:literal;)*) => {
        &[$($crate::table_row::Documented::new($name, $unit, $meaning),)*]
    };
}
pub use documented;

/// The row of a table. [`table_row!`] implements it.
pub trait TableRow: Cells {
    /// Returns rows as a frame.
    fn frame(rows: &[Self]) -> PolarsResult<DataFrame> {
        DataFrame::new(rows.len(), Self::columns("", &rows.iter().collect::<Vec<_>>()))
    }
}

/// The values of one or several neighbouring columns in a row.
pub trait Cells: Sized {
    /// Returns the columns; `name` is the name of the row's field. By default the field is not printed.
    fn columns(_name: &str, _cells: &[&Self]) -> Vec<Column> {
        Vec::new()
    }

    /// Describes the columns, if there are several.
    fn describe() -> Vec<Documented> {
        Vec::new()
    }
}

/// Returns the columns of one field of rows. With a closure or an iterator, it would be compiled for every field.
pub fn field_columns<Row, Field: Cells>(name: &str, rows: &[&Row], field: fn(&Row) -> &Field) -> Vec<Column> {
    let mut cells = Vec::with_capacity(rows.len());
    for row in rows {
        cells.push(field(row));
    }
    Field::columns(name, &cells)
}

/// Implements [`Cells`] for types with one column, the cells of which are made by `$value`.
macro_rules! cells_by {
    ($value:expr, $($cell:ty),*) => {$(
        impl $crate::table_row::Cells for $cell {
            fn columns(name: &str, cells: &[&Self]) -> Vec<polars::prelude::Column> {
                let value: fn(&Self) -> _ = $value;
                vec![polars::prelude::Column::new(name.into(), cells.iter().copied().map(value).collect::<Vec<_>>())]
            }
        }
    )*};
}
pub(crate) use cells_by;

cells_by!(Clone::clone, bool, f64, i64, u32, u64, String, &'static str);
cells_by!(Clone::clone, Option<bool>, Option<f64>, Option<i64>, Option<u64>, Option<String>, Option<&'static str>);
// Several texts are one with commas between; null for none.
cells_by!(|texts| (!texts.is_empty()).then(|| texts.join(", ")), Vec<String>);
cells_by!(ToString::to_string, Attachment, ClientPlace, Target);
cells_by!(|cell| cell.as_ref().map(ToString::to_string), Option<Attachment>, Option<Peer>);
cells_by!(option_value, Option<Scope>, Option<Direction>);

/// Returns a value as it is typed on the command line.
fn option_value<T: ValueEnum>(cell: &Option<T>) -> Option<String> {
    Some(cell.as_ref()?.to_possible_value()?.get_name().to_owned())
}

/// A value that tables show by its name. [`enum_cells!`] implements it.
pub trait NamedCell {
    /// Returns the name.
    fn cell_name(&self) -> &'static str;
}

impl<T: NamedCell> Cells for T {
    fn columns(name: &str, cells: &[&Self]) -> Vec<Column> {
        vec![Column::new(name.into(), cells.iter().copied().map(T::cell_name).collect::<Vec<_>>())]
    }
}

impl<T: NamedCell> Cells for Option<T> {
    fn columns(name: &str, cells: &[&Self]) -> Vec<Column> {
        vec![Column::new(name.into(), cells.iter().map(|cell| cell.as_ref().map(T::cell_name)).collect::<Vec<_>>())]
    }
}

/// Lets values of enums be cells: they become texts by their function `as_str`.
#[macro_export]
macro_rules! enum_cells {
    ($($cell:ty),*) => {$(
        impl $crate::table_row::NamedCell for $cell {
            fn cell_name(&self) -> &'static str {
                self.as_str()
            }
        }
    )*};
}
pub use enum_cells;

enum_cells!(run_folder::manifest::Role, findings::Answer, findings::Doubt, findings::IntervalKind);
enum_cells!(findings::agreement::Agreement, findings::design::RatioTo);

/// Declares an enum with the names of its variants in tables, as in `Raised = "raised",`.
#[macro_export]
macro_rules! named_enum {
    ($(#[$attribute:meta])* $visibility:vis enum $name:ident {
        $($(#[$of_variant:meta])* $variant:ident = $text:literal,)*
    }) => {
        $(#[$attribute])*
        #[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
        $visibility enum $name {
            $($(#[$of_variant])* $variant,)*
        }

        impl $name {
            /// The name in tables.
            pub fn as_str(self) -> &'static str {
                match self {
                    $(Self::$variant => $text,)*
                }
            }
        }

        $crate::table_row::enum_cells!($name);
    };
}
pub use named_enum;

/// Declares the row of a table: a struct with a field for each column, as in `ok: u64, "count", "acknowledged
/// operations";`. A missing value is `None`. A field without unit and meaning, as in `factors: Factors;`, may have
/// several columns ([`Cells`]; another row is one, too), which describe themselves.
///
/// Columns that a table has for each of several names are a struct of their own, and its columns have a placeholder in
/// theirs, as in `ratio as "{metric}_ratio": Option<f64>, ...;`. The row ends with `..effects: [Effect; "{metric}" in
/// METRICS];`, and may have the columns of more rows after them, as in `..due: DueTimes;`.
///
/// A column after `#[wide]` is exported only on request. Fields that only text and plots use follow the struct, as in `unprinted { is_total: bool, }`.
#[macro_export]
macro_rules! table_row {
    (
        $(#[$attribute:meta])*
        $visibility:vis struct $row:ident {
            $($(#[$wide:ident])? $column:ident $(as $name:literal)?: $cell:ty $(, $unit:literal, $meaning:literal)?;)*
            $(..$parts:ident: [$part:ty; $placeholder:literal in $names:expr]; $(..$last:ident: $last_row:ty;)*)?
        }
        $(unprinted { $($(#[$doc:meta])* $field:ident: $type:ty,)* })?
    ) => {
        $(#[$attribute])*
        #[derive(Debug, Clone, PartialEq)]
        #[allow(missing_docs)]
        $visibility struct $row {
            $($(#[doc = $meaning])? pub $column: $cell,)*
            $(
                #[doc = "In the order of their names."] pub $parts: [$part; $names.len()],
                $(#[doc = "The last columns."] pub $last: $last_row,)*
            )?
            $($($(#[$doc])* pub $field: $type,)*)?
        }

        impl $crate::table_row::TableRow for $row {}

        impl $crate::table_row::Cells for $row {
            fn describe() -> Vec<$crate::table_row::Documented> {
                use $crate::table_row::{Cells, Documented, table_row};
                let mut columns = Vec::new();
                $(
                    let name = table_row!(@name $column $($name)?);
                    match concat!($($meaning)?) {
                        "" => columns.extend(<$cell as Cells>::describe()),
                        meaning => columns.push(Documented {
                            is_wide: table_row!(@is_wide $($wide)?),
                            ..Documented::new(name, concat!($($unit)?), meaning)
                        }),
                    }
                )*
                $(
                    columns.extend(<$part as Cells>::describe());
                    $(columns.extend(<$last_row as Cells>::describe());)*
                )?
                columns
            }

            fn columns(_: &str, rows: &[&Self]) -> Vec<polars::prelude::Column> {
                use $crate::table_row::{field_columns, table_row};
                let mut columns = Vec::new();
                $(columns.extend(field_columns(table_row!(@name $column $($name)?), rows, |row| &row.$column));)*
                $(
                    for (at, name) in $names.iter().enumerate() {
                        let parts: Vec<_> = rows.iter().map(|row| &row.$parts[at]).collect();
                        let of_name = <$part as $crate::table_row::Cells>::columns("", &parts);
                        columns.extend(of_name.into_iter().map(|column| {
                            let name = column.name().replace($placeholder, &name.to_string());
                            column.with_name(name.into())
                        }));
                    }
                    $(columns.extend(field_columns("", rows, |row| &row.$last));)*
                )?
                columns
            }
        }
    };
    (@is_wide) => { false };
    (@is_wide wide) => { true };
    (@name $column:ident) => { stringify!($column) };
    (@name $column:ident $name:literal) => { $name };
}
pub use table_row;
