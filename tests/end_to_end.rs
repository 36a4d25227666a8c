//! All end-to-end tests in one program, since each further program would have to be linked with everything again.

mod analyze;
mod recorder;
mod repo;
