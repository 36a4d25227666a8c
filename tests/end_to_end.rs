//! The end-to-end tests that start no cluster. They share one program, since each further one would be linked again.

mod analyze;
mod recorder;
mod repo;
