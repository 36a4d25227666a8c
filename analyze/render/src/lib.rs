//! Presents results as plots, diagrams and reports. Every number comes from an earlier stage.
//!
//! Its modules, each of which uses only those below it:
//!
//! - [`report`]: the HTML report
//! - [`plots`]: SVG plots
//! - [`diagrams`]: diagrams of Raft
//! - [`columns`]: the documentation of every table's columns
//! - [`output`]: destinations, and the formats of tables and images

pub mod columns;
pub mod diagrams;
pub mod output;
pub mod plots;
pub mod report;
