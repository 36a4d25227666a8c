//! Programs between clients and members: etcd's gateway and grpc-proxy, and a plain forwarder.

use std::io::{self, Read};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use crate::processes::wait_until;
use crate::user_home::etcdctl;

/// Returns a port of the loopback that is free now.
///
/// # Panics
/// When there is none.
pub fn free_port() -> u16 {
    TcpListener::bind("127.0.0.1:0").and_then(|listener| listener.local_addr()).expect("a port is free").port()
}

/// A process of etcd, which is killed when the value is dropped.
#[derive(Debug)]
pub struct EtcdProcess {
    child: Child,
    /// Where clients reach it.
    pub endpoint: String,
}

impl EtcdProcess {
    /// Starts etcd with arguments that are separated by spaces, and waits until it responds at `endpoint`.
    ///
    /// # Panics
    /// When it does not.
    pub fn start(arguments: &str, endpoint: String) -> Self {
        let mut etcd = Command::new("etcd");
        etcd.args(arguments.split_whitespace()).env_remove("ETCD_VERSION");
        let child = etcd.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null()).spawn().expect("etcd starts");
        let process = Self { child, endpoint };
        wait_until("etcd responds", Duration::from_secs(30), || etcdctl(&process.endpoint, "get key").code == Some(0));
        process
    }

    /// Starts `etcd gateway` or `etcd grpc-proxy` in front of these members.
    pub fn proxy(kind: &str, members: &[String]) -> Self {
        let endpoint = format!("127.0.0.1:{}", free_port());
        Self::start(&format!("{kind} start --endpoints {} --listen-addr {endpoint}", members.join(",")), endpoint)
    }
}

impl Drop for EtcdProcess {
    fn drop(&mut self) {
        // An error means that it has exited.
        let _ = self.child.kill().and_then(|()| self.child.wait());
    }
}

/// Forwards connections that begin with `prefix` to the first of `members` that accepts them, until the tests end.
/// Returns its address.
///
/// # Panics
/// When it cannot listen.
pub fn forward(members: &[String], prefix: &'static [u8]) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").expect("a port is free");
    let address = listener.local_addr().expect("it is bound").to_string();
    let members = members.to_vec();
    std::thread::spawn(move || {
        for client in listener.incoming().flatten() {
            if let Some(member) = members.iter().find_map(|member| TcpStream::connect(member).ok()) {
                std::thread::spawn(move || relay(&client, &member, prefix));
            }
        }
    });
    address
}

/// Forwards connections to a member, and replaces `old` by `new` in what the member sends. Returns its address.
///
/// # Panics
/// When it cannot listen, or the two differ in length.
pub fn forward_replacing(member: &str, old: &str, new: &str) -> String {
    assert_eq!(old.len(), new.len(), "the messages state their lengths");
    let listener = TcpListener::bind("127.0.0.1:0").expect("a port is free");
    let address = listener.local_addr().expect("it is bound").to_string();
    let [member, old, new] = [member, old, new].map(str::to_owned);
    std::thread::spawn(move || {
        for client in listener.incoming().flatten() {
            let Ok(member) = TcpStream::connect(&member) else { continue };
            let responses =
                Replacing { inner: member.try_clone().expect("a socket"), old: old.clone(), new: new.clone() };
            std::thread::spawn(move || {
                std::thread::scope(|scope| {
                    scope.spawn(|| copy(responses, &client));
                    copy(&client, &member);
                });
            });
        }
    });
    address
}

/// Replaces text within each read, which holds a small response whole.
struct Replacing {
    inner: TcpStream,
    old: String,
    new: String,
}

impl Read for Replacing {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let length = self.inner.read(buffer)?;
        for start in 0..length {
            if buffer[start..length].starts_with(self.old.as_bytes()) {
                buffer[start..start + self.new.len()].copy_from_slice(self.new.as_bytes());
            }
        }
        Ok(length)
    }
}

fn relay(mut client: &TcpStream, member: &TcpStream, prefix: &[u8]) -> io::Result<()> {
    let mut start = vec![0; prefix.len()];
    client.read_exact(&mut start)?;
    if start == prefix {
        client.set_nodelay(true).and_then(|()| member.set_nodelay(true))?;
        std::thread::scope(|scope| {
            scope.spawn(|| copy(member, client));
            copy(prefix.chain(client), member);
        });
    }
    Ok(())
}

fn copy(mut from: impl Read, mut to: &TcpStream) {
    // Either side may break the connection.
    let _ = io::copy(&mut from, &mut to);
    let _ = to.shutdown(Shutdown::Both);
}
