//! The program `analyze`, whose commands Python calls too. A command takes runs through four stages: [`analyze_read`],
//! [`analyze_measure`], [`analyze_tables`] and [`analyze_render`].
//!
//! Its modules, each of which uses only those below it:
//!
//! - [`cli`]: the command line
//! - [`commands`]: the subcommands, a module each
//! - `hypot`: keeps the crate from needing a newer glibc

pub mod cli;
pub mod commands;
#[cfg(all(target_os = "linux", target_env = "gnu"))]
mod hypot;
