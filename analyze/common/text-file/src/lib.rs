//! Reads text files as people save them: compressed or not, in UTF-8 or UTF-16, and with the line ends of any system.

mod content;
mod lines;

pub use crate::content::{Archive, Content, Error, MEMORY_BYTES_MAX};
pub use crate::lines::{End, Lines};
