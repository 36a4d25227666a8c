//! The program `recorder`: turns a command into runs, has the engine record them, and prints the results.
//!
//! Its modules, each of which uses only those below it:
//!
//! - `dispatch`: starts a subcommand
//! - `commands`: the subcommands, a module each
//! - `series`: the runs of a sweep or a search, with their manifest and their attempts
//! - `launch`: forks the process that records a run, and shows its progress and its result
//! - `resolve`: chooses the cluster, asks for consent, and checks that it supports the runs
//! - `plan`: turns arguments and plan files into run specs
//! - [`cli`]: the command line
//! - [`ui`]: the terminal

pub mod cli;
mod commands;
mod dispatch;
mod launch;
mod plan;
mod resolve;
mod series;
pub mod ui;

pub use dispatch::main;
