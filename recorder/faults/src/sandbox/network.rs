//! Builds the sandbox's network: a router namespace (the recorder's own), and one namespace for every member and one
//! for the clients, each on a routed /30 to the router. Every packet between two of them passes the router, where
//! faults are placed.

use std::io::Write;
use std::net::Ipv4Addr;
use std::os::fd::{AsRawFd, FromRawFd, OwnedFd};
use std::os::unix::process::CommandExt;
use std::path::PathBuf;
use std::process::{Command, Stdio};

use nix::errno::Errno;
use nix::sched::{CloneFlags, setns, unshare};
use recorder_system::error::{Error, Result};

use super::offloads::Offloads;

/// A network namespace; it exists as long as this value or a process in it does.
#[derive(Debug)]
pub struct NetNamespace(OwnedFd);

impl NetNamespace {
    /// Creates an empty namespace.
    fn create() -> Result<Self> {
        // Unsharing moves the calling thread, so a temporary thread does it; the open file keeps the namespace.
        let made = std::thread::spawn(|| -> std::io::Result<OwnedFd> {
            unshare(CloneFlags::CLONE_NEWNET)?;
            Ok(std::fs::File::open("/proc/thread-self/ns/net")?.into())
        });
        match made.join() {
            Ok(Ok(fd)) => Ok(Self(fd)),
            Ok(Err(error)) => Err(network_error(format!("cannot create a network namespace: {error}"))),
            Err(_) => Err(network_error("a thread panicked while creating a network namespace")),
        }
    }

    /// Returns the namespace that a socket belongs to. Needs the right to administer that namespace.
    pub fn from_socket(socket: &impl AsRawFd) -> std::io::Result<Self> {
        /// From the kernel's `include/uapi/linux/sockios.h`.
        const SIOCGSKNS: libc::Ioctl = 0x894C;
        // SAFETY: the request takes no argument, and returns a new descriptor.
        unsafe { Ok(Self(OwnedFd::from_raw_fd(Errno::result(libc::ioctl(socket.as_raw_fd(), SIOCGSKNS))?))) }
    }

    /// Moves the calling thread into the namespace. Existing sockets stay in the old one.
    pub fn enter(&self) -> std::io::Result<()> {
        Ok(setns(&self.0, CloneFlags::CLONE_NEWNET)?)
    }

    /// Calls `task` on a temporary thread inside the namespace. Threads and programs that it starts stay there.
    pub fn run<T: Send>(&self, task: impl FnOnce() -> Result<T> + Send) -> Result<T> {
        std::thread::scope(|scope| {
            let thread = scope.spawn(|| {
                self.enter().map_err(|error| network_error(format!("cannot enter a network namespace: {error}")))?;
                task()
            });
            thread.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic))
        })
    }

    /// Makes `command` start inside the namespace.
    pub fn enter_on_exec(self: &std::sync::Arc<Self>, command: &mut Command) {
        let namespace = self.clone();
        // SAFETY: setns is a bare system call; it neither allocates nor locks.
        unsafe { command.pre_exec(move || namespace.enter()) };
    }
}

/// A host of the sandbox's network.
#[derive(Debug, Clone)]
pub struct Host {
    /// Its namespace.
    pub namespace: std::sync::Arc<NetNamespace>,
    /// Its address.
    pub address: Ipv4Addr,
}

/// The network of one cluster.
#[derive(Debug)]
pub struct Network {
    /// The members' hosts.
    pub members: Vec<Host>,
    /// The clients' host.
    pub client: Host,
}

/// Third byte of the clients' addresses; the members have their index.
const CLIENT_NET: u8 = 255;

impl Network {
    /// Builds the network for `nodes` members around the calling thread's namespace.
    pub fn build(nodes: u8) -> Result<Self> {
        enable_forwarding()?;
        let mut hosts = Vec::new();
        let mut router_batch = String::from("link set lo up\n");
        for net in (0..nodes).chain([CLIENT_NET]) {
            let namespace = std::sync::Arc::new(NetNamespace::create()?);
            // The recorder is pid 1 in the sandbox, so `ip` can open its file descriptor by this path.
            let path = format!("/proc/1/fd/{}", namespace.0.as_raw_fd());
            let link = router_link(net);
            router_batch += &format!(
                "link add {link} type veth peer name eth0 netns {path}\naddr add {}/30 dev {link}\nlink set {link} up\n",
                router_address(net)
            );
            hosts.push((net, Host { namespace, address: Ipv4Addr::new(10, 77, net, 2) }));
        }
        ip_batch(&router_batch, None)?;
        for (net, host) in &hosts {
            let batch = format!(
                "link set lo up\naddr add {}/30 dev eth0\nlink set eth0 gso_max_segs 1\nlink set eth0 up\nroute add default via {}\n",
                host.address,
                router_address(*net)
            );
            ip_batch(&batch, Some(host))?;
            offloads_off(host, "eth0", &router_link(*net))?;
        }
        let client = hosts.pop().expect("the loop above adds the client last").1;
        Ok(Self { members: hosts.into_iter().map(|(_, host)| host).collect(), client })
    }
}

/// Tests whether the calling thread's empty namespace can become a router.
pub fn try_here() -> Result<()> {
    enable_forwarding()?;
    ip_batch("link add trial type veth peer name eth0\n", None)
}

/// A new namespace may start with forwarding off.
fn enable_forwarding() -> Result<()> {
    std::fs::write("/proc/sys/net/ipv4/ip_forward", "1")
        .map_err(|error| network_error(format!("cannot enable IP forwarding: {error}")))
}

/// Finds the program that builds the network.
pub fn find_ip() -> Result<PathBuf> {
    recorder_system::programs::find("ip").ok_or_else(|| {
        Error::environment("the `ip` command is not on PATH")
            .hint("install iproute2 (Debian, Ubuntu: `sudo apt install iproute2`)")
    })
}

fn router_link(net: u8) -> String {
    format!("r{net}")
}

fn router_address(net: u8) -> Ipv4Addr {
    Ipv4Addr::new(10, 77, net, 1)
}

/// Runs `ip -batch` on `commands`, inside `host` or in the calling thread's namespace.
fn ip_batch(commands: &str, host: Option<&Host>) -> Result<()> {
    let mut ip = Command::new(find_ip()?);
    ip.args(["-batch", "-"]).stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::piped());
    if let Some(host) = host {
        host.namespace.enter_on_exec(&mut ip);
    }
    let mut run = || -> std::io::Result<std::process::Output> {
        let mut child = ip.spawn()?;
        child.stdin.take().expect("stdin is piped").write_all(commands.as_bytes())?;
        child.wait_with_output()
    };
    let output = run().map_err(|error| network_error(format!("cannot run `ip`: {error}")))?;
    if output.status.success() {
        return Ok(());
    }
    Err(network_error(format!("`ip` failed: {}", String::from_utf8_lossy(&output.stderr).trim())))
}

/// Switches offloads off at both ends of a link.
fn offloads_off(host: &Host, inner: &str, outer: &str) -> Result<()> {
    let failed = |error: std::io::Error| network_error(format!("cannot disable network offloads: {error}"));
    // The links disappear with the sandbox, so nothing has to be restored.
    Offloads::off(outer).map_err(failed)?.stay_off();
    host.namespace.run(|| Offloads::off(inner).map(Offloads::stay_off).map_err(failed))
}

fn network_error(problem: impl Into<Error>) -> Error {
    Error::environment(problem).context("sandbox network setup failed")
}
