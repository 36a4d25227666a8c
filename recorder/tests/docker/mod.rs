//! Shared code of the tests with and without a Docker engine.

use recorder_faults::docker::Engine;

pub(crate) fn connect_to(host: &str) -> recorder_system::error::Result<Engine> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    runtime.block_on(Engine::connect_to(Some(host)))
}

pub(crate) fn message<T: std::fmt::Debug>(result: recorder_system::error::Result<T>, parts: &[&str]) -> String {
    let error = result.expect_err("this must fail");
    let text = error.to_string();
    for part in parts {
        assert!(text.contains(part), "{part:?} is not in: {text}");
    }
    text
}
