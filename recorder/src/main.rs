//! The `recorder` program.

fn main() -> std::process::ExitCode {
    run_folder::version::set_commit(build_commit::commit!());
    recorder::main()
}
