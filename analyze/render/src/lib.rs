//! Presents results as text, plots and reports. Every number comes from an earlier stage.
//!
//! Its modules, each of which uses only those below it:
//!
//! - [`report`]: the HTML report
//! - [`plots`]: SVG plots
//! - [`diagrams`]: diagrams of Raft
//! - [`columns`]: the documentation of every table's columns
//! - [`text`]: terminal text, a module for each table
//! - [`output`]: destinations, image formats, and the layout of text tables

pub mod columns;
pub mod diagrams;
pub mod output;
pub mod plots;
pub mod report;
pub mod text;
