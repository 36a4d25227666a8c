//! Tests the Docker client without an engine.
//!
//! Cargo builds a package's programs only for its integration tests, so these also give `cargo test` its recorder.

mod docker;

use std::io::{Read, Write};
use std::net::{Ipv4Addr, TcpListener};
use std::os::unix::net::UnixListener;

use docker::{connect_to, message};
use recorder_faults::docker::{Engine, Naming};

#[test]
fn no_engine_is_told_with_what_to_do() {
    message(
        connect_to("unix:///nonexistent/docker.sock"),
        &["unix:///nonexistent/docker.sock", "no Docker engine", "start Docker"],
    );
    let place = tempfile::tempdir().unwrap();
    let socket = place.path().join("docker.sock");
    drop(UnixListener::bind(&socket).unwrap());
    message(connect_to(&format!("unix://{}", socket.display())), &["refused", "start Docker", "--cluster sandbox"]);
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).unwrap();
    let over_network = format!("tcp://{}", listener.local_addr().unwrap());
    message(connect_to(&over_network), &[&over_network, "this machine", "unset DOCKER_HOST"]);
}

#[test]
fn a_socket_without_permission_is_told_with_what_to_do() {
    use std::os::unix::fs::PermissionsExt;
    let place = tempfile::tempdir().unwrap();
    std::fs::set_permissions(place.path(), std::fs::Permissions::from_mode(0o755)).unwrap();
    let socket = place.path().join("docker.sock");
    let _listener = UnixListener::bind(&socket).unwrap();
    std::fs::set_permissions(&socket, std::fs::Permissions::from_mode(0o000)).unwrap();
    let host = format!("unix://{}", socket.display());
    // Root may use any socket, so the test uses a thread that switches to the user `nobody`.
    let trying = std::thread::spawn(move || {
        if std::os::unix::net::UnixStream::connect(&socket).is_ok() {
            // SAFETY: the raw call changes this thread alone, and needs no memory.
            assert_eq!(unsafe { libc::syscall(libc::SYS_setresuid, 65_534, 65_534, 65_534) }, 0);
        }
        message(connect_to(&host), &["usermod -aG docker", "--cluster sandbox"]);
    });
    trying.join().unwrap();
}

#[test]
fn an_engine_that_is_too_old_or_none_is_told() {
    const OLD: &str = r#"{"Version":"19.03.15","ApiVersion":"1.40"}"#;
    message(connect_to(&answering(&[OLD, OLD])), &["too old", "19.03.15", "1.40", "20.10"]);
    message(connect_to(&answering(&["what?"])), &["Docker API", "DOCKER_HOST"]);
}

/// A stub, because Podman leaves this state by itself moments later.
#[test]
fn stopped_container_of_podman_is_not_an_error() {
    const CONTAINERS: &str = r#"[{"Id":"1","Names":["/web"],"Image":"nginx","State":"stopped"}]"#;
    const VERSION: &str = r#"{"Version":"5.4.2","ApiVersion":"1.41"}"#;
    let host = answering(&[VERSION, VERSION, "{}", CONTAINERS]);
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    let cluster =
        runtime.block_on(async { Engine::connect_to(Some(&host)).await?.find_cluster(&Naming::etcd()).await });
    assert!(cluster.unwrap().is_none());
}

/// Opens a socket that gives these responses in turn. The client asks for the version twice, first to negotiate it.
fn answering(bodies: &'static [&'static str]) -> String {
    let place = tempfile::tempdir().unwrap().keep();
    let socket = place.join("docker.sock");
    let listener = UnixListener::bind(&socket).unwrap();
    std::thread::spawn(move || {
        // The first connection only tests whether the engine accepts one.
        for body in [""].iter().chain(bodies) {
            let (mut stream, _) = listener.accept().unwrap();
            let _ = stream.read(&mut [0; 4096]);
            let _ = write!(
                stream,
                "HTTP/1.1 200 OK\r\nContent-Type: application/json\r\nContent-Length: {}\r\nConnection: close\r\n\r\n{body}",
                body.len()
            );
        }
        let _ = std::fs::remove_dir_all(place);
    });
    format!("unix://{}", socket.display())
}
