//! Writes command lines that people run again.

pub use run_folder::shell::quoted;

/// Returns arguments without these options, all of which have a value.
pub fn without(arguments: Vec<String>, options: &[&str]) -> Vec<String> {
    let mut words = arguments.into_iter();
    let mut kept = Vec::new();
    while let Some(word) = words.next() {
        match word.split('=').next().filter(|name| options.contains(name)) {
            None => kept.push(word),
            Some(_) if word.contains('=') => {}
            Some(_) => drop(words.next()),
        }
    }
    kept
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn options_are_left_out_with_their_values() {
        let typed = ["run", "x", "--dir", "a b", "--etcd=3.7", "--etcd-flag", "max-wals=1"].map(str::to_owned);
        assert_eq!(without(typed.into(), &["--dir", "--etcd"]), ["run", "x", "--etcd-flag", "max-wals=1"]);
    }
}
