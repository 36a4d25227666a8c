//! Reads files, folders and standard input, and recognizes their formats.

mod archives;
mod collected;
mod documents;
mod etcdctl;
mod file;
mod lines;
pub(crate) mod marks;
pub(crate) mod page;
mod paths;
pub(crate) mod problems;
mod source;
mod text;
mod wrapped;

use std::path::PathBuf;

use self::archives::Unpacker;
pub(crate) use self::collected::Input;
pub(crate) use self::file::{FileSummary, Location, STDIN};
pub(crate) use self::source::{Listing, Source, Status};
use crate::error::Error;

pub(crate) fn read(paths: &[PathBuf], is_interrupted: &dyn Fn() -> bool) -> Result<Input, Error> {
    let mut input = Input::default();
    let mut unpacker = Unpacker::new(&mut input, is_interrupted);
    for path in paths::expand(paths)? {
        unpacker.read_path(&path, paths.contains(&path))?;
    }
    Ok(input)
}
