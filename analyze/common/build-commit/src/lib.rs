//! Finds the Git commit that a program is built from.
//!
//! This is a macro because a build script would recompile its package's library after every commit. Unlike
//! `git describe`, it never takes the commit of a repository that merely contains a copy of the sources.

use std::env;
use std::path::{Path, PathBuf};
use std::process::Command;

use proc_macro::TokenStream;

/// Expands to an `Option<&str>` with the abbreviated commit, followed by `-modified` if tracked files differ from it.
/// `$LAGGARD_COMMIT` takes precedence. The calling package must be directly below the top of the repository.
#[proc_macro]
pub fn commit(_input: TokenStream) -> TokenStream {
    let root = PathBuf::from(env::var_os("CARGO_MANIFEST_DIR").unwrap_or_default()).join("..");
    // Cargo compiles the caller again when an included file changes.
    let includes: Vec<_> =
        head_files(&root).iter().map(|path| format!("const _: &[u8] = include_bytes!({path:?});")).collect();
    let commit = format!(r#"option_env!("LAGGARD_COMMIT").filter(|text| !text.is_empty()).or({:?})"#, describe(&root));
    format!("{{ {} {commit} }}", includes.concat()).parse().expect("the generated code is valid")
}

fn describe(root: &Path) -> Option<String> {
    let commit = git(root, &["rev-parse", "--short=10", "HEAD"])?;
    let changes = git(root, &["status", "--porcelain", "--untracked-files=no"])?;
    Some(if changes.is_empty() { commit } else { commit + "-modified" })
}

/// Returns the files that change when another commit is made or checked out.
fn head_files(root: &Path) -> Vec<String> {
    let branch = git(root, &["symbolic-ref", "HEAD"]);
    let names = ["HEAD", "logs/HEAD", "reftable/tables.list"].into_iter().chain(branch.as_deref());
    names
        .filter_map(|name| Some(root.join(git(root, &["rev-parse", "--git-path", name])?)))
        .filter(|path| path.is_file())
        .filter_map(|path| path.into_os_string().into_string().ok())
        .collect()
}

fn git(root: &Path, args: &[&str]) -> Option<String> {
    let output = Command::new("git")
        .args(["--git-dir=.git", "--no-optional-locks"])
        .args(args)
        .current_dir(root)
        .output()
        .ok()?;
    output.status.success().then(|| String::from_utf8_lossy(&output.stdout).trim().to_owned())
}
