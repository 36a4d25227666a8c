//! Prepares links for netem faults, and shows and removes what recorders left on them.

use std::net::Ipv4Addr;

use recorder_system::error::{Error, Result};
use serde::Deserialize;

use super::{IFB, Place};
use crate::faults::protocol::Way;
use crate::faults::tools::Tool;

/// Handle of the recorder's `prio` qdisc.
pub(super) const ROOT: &str = "1a66:";
/// The kernel's handle for the qdisc of received packets.
pub(super) const INGRESS: &str = "ffff:";
/// Maximum number of faults in a run: a `prio` qdisc has at most 16 bands, one of which is the default band.
pub const FAULTS_MAX: u16 = 15;
/// Link on which the mechanism is tried.
const TRIAL: &str = "laggard-try";

/// Returns `tc` or `ip`, both of iproute2.
///
/// # Errors
/// An environment error that says what to install.
pub(super) fn tool(name: &str) -> Result<Tool> {
    Tool::find(name, &["-batch", "-"]).ok_or_else(|| {
        Error::environment(format!("netem faults need `{name}`, which is not on PATH"))
            .hint("install it with `sudo apt install iproute2`")
    })
}

/// Checks that the programs are installed.
///
/// # Errors
/// An environment error that says what to install.
pub fn check_programs() -> Result<()> {
    tool("tc").and(tool("ip")).map(drop)
}

/// Tries netem on an unused link, with everything that a fault on sent packets needs. This also makes the kernel load
/// its modules before the window instead of at its edge.
pub fn try_here() -> Result<()> {
    let (tc, ip) = (tool("tc")?, tool("ip")?);
    let place = Place { link: TRIAL.to_owned(), at: 0, number: 0, way: Way::Egress };
    let tried = ip.run(&format!("link add {TRIAL} type ifb")).and_then(|()| {
        let tried = tc.run(&format!(
            "qdisc add dev {TRIAL} root handle {ROOT} prio\nqdisc add {} netem delay 1ms\n\
             filter add {} u32 match u32 0 0 flowid {ROOT}1",
            place.qdisc(),
            place.filters()
        ));
        ip.run(&format!("link del {TRIAL}")).and(tried)
    });
    tried.map_err(|error| {
        Error::environment(error)
            .context("netem is not available")
            .hint("check that the kernel has the sch_netem module")
    })
}

/// Qdiscs that must be in place before traffic is measured. Dropping the value removes them.
#[derive(Debug)]
pub struct Tree {
    tc: Tool,
    link: String,
}

impl Tree {
    /// Adds the `prio` qdisc to the link that has `address`, with a band for each fault, and a qdisc from which
    /// received packets can be redirected.
    ///
    /// # Errors
    /// A run error when something else is there already, or the kernel refuses.
    pub fn install(address: Ipv4Addr, faults: u16) -> Result<Self> {
        if !(1..=FAULTS_MAX).contains(&faults) {
            return Err(Error::run(format!(
                "netem supports at most {FAULTS_MAX} faults per run, but this run has {faults}"
            )));
        }
        let (tc, link) = (tool("tc")?, link_of(address)?);
        let found = qdiscs(&tc, &link)?;
        let has_ours = found.iter().any(|qdisc| qdisc.root && qdisc.handle == ROOT);
        if let Some(other) = found.iter().find(|qdisc| qdisc.is_added() && !has_ours) {
            return Err(Error::run(format!(
                "interface {link} ({address}) has a {} qdisc that Laggard did not add and that would distort the \
                 results",
                other.kind
            ))
            .hint(format!(
                "inspect it with `recorder faults show` and remove it with `recorder faults clear --all`; on a \
                 remote host, run `tc qdisc del dev {link} root`"
            )));
        }
        let tree = Self { tc, link };
        if has_ours {
            // Left by a recorder whose fault process was killed.
            tree.remove();
        }
        // All sixteen priorities go to the default band, which is the last one.
        let default_band = vec![faults.to_string(); 16].join(" ");
        let link = &tree.link;
        tree.tc.run(&format!(
            "qdisc add dev {link} root handle {ROOT} prio bands {} priomap {default_band}\n\
             qdisc add dev {link} handle {INGRESS} ingress",
            faults + 1
        ))?;
        Ok(tree)
    }

    /// Removes the recorder's qdiscs from the link; missing ones are no error.
    fn remove(&self) {
        let _ = self.tc.run(&format!("qdisc del dev {} root handle {ROOT}", self.link));
        let _ = self.tc.run(&format!("qdisc del dev {} ingress", self.link));
        if let Ok(ip) = tool("ip") {
            for ifb in links().unwrap_or_default().iter().filter(|name| name.starts_with(IFB)) {
                let _ = ip.run(&format!("link del {ifb}"));
            }
        }
    }
}

impl Drop for Tree {
    fn drop(&mut self) {
        self.remove();
    }
}

/// Returns the names of all links in this namespace.
fn links() -> Result<Vec<String>> {
    let names = nix::net::if_::if_nameindex()
        .map_err(|errno| Error::run(format!("cannot list network interfaces: {errno}")))?;
    Ok(names.to_slice().iter().map(|link| link.name().to_string_lossy().into_owned()).collect())
}

/// Returns the name of the link that has an address.
pub(super) fn link_of(address: Ipv4Addr) -> Result<String> {
    let failed = |problem: String| Error::run(format!("cannot find the network interface for {address}: {problem}"));
    let mut all = nix::ifaddrs::getifaddrs().map_err(|errno| failed(errno.to_string()))?;
    let has_it = all.find(|link| link.address.and_then(|found| Some(found.as_sockaddr_in()?.ip())) == Some(address));
    has_it.map(|link| link.interface_name).ok_or_else(|| failed("no interface has this address".into()))
}

/// A qdisc as reported by `tc -s -j`.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
pub(super) struct Qdisc {
    /// Kind, as in `netem`.
    kind: String,
    /// Handle, as in `1a66:`; `0:` for qdiscs that the kernel creates by itself.
    pub(super) handle: String,
    /// Whether it is the link's root qdisc.
    #[serde(default)]
    root: bool,
    /// Bytes that it passed on.
    #[serde(default)]
    pub(super) bytes: u64,
    /// Packets that it passed on.
    #[serde(default)]
    pub(super) packets: u64,
    /// Packets that it dropped.
    #[serde(default)]
    pub(super) drops: u64,
    /// Packets waiting in it.
    #[serde(default)]
    pub(super) qlen: u64,
}

impl Qdisc {
    /// Whether it was added by a program, and is not the kernel's default.
    fn is_added(&self) -> bool {
        self.handle != "0:"
    }
}

/// Returns the qdiscs on a link, with their counters.
pub(super) fn qdiscs(tc: &Tool, link: &str) -> Result<Vec<Qdisc>> {
    let text = tc.output(&["-s", "-j", "qdisc", "show", "dev", link])?;
    serde_json::from_str(&text).map_err(|error| tc.failed(format!("cannot parse the output {text:?}: {error}")))
}

/// Lists the qdiscs on the links of this namespace that the kernel did not create by itself, one a line, as `tc` shows
/// them.
pub fn show() -> Result<Vec<String>> {
    let text = tool("tc")?.output(&["-s", "qdisc", "show"])?;
    let mut is_added = false;
    let lines = text.lines().filter(|line| {
        if let Some(rest) = line.strip_prefix("qdisc ") {
            is_added = rest.split(' ').nth(1).is_some_and(|handle| handle != "0:");
        }
        is_added
    });
    Ok(lines.map(str::to_owned).collect())
}

/// Whether the only qdiscs among these lines of [`show`] are a [`Tree`], which every possible target has throughout a run.
pub fn is_only_prepared(lines: &[String]) -> bool {
    let mut handles = lines.iter().filter_map(|line| line.strip_prefix("qdisc ")?.split(' ').nth(1));
    handles.clone().any(|handle| handle == ROOT) && handles.all(|handle| handle == ROOT || handle == INGRESS)
}

/// Removes the recorder's qdiscs from all links of this namespace and, with `all`, every other added qdisc. Returns
/// what was removed.
pub fn clear(all: bool) -> Result<Vec<String>> {
    let (tc, ip) = (tool("tc")?, tool("ip")?);
    let mut removed = Vec::new();
    for name in links()? {
        if name.starts_with(IFB) || name == TRIAL {
            ip.run(&format!("link del {name}"))?;
            removed.push(format!("link {name}"));
            continue;
        }
        let found = qdiscs(&tc, &name)?;
        // All ingress qdiscs have the same handle; the recorder's is on a link that also has the recorder's root qdisc.
        let is_ours = found.iter().any(|qdisc| qdisc.handle == ROOT);
        for qdisc in found.iter().filter(|qdisc| qdisc.is_added()) {
            let place = match (qdisc.root, qdisc.kind.as_str()) {
                (true, _) => "root",
                (false, "ingress" | "clsact") => qdisc.kind.as_str(),
                // Removed together with its root.
                _ => continue,
            };
            if all || qdisc.handle == ROOT || is_ours && qdisc.handle == INGRESS {
                tc.run(&format!("qdisc del dev {name} {place}"))?;
                removed.push(format!("qdisc {} {} on {name}", qdisc.kind, qdisc.handle));
            }
        }
    }
    Ok(removed)
}
