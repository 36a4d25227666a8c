//! Decides from the name of an output, and from `--format`, what is written to it.

use std::path::Path;

use clap::ValueEnum;
use itertools::Itertools;

use super::compression::Compression;
use super::{FileType, OutputFile, Refusal};

/// The values of a command's `--format`. The first one is the default.
pub trait OutputFormat: ValueEnum + Copy {
    /// Returns the types of file that can hold this format. The first one is the default.
    fn file_types(self) -> &'static [FileType];

    /// Returns the format of `--format`, else the one that the file was opened for, else the default.
    fn resolve(format: Option<Self>, file: Option<&OutputFile>) -> Self {
        let variants = Self::value_variants();
        let named = file.and_then(|file| variants.iter().find(|format| format.file_types().contains(&file.file_type)));
        format.or(named.copied()).unwrap_or(variants[0])
    }
}

/// The types that an output can have. Its name selects one, and a name without an extension gets the first.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct OutputTypes {
    types: Vec<FileType>,
    format_option: FormatOption,
}

/// Whether an option states the type of an output.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum FormatOption {
    Given,
    Omitted,
    Unavailable,
}

impl OutputTypes {
    /// For an output that has no `--format`.
    pub fn by_name(types: &[FileType]) -> Self {
        Self { types: types.to_vec(), format_option: FormatOption::Unavailable }
    }

    /// For an option that states the type, such as `--junit`.
    pub fn given(file_type: FileType) -> Self {
        Self { types: vec![file_type], format_option: FormatOption::Given }
    }

    /// For an output with an optional `--format`.
    pub fn from_format<F: OutputFormat>(format: Option<F>) -> Self {
        if let Some(format) = format {
            return Self { types: format.file_types().to_vec(), format_option: FormatOption::Given };
        }
        let types = F::value_variants().iter().flat_map(|format| format.file_types());
        Self { types: types.copied().collect(), format_option: FormatOption::Omitted }
    }

    /// Returns the type of a file with this name, and the compression to apply to its content.
    pub(super) fn select(&self, path: &Path) -> Result<(FileType, Option<Compression>), Refusal> {
        let mut extension = lowercase_extension(path);
        let compression = extension.as_deref().and_then(Compression::from_extension);
        if compression.is_some() {
            extension = lowercase_extension(&path.with_extension(""));
        }
        let file_type = match &extension {
            Some(extension) => self.select_by_extension(extension)?,
            None if self.format_option == FormatOption::Omitted && self.is_other_format(path) => {
                return Err(self.refuse_name(None));
            }
            None => self.types[0],
        };
        if file_type != FileType::Bundle {
            return Ok((file_type, compression));
        }
        // A bundle is always compressed with zstd, by its writer.
        if path.extension().is_some() && compression != Some(Compression::Zstd) {
            return Err(self.refuse_name(None));
        }
        Ok((file_type, None))
    }

    fn select_by_extension(&self, extension: &str) -> Result<FileType, Refusal> {
        let is_given = self.format_option == FormatOption::Given;
        match FileType::from_extension(extension) {
            Some(named) if self.types.contains(&named) => Ok(named),
            Some(FileType::Text) if is_given && !self.types[0].is_binary() => Ok(self.types[0]),
            None if is_given => Ok(self.types[0]),
            named => Err(self.refuse_name(named)),
        }
    }

    /// Whether the whole path is the name of a format other than the default, as in kubectl's `-o json` and `-o yaml`.
    fn is_other_format(&self, path: &Path) -> bool {
        let name = path.to_string_lossy().to_ascii_lowercase();
        name == "yaml" || FileType::from_extension(&name).is_some_and(|named| named != self.types[0])
    }

    fn refuse_name(&self, named: Option<FileType>) -> Refusal {
        let extensions = self.types.iter().unique().map(|file_type| match file_type {
            FileType::Bundle => ".tar.zst".to_owned(),
            other => format!(".{}", other.extensions()[0]),
        });
        let mut extensions: Vec<String> = extensions.collect();
        let last = extensions.pop().expect("an output has a type");
        let list = if extensions.is_empty() { last } else { format!("{} or {last}", extensions.join(", ")) };
        let mut hint = format!("use a name that ends in {list}");
        // `--format` cannot overrule a known extension.
        if self.format_option == FormatOption::Omitted && named.is_none() {
            hint.push_str(", or choose a --format");
        }
        Refusal::Name { hint }
    }
}

fn lowercase_extension(path: &Path) -> Option<String> {
    Some(path.extension()?.to_string_lossy().to_ascii_lowercase())
}

#[cfg(test)]
mod tests {
    use super::Compression::{Gzip, Zstd};
    use super::FileType::{Bundle, Csv, Html, Parquet, Text};
    use super::*;

    fn select(types: &OutputTypes, name: &str) -> Option<(FileType, Option<Compression>)> {
        types.select(Path::new(name)).ok()
    }

    #[test]
    fn name_selects_type_and_compression() {
        let types = OutputTypes { types: vec![Text, Csv, Parquet], format_option: FormatOption::Omitted };
        for (name, expected) in [
            ("a.csv", (Csv, None)),
            ("v1.5/A.CSV.GZ", (Csv, Some(Gzip))),
            ("a.1.parquet.zst", (Parquet, Some(Zstd))),
            ("a.gz", (Text, Some(Gzip))),
            ("v1.5/table", (Text, None)),
            ("log", (Text, None)),
            ("/dev/stdout", (Text, None)),
        ] {
            assert_eq!(select(&types, name), Some(expected), "{name}");
        }
        for name in ["a.tsv", "a.csv.xz", "a.csv.gz.gz", "a.feather.zst", "a.svg", "a.tar.zst", "a.", "csv", "yaml"] {
            assert_eq!(select(&types, name), None, "{name}");
        }
    }

    #[test]
    fn format_allows_unknown_extensions_but_not_those_of_other_types() {
        let csv = OutputTypes::given(Csv);
        for name in ["a.dat", "a.txt", "json"] {
            assert_eq!(select(&csv, name), Some((Csv, None)), "{name}");
        }
        assert_eq!(select(&csv, "a.dat.gz"), Some((Csv, Some(Gzip))));
        assert_eq!(select(&csv, "a.parquet"), None);
        assert_eq!(select(&OutputTypes::given(Parquet), "a.txt"), None);
        assert_eq!(select(&OutputTypes::by_name(&[Html]), "a.txt"), None);
    }

    #[test]
    fn bundle_is_named_like_zstd_and_not_compressed_again() {
        let types = OutputTypes::by_name(&[Bundle]);
        for name in ["a.tar.zst", "a.zst", "a"] {
            assert_eq!(select(&types, name), Some((Bundle, None)), "{name}");
        }
        for name in ["a.tar", "a.tar.gz", "a.gz", "a.zip", "a.csv.zst"] {
            assert_eq!(select(&types, name), None, "{name}");
        }
    }
}
