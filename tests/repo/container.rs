//! Checks the way from a Mac into the development container. Docker's answers are imitated, since they are a Mac's.

use std::fs;

use end_to_end::requirements::has_programs;
use end_to_end::workspace;

use super::scripts::run_with_stubs;

#[test]
fn make_stops_on_macos_and_names_the_container() {
    if !has_programs("make", "make") {
        return;
    }
    for target in ["demo", "test", "install", "notebook", "build"] {
        let script = format!("stub uname 'echo Darwin'; stub cargo 'echo compiled'; make --silent {target}");
        let finished = run_with_stubs(&script).expect_code(2);
        assert!(finished.stderr.starts_with("error: recording needs Linux"), "{finished:?}");
        assert!(finished.stderr.contains("`make container`"), "{finished:?}");
        assert_eq!(finished.stdout, "");
    }
}

/// Returns a script that opens the shell as a Mac's user. Docker has that much memory and eight CPUs, and prints its arguments.
fn open_shell(memory_mib: u64) -> String {
    let docker = format!(r#"[ "$1" = system ] && echo {} 8 || echo "$@""#, memory_mib << 20);
    format!("unset CARGO_BUILD_JOBS; stub id 'echo 501'; stub docker '{docker}'; .devcontainer/shell")
}

#[test]
fn compiler_jobs_fit_into_the_memory_of_docker() {
    let refused = run_with_stubs(&open_shell(1900)).expect_code(1);
    assert!(refused.stderr.contains("1900 MiB of memory, but the build needs 4 GB"), "{refused:?}");
    for (memory_mib, jobs) in [(3800, 2), (7800, 4), (64_000, 8)] {
        let args = run_with_stubs(&open_shell(memory_mib)).expect_code(0).stdout;
        assert!(args.contains(&format!("CARGO_BUILD_JOBS={jobs} ")), "{args}");
        assert!(args.contains("--security-opt=systempaths=unconfined --security-opt=no-new-privileges"), "{args}");
    }
}

#[test]
fn image_has_every_package_that_make_would_install() {
    let dockerfile = fs::read_to_string(workspace().join(".devcontainer/Dockerfile")).unwrap();
    let makefile = fs::read_to_string(workspace().join(".ci/needs.mk")).unwrap().replace("\\\n", " ");
    for list in ["BUILD_NEEDS :=", "RUN_NEEDS :=", "TEST_NEEDS :=", "PYTHON_NEEDS :="] {
        let needs = makefile.lines().find_map(|line| line.strip_prefix(list)).unwrap();
        for need in needs.split_whitespace() {
            let (_, package) = need.rsplit_once('=').unwrap();
            assert!(dockerfile.split_whitespace().any(|word| word == package), "{package} is missing");
        }
    }
}
