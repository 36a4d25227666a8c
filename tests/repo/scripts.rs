//! Tests of the repository's scripts.

use std::process::Command;

use end_to_end::requirements::{has_programs, has_user_namespaces};
use end_to_end::{Finished, Workplace, run, workspace};

#[test]
fn notebook_recordings_are_kept_if_bundling_fails() {
    let place = Workplace::new();
    let mut record = Command::new(workspace().join("notebooks/data/record"));
    // Stand-ins for the recorder and the analyzer.
    record.args(["/bin/true", "/bin/false"]).env("TMPDIR", place.path());
    let stderr = run(&mut record).expect_code(1).stderr;
    let kept = place.path().read_dir().expect("a folder").next().expect("the recordings are kept").expect("an entry");
    assert!(stderr.contains(&*kept.path().to_string_lossy()), "{stderr}");
}

/// Runs a script at the top of the checkout. `stub NAME BODY` puts a program first on its PATH.
pub(super) fn run_with_stubs(script: &str) -> Finished {
    run_in_shell(&["bash"], script)
}

fn run_in_user_namespace(script: &str) -> Finished {
    run_in_shell(&["unshare", "-Urm", "bash"], script)
}

fn run_in_shell(shell_words: &[&str], script: &str) -> Finished {
    let stubs = Workplace::new();
    let prelude = r#"PATH=$STUBS:$PATH; stub() { printf '#!/bin/sh\n%s\n' "$2" >"$STUBS/$1"; chmod +x "$STUBS/$1"; }"#;
    let mut shell = Command::new(shell_words[0]);
    shell.args(&shell_words[1..]).args(["-ec", &format!("{prelude}\n{script}")]);
    run(shell.env("STUBS", stubs.path()).env_remove("MAKEFLAGS").current_dir(workspace()))
}

#[test]
fn targets_refuse_an_old_rust_before_they_build() {
    if !has_programs("make", "make") {
        return;
    }
    for target in ["demo", "test", "install", "notebook"] {
        let finished =
            run_with_stubs(&format!("stub cargo 'echo cargo 1.63.0'; make --silent {target}")).expect_code(2);
        assert!(finished.error().contains("but PATH has 1.63.0\nhint: run: "), "{finished:?}");
        assert_eq!(finished.stdout, "");
    }
}

#[test]
fn packages_are_installed_with_a_sudo_that_cannot_validate() {
    if !has_user_namespaces() || !has_programs("python3", "python3") {
        return;
    }
    let script = r#"stub sudo '[ "$1" != -v ] && exec env -i PATH="$PATH" "$@"'
                    stub apt-get 'echo "$DEBIAN_FRONTEND $*"'
                    unshare --user .ci/need sh=present python:json=present absent=one python:absent=two"#;
    let output = run_in_user_namespace(script).expect_code(0).stdout;
    assert!(output.ends_with("noninteractive install -q -y --no-install-recommends one two\n"), "{output}");
}

#[test]
fn only_services_that_a_package_brought_are_disabled() {
    let script = r#"stub sudo 'exec "$@"'
                    stub apt-get 'touch "$STUBS/installed"'
                    stub systemctl 'case $* in
                        list-unit-files*etcd.service) echo "etcd.service enabled" ;;
                        list-unit-files*) [ -e "$STUBS/installed" ] && echo "$3 enabled" ;;
                        *) echo "systemctl $*" ;;
                    esac'
                    .ci/need absent=etcd-server absent=munge"#;
    let output = run_with_stubs(script).expect_code(0).stdout;
    assert_eq!(output, "Installing etcd-server munge\nsystemctl disable --now munge.service\n");
}

#[test]
fn old_protoc_is_refused_before_the_build() {
    if !has_programs("make", "make") {
        return;
    }
    let old = "unset PROTOC; stub protoc 'echo libprotoc 3.6.1'";
    let refused = run_with_stubs(&format!("{old}; make --silent needs-build")).expect_code(2);
    assert!(refused.error().contains("needs protoc 3.12 or later"), "{refused:?}");
    for version in ["3.12.4", "29.3"] {
        run_with_stubs(&format!(
            "{old}; stub newer 'echo libprotoc {version}'; PROTOC=newer make --silent needs-build"
        ))
        .expect_code(0);
    }
}

/// Publishes a folder with the files of one platform, with a `gh` that prints its arguments.
fn publish(tag: &str, has_release: bool) -> Finished {
    run_with_stubs(&format!(
        r#"stub gh 'echo "gh $*"; [ "$2" != view ] || {has_release}'
           dist=$STUBS/dist && mkdir "$dist"
           printf abc | tee "$dist"/laggard{{-1.2.3-x86_64-linux.tar.gz,_1.2.3_amd64.deb,-1.2.30-old.whl}} >/dev/null
           packaging/publish {tag} x86_64-linux "$dist"
           cat "$dist/SHA256SUMS-x86_64-linux""#
    ))
}

#[test]
fn each_platform_is_published_with_its_checksums() {
    // The digest of "abc" in FIPS 180-2.
    const DIGEST: &str = "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad";
    for has_release in [false, true] {
        let output = publish("v1.2.3", has_release).expect_code(0).stdout;
        assert_eq!(output.contains("gh release create v1.2.3"), !has_release, "{output}");
        let upload = output.lines().find(|line| line.starts_with("gh release upload v1.2.3")).unwrap();
        for file in ["laggard-1.2.3-x86_64-linux.tar.gz", "laggard_1.2.3_amd64.deb"] {
            assert!(upload.contains(file) && output.contains(&format!("\n{DIGEST}  {file}\n")), "{output}");
        }
        assert!(upload.ends_with("/SHA256SUMS-x86_64-linux") && !output.contains("old.whl"), "{output}");
    }
    let refused = publish("v1.2.4", false).expect_code(1);
    assert!(refused.stdout.is_empty() && refused.stderr.contains("the version in Cargo.toml"), "{refused:?}");
}
