//! The `recorder` program.

fn main() -> std::process::ExitCode {
    recorder::main()
}
