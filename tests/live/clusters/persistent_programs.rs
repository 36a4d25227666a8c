//! Other programs that use a cluster that stays up, through its listeners or by `recorder exec`.

use std::io::{Read, Write};
use std::net::TcpStream;
use std::os::unix::process::ExitStatusExt;
use std::process::{Command, Stdio};
use std::time::Duration;

use end_to_end::processes::{mentioning, wait_until};
use end_to_end::requirements::has_user_namespaces;
use end_to_end::user_home::Home;
use end_to_end::{run, wrapped};
use nix::sys::signal::Signal;

const TIMEOUT: Duration = Duration::from_secs(30);

/// Runs `recorder up` after `ulimit` with these arguments. Returns its first listener and its messages.
fn up_with_ulimit(home: &Home, ulimit: &str) -> (String, String) {
    let mut shell = Command::new("sh");
    shell.args(["-c", &format!("ulimit {ulimit} && exec \"$@\""), "sh"]);
    let up = run(&mut wrapped(shell, &home.up_command(""))).expect_code(0);
    let (_, listener) = up.stdout.lines().next().unwrap().split_once("http://").unwrap();
    (listener.to_owned(), up.stderr)
}

/// Opens a connection and sends a request, after which it stays open.
fn send_request(listener: &str) -> TcpStream {
    let mut stream = TcpStream::connect(listener).unwrap();
    stream.set_read_timeout(Some(TIMEOUT)).unwrap();
    stream.write_all(b"GET /version HTTP/1.1\r\nHost: etcd\r\n\r\n").unwrap();
    stream
}

fn expect_response(mut stream: TcpStream) -> TcpStream {
    let mut status = [0; 12];
    stream.read_exact(&mut status).expect("the member responds");
    assert_eq!(&status, b"HTTP/1.1 200");
    stream
}

#[test]
fn listeners_take_as_many_connections_as_the_hard_limit_of_open_files_allows() {
    let home = Home::new();
    let (listener, stderr) = up_with_ulimit(&home, "-S -n 256");
    assert!(!stderr.contains("open files"), "{stderr}");
    let _open: Vec<_> = (0..400).map(|_| expect_response(send_request(&listener))).collect();
    home.recorder("down").expect_code(0);

    let (listener, stderr) = up_with_ulimit(&home, "-n 256");
    assert!(stderr.contains("only 64 concurrent") && stderr.contains("ulimit -Hn"), "{stderr}");
    let open: Vec<_> = (0..64).map(|_| expect_response(send_request(&listener))).collect();
    let waiting: Vec<_> = (0..60).map(|_| send_request(&listener)).collect();
    home.status(0);
    drop(open);
    waiting.into_iter().map(expect_response).for_each(drop);
}

#[test]
fn down_ends_the_programs_of_exec_and_no_others() {
    if !has_user_namespaces() {
        return;
    }
    for home in [Home::new(), Home::of_nobody()] {
        home.up("");
        // The folder in their arguments identifies the programs.
        let folder = home.place.path();
        let mut outside =
            Command::new("sh").args(["-c", "read line", "outside"]).stdin(Stdio::piped()).spawn().unwrap();
        let mut plain = home.command("exec --at etcd1 -- sh -c");
        let mut plain = plain.args(["read line", "plain"]).arg(folder).stdin(Stdio::piped()).spawn().unwrap();
        let script = r#"trap '' TERM; setsid sh -c 'sleep 100; true' orphan "$0" </dev/null >/dev/null 2>&1 &"#;
        run(home.command("exec -- sh -c").arg(script).arg(folder)).expect_code(0);
        wait_until("both are in the sandbox", TIMEOUT, || {
            let name = std::fs::read_to_string(format!("/proc/{}/comm", plain.id())).unwrap();
            name == "sh\n" && !mentioning(folder, "orphan").is_empty()
        });

        let down = home.recorder("down").expect_code(0);
        assert!(down.stderr.contains(&format!("sh ({})", plain.id())), "{}", down.stderr);
        assert_eq!(plain.wait().unwrap().signal(), Some(Signal::SIGTERM as i32));
        assert_eq!(mentioning(folder, "orphan"), [0; 0]);
        assert_eq!(outside.wait().unwrap().signal(), None);
        home.assert_nothing_left();
    }
}
