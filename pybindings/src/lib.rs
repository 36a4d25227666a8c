//! `laggard._core`: the compiled part of the Python module, which gives access to recordings and tables.
//!
//! It computes nothing: arguments become the options of a command of `analyze`, and results an Arrow stream. Everything
//! that takes time runs on a separate thread without Python's lock ([`work`]), and every failure is an exception of
//! `laggard.errors` ([`errors`]).
//!
//! Exceptions, sequences, filters and docstrings are written in Python, where they are shorter and editors show them.
//! The stubs of this part are written by hand and checked by stubtest.

mod arguments;
mod diagnosis;
mod errors;
mod given_paths;
mod pictures;
mod queries;
mod recorded;
mod selection;
mod tables;
mod work;

use pyo3::prelude::*;

#[pymodule]
mod _core {
    use pyo3::types::PyModuleMethods;

    #[pymodule_export]
    use crate::diagnosis::diagnose;
    #[pymodule_export]
    use crate::pictures::Picture;
    #[pymodule_export]
    use crate::pictures::check_file;
    #[pymodule_export]
    use crate::pictures::draw;
    #[pymodule_export]
    use crate::pictures::report;
    #[pymodule_export]
    use crate::pictures::write_file;
    #[pymodule_export]
    use crate::pictures::write_image;
    #[pymodule_export]
    use crate::recorded::Rows;
    #[pymodule_export]
    use crate::selection::FoundRun;
    #[pymodule_export]
    use crate::selection::Place;
    #[pymodule_export]
    use crate::selection::Selection;
    #[pymodule_export]
    use crate::selection::matching;
    #[pymodule_export]
    use crate::tables::Answer;
    #[pymodule_export]
    use crate::tables::column_units;

    /// Returns the known name that an unknown one was probably meant to be.
    #[pyo3::pyfunction]
    fn suggest(word: &str, known: Vec<String>) -> Option<String> {
        cli_help::suggest(word, &Vec::from_iter(known.iter().map(String::as_str))).map(str::to_owned)
    }

    /// Returns the column of `factors` that has this name, here or in sweep plans.
    #[pyo3::pyfunction]
    fn find_factor(name: &str) -> Option<&'static str> {
        analyze_measure::sql::factors::Factor::find(&name.replace('_', "-")).map(|factor| factor.name)
    }

    /// Returns the memory of tables that were dropped to the system.
    #[pyo3::pyfunction]
    fn release_memory() {
        analyze_read::release_memory();
    }

    #[pymodule_init]
    fn init(module: &pyo3::Bound<'_, pyo3::types::PyModule>) -> pyo3::PyResult<()> {
        run_folder::version::set_commit(build_commit::commit!());
        module.add("COMMIT", run_folder::version::commit())?;
        crate::work::begin();
        analyze_read::memory::enable();
        crate::queries::add_to(module)
    }

    /// The version of the tool, as in manifests.
    #[pymodule_export]
    const VERSION: &str = run_folder::version::NUMBER;
}
