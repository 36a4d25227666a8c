//! Writes rules for `iptables-restore` and `ip6tables-restore`, in the mangle table.

use itertools::Itertools;

use super::{Admitted, CHAIN_PREFIX, Chains, Family, Syntax};
use crate::faults::protocol::{Hook, Way};

/// The syntax of `iptables-restore` and `iptables-save`.
pub(super) const SYNTAX: Syntax = Syntax {
    change: &["--noflush", "-w", "5"],
    show: &["-c", "-t", "mangle"],
    create,
    admit,
    hook,
    unhook,
    remove,
    commands,
    matched: |shown, chains, number| matched(shown, &chains.name(number)),
    left_behind,
    clear,
};

/// Returns the program that users type for rules of this family.
pub(super) fn program(family: Family) -> &'static str {
    match family {
        Family::Ipv4 => "iptables",
        Family::Ipv6 => "ip6tables",
    }
}

fn transaction(lines: &str) -> String {
    format!("*mangle\n{lines}COMMIT\n")
}

fn create(chains: &Chains) -> String {
    let names = chains.lines(|number| format!(":{} - [0:0]", chains.name(number)));
    transaction(&(names + &chains.lines(|number| rule(chains, number))))
}

fn admit(Admitted { address, ports, sources }: &Admitted) -> String {
    let chain = format!("{CHAIN_PREFIX}-FIREWALL");
    let ports = ports.iter().join(",");
    let sources = sources.iter().join(",");
    transaction(&format!(
        ":{chain} - [0:0]\n\
         -A {chain} -s {sources} -j RETURN\n\
         -A {chain} -j DROP\n\
         -I INPUT ! -i lo -d {address} -p tcp -m multiport --dports {ports} -j {chain}\n"
    ))
}

fn hook(chains: &Chains) -> String {
    transaction(&chains.lines(|number| format!("-A {}", place(chains, number))))
}

fn unhook(chains: &Chains) -> String {
    transaction(&chains.lines(|number| format!("-D {}", place(chains, number))))
}

fn remove(chains: &Chains) -> String {
    let all = |command: &str| chains.lines(|number| format!("{command} {}", chains.name(number)));
    transaction(&(all("-F") + &all("-X")))
}

fn commands(chains: &Chains) -> String {
    let rules =
        chains.lines(|number| rule(chains, number)) + &chains.lines(|number| format!("-A {}", place(chains, number)));
    rules.lines().map(|line| format!("{} -t mangle {line}", program(chains.family))).join("\n")
}

fn rule(chains: &Chains, number: usize) -> String {
    let selector = &chains.selectors[number];
    let (own, others) = match selector.way {
        Way::Egress => ("-s", "-d"),
        Way::Ingress => ("-d", "-s"),
    };
    let peer = selector.peer.map_or_else(String::new, |peer| format!(" {others} {peer}"));
    let ports = selector.ports.iter().join(",");
    let packets = match (selector.hook, selector.way) {
        (Hook::Loopback, Way::Egress) => format!("-p tcp -m multiport --sports {ports}"),
        (Hook::Loopback, Way::Ingress) => format!("-p tcp -m multiport --dports {ports}"),
        _ if ports.is_empty() => format!("{own} {}{peer}", selector.address),
        _ => format!("{own} {}{peer} -p tcp -m multiport --ports {ports}", selector.address),
    };
    // With the bypass, packets pass when the fault process has died.
    let action = match selector.queued {
        true => format!("NFQUEUE --queue-num {} --queue-bypass", chains.queue(number)),
        false => "RETURN".to_owned(),
    };
    format!("-A {} {packets} -j {action}", chains.name(number))
}

/// Returns where a chain is hooked in.
fn place(chains: &Chains, number: usize) -> String {
    let place = match chains.selectors[number].hook {
        Hook::Forward => "FORWARD",
        Hook::Postrouting => "POSTROUTING",
        // A member's packets to itself never leave it.
        Hook::Prerouting => "PREROUTING ! -i lo",
        Hook::Input => "INPUT ! -i lo",
        Hook::Loopback => "INPUT -i lo",
        Hook::Link => unreachable!("a link has a qdisc and no chains"),
    };
    format!("{place} -j {}", chains.name(number))
}

/// Finds `[packets:bytes] -A CHAIN ...` in the output of `iptables-save -c`.
fn matched(save: &str, chain: &str) -> Option<(u64, u64)> {
    save.lines().find_map(|line| {
        let (counters, rule) = line.strip_prefix('[')?.split_once("] -A ")?;
        let (packets, bytes) = counters.split_once(':')?;
        (rule.split(' ').next()? == chain).then_some((packets.parse().ok()?, bytes.parse().ok()?))
    })
}

fn left_behind(save: &str, family: Family) -> Vec<String> {
    let ours = save.lines().filter(|line| line.contains(CHAIN_PREFIX) && line.contains("-A "));
    ours.map(|line| format!("{} -t mangle {line}", program(family))).collect()
}

/// Returns the lines that remove all of the recorder's rules and chains from a table saved by `iptables-save -c`, and
/// those chains.
fn clear(save: &str, family: Family) -> (String, Vec<String>) {
    let rules = save.lines().filter_map(|line| line.split_once("] -A ").map(|(_, rule)| rule));
    let hooks = rules.filter(|rule| rule.contains(&format!("-j {CHAIN_PREFIX}")));
    let chains = save.lines().filter_map(|line| line.strip_prefix(':')?.split(' ').next());
    let chains: Vec<_> = chains.filter(|chain| chain.starts_with(CHAIN_PREFIX)).collect();
    let lines = hooks.map(|hook| format!("-D {hook}\n"));
    let lines = lines.chain(chains.iter().map(|chain| format!("-F {chain}\n")));
    let lines: String = lines.chain(chains.iter().map(|chain| format!("-X {chain}\n"))).collect();
    let cleared = chains.iter().map(|chain| format!("{} chain {chain}", program(family))).collect();
    (if lines.is_empty() { lines } else { transaction(&lines) }, cleared)
}

#[cfg(test)]
mod tests {
    use std::net::Ipv4Addr;

    use super::*;
    use crate::faults::protocol::Selector;

    #[test]
    fn rules_say_exactly_what_is_hit() {
        let address = Ipv4Addr::new(10, 77, 1, 2);
        let (way, hooked) = (Way::Egress, Hook::Forward);
        let all = Selector { member: 1, address, peer: None, ports: vec![], way, hook: hooked, queued: true };
        let peers = Selector { ports: vec![2380, 12380], way: Way::Ingress, hook: Hook::Postrouting, ..all.clone() };
        let link = Selector { peer: Some(Ipv4Addr::new(10, 77, 2, 2)), ..peers.clone() };
        let chains = Chains::new(2, &[all.clone(), peers, link, Selector { queued: false, ..all }]);
        assert_eq!(rule(&chains, 0), "-A LAGGARD2-0 -s 10.77.1.2 -j NFQUEUE --queue-num 128 --queue-bypass");
        assert_eq!(
            rule(&chains, 1),
            "-A LAGGARD2-1 -d 10.77.1.2 -p tcp -m multiport --ports 2380,12380 -j NFQUEUE --queue-num 129 --queue-bypass"
        );
        assert_eq!(rule(&chains, 3), "-A LAGGARD2-3 -s 10.77.1.2 -j RETURN");
        assert!(rule(&chains, 2).starts_with("-A LAGGARD2-2 -d 10.77.1.2 -s 10.77.2.2 -p tcp"), "{}", rule(&chains, 2));
        let local = Selector { ports: vec![2379, 2380], hook: Hook::Loopback, ..chains.selectors[0].clone() };
        let chains_here = Chains::new(2, &[local]);
        let expected =
            "-A LAGGARD2-0 -p tcp -m multiport --sports 2379,2380 -j NFQUEUE --queue-num 20128 --queue-bypass";
        assert_eq!(rule(&chains_here, 0), expected);
        assert_eq!(place(&chains_here, 0), "INPUT -i lo -j LAGGARD2-0");
        let hooks = (place(&chains, 0), place(&chains, 1));
        assert_eq!(hooks, ("FORWARD -j LAGGARD2-0".into(), "POSTROUTING -j LAGGARD2-1".into()));
    }

    #[test]
    fn counters_are_read_from_the_right_rule() {
        let save = "*mangle\n:FORWARD ACCEPT [9:9]\n:LAGGARD1 - [0:0]\n[7:99] -A FORWARD -j LAGGARD1\n\
                    [5:70] -A LAGGARD1 -s 10.77.1.2/32 -j NFQUEUE\n[6:70] -A LAGGARD10 -j NFQUEUE\nCOMMIT\n";
        assert_eq!(matched(save, "LAGGARD1"), Some((5, 70)));
        assert_eq!(matched(save, "LAGGARD10"), Some((6, 70)));
        assert_eq!(matched(save, "LAGGARD2"), None);
    }

    #[test]
    fn what_is_cleared_is_ours_alone() {
        let save = "*mangle\n:FORWARD ACCEPT [9:9]\n:LAGGARD1-0 - [0:0]\n:OTHERS - [0:0]\n[7:99] -A FORWARD -j LAGGARD1-0\n\
                    [7:99] -A FORWARD -j OTHERS\n[5:70] -A LAGGARD1-0 -s 10.77.1.2/32 -j NFQUEUE\nCOMMIT\n";
        let (lines, cleared) = clear(save, Family::Ipv4);
        assert_eq!(lines, "*mangle\n-D FORWARD -j LAGGARD1-0\n-F LAGGARD1-0\n-X LAGGARD1-0\nCOMMIT\n");
        assert_eq!(cleared, ["iptables chain LAGGARD1-0"]);
        assert_eq!(clear("*mangle\n:FORWARD ACCEPT [9:9]\nCOMMIT\n", Family::Ipv4), (String::new(), Vec::new()));
    }
}
