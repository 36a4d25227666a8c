//! Writes rules for `nft`, in a table for each injection. Used on kernels without the modules of iptables, such as RHEL
//! 10's.

use std::collections::BTreeSet;

use itertools::Itertools;

use super::{Admitted, CHAIN_PREFIX, Chains, Family, Syntax};
use crate::faults::protocol::{Hook, Way};

/// The syntax of `nft`.
pub(super) const SYNTAX: Syntax = Syntax {
    change: &["-f", "-"],
    show: &["list", "ruleset"],
    create,
    admit,
    hook,
    unhook,
    remove,
    commands,
    matched,
    left_behind,
    clear,
};

/// Returns the family of tables, and the beginning of their names.
fn table_prefix(family: Family, prefix: &str) -> String {
    let family = if family == Family::Ipv4 { "ip" } else { "ip6" };
    format!("{family} {}", prefix.to_lowercase())
}

fn table(chains: &Chains) -> String {
    format!("{}{}", table_prefix(chains.family, chains.prefix), chains.injection)
}

fn create(chains: &Chains) -> String {
    let table = table(chains);
    let made = format!("add table {table}\n") + &chains.lines(|number| format!("add chain {table} c{number}"));
    made + &chains.lines(|number| rules(chains, number).join("\n"))
}

fn admit(Admitted { address, ports, sources }: &Admitted) -> String {
    let table = table_prefix(Family::Ipv4, CHAIN_PREFIX) + "_firewall";
    let ports = ports.iter().join(", ");
    let sources = sources.iter().join(", ");
    format!(
        "add table {table}\n\
         add chain {table} input {{ type filter hook input priority -150 ; }}\n\
         add rule {table} input iifname != \"lo\" ip daddr {address} tcp dport {{ {ports} }} ip saddr != {{ {sources} }} drop\n"
    )
}

/// Returns the rules of a chain. A port may be at either end, which takes two rules.
fn rules(chains: &Chains, number: usize) -> Vec<String> {
    let selector = &chains.selectors[number];
    let (own, others) = match selector.way {
        Way::Egress => ("saddr", "daddr"),
        Way::Ingress => ("daddr", "saddr"),
    };
    let peer = selector.peer.map_or_else(String::new, |peer| format!(" ip {others} {peer}"));
    let address = match selector.hook {
        Hook::Loopback => String::new(),
        _ => format!("ip {own} {}{peer}", selector.address),
    };
    // With the bypass, packets pass when the fault process has died.
    let action = match selector.queued {
        true => format!("counter queue flags bypass to {}", chains.queue(number)),
        false => "counter return".to_owned(),
    };
    let ports = selector.ports.iter().join(", ");
    let ends: &[&str] = match (selector.hook, selector.way) {
        (Hook::Loopback, Way::Egress) => &["sport"],
        (Hook::Loopback, Way::Ingress) => &["dport"],
        _ if ports.is_empty() => &[""],
        _ => &["sport", "dport"],
    };
    let matching = |end: &&str| if end.is_empty() { String::new() } else { format!(" tcp {end} {{ {ports} }}") };
    let rule = |end| format!("add rule {} c{number} {address}{} {action}", table(chains), matching(end));
    ends.iter().map(rule).collect()
}

/// Returns the kernel's name of a hook, and a match that excludes packets which do not count.
fn place(hook: Hook) -> (&'static str, &'static str) {
    match hook {
        Hook::Forward => ("forward", ""),
        Hook::Postrouting => ("postrouting", ""),
        // A member's packets to itself never leave it.
        Hook::Prerouting => ("prerouting", "iifname != \"lo\" "),
        Hook::Input => ("input", "iifname != \"lo\" "),
        Hook::Loopback => ("input", "iifname \"lo\" "),
        Hook::Link => unreachable!("a link has a qdisc and no chains"),
    }
}

fn places(chains: &Chains) -> BTreeSet<&'static str> {
    chains.selectors.iter().map(|selector| place(selector.hook).0).collect()
}

fn hook(chains: &Chains) -> String {
    let table = table(chains);
    let hooks = places(chains);
    let made =
        hooks.iter().map(|hook| format!("add chain {table} {hook} {{ type filter hook {hook} priority -150 ; }}\n"));
    let jump = |number: usize| {
        let (hook, but) = place(chains.selectors[number].hook);
        format!("add rule {table} {hook} {but}jump c{number}")
    };
    made.collect::<String>() + &chains.lines(jump)
}

fn unhook(chains: &Chains) -> String {
    let table = table(chains);
    places(chains).iter().map(|hook| format!("flush chain {table} {hook}\ndelete chain {table} {hook}\n")).collect()
}

fn remove(chains: &Chains) -> String {
    format!("delete table {}\n", table(chains))
}

fn commands(chains: &Chains) -> String {
    let all = create(chains) + &hook(chains);
    all.lines().map(|line| format!("nft {line}")).join("\n")
}

/// Returns the rules of the recorder's tables in the output of `nft list ruleset`: table, chain and rule.
fn ours(shown: &str, family: Family) -> impl Iterator<Item = (&str, &str, &str)> {
    let prefix = table_prefix(family, CHAIN_PREFIX);
    let (mut table, mut chain) = ("", "");
    shown.lines().filter_map(move |line| {
        let line = line.trim();
        if let Some(begun) = line.strip_suffix(" {") {
            match begun.split_once(' ') {
                Some(("table", name)) => table = name,
                Some(("chain", name)) => chain = name,
                _ => {}
            }
            return None;
        }
        let is_rule = !line.is_empty() && line != "}" && !line.starts_with("type ");
        (is_rule && table.starts_with(&prefix)).then_some((table, chain, line))
    })
}

fn matched(shown: &str, chains: &Chains, number: usize) -> Option<(u64, u64)> {
    let (own_table, own_chain) = (table(chains), format!("c{number}"));
    let of_chain = ours(shown, chains.family).filter(|(table, chain, _)| *table == own_table && *chain == own_chain);
    let counted = of_chain.filter_map(|(_, _, rule)| {
        let mut words = rule.split_once("counter packets ")?.1.split(' ');
        Some((words.next()?.parse::<u64>().ok()?, words.nth(1)?.parse::<u64>().ok()?))
    });
    counted.reduce(|(packets, bytes), (more, more_bytes)| (packets + more, bytes + more_bytes))
}

fn left_behind(shown: &str, family: Family) -> Vec<String> {
    ours(shown, family).map(|(table, chain, rule)| format!("nft rule {table} {chain} {rule}")).collect()
}

fn clear(shown: &str, family: Family) -> (String, Vec<String>) {
    let tables: BTreeSet<_> = ours(shown, family).map(|(table, ..)| table).collect();
    let lines = tables.iter().map(|table| format!("delete table {table}\n")).collect();
    (lines, tables.iter().map(|table| format!("nft table {table}")).collect())
}

#[cfg(test)]
mod tests {
    use std::net::Ipv4Addr;

    use super::*;
    use crate::faults::protocol::Selector;

    #[test]
    fn rules_say_exactly_what_is_hit() {
        let address = Ipv4Addr::new(10, 77, 1, 2);
        let all = Selector {
            member: 1,
            address,
            peer: None,
            ports: vec![],
            way: Way::Egress,
            hook: Hook::Forward,
            queued: true,
        };
        let peer = Some(Ipv4Addr::new(10, 77, 2, 2));
        let link = Selector { ports: vec![2380, 7001], peer, way: Way::Ingress, hook: Hook::Input, ..all.clone() };
        let chains = Chains::new(2, &[all, link]);
        assert_eq!(rules(&chains, 0), ["add rule ip laggard2 c0 ip saddr 10.77.1.2 counter queue flags bypass to 128"]);
        let both = rules(&chains, 1);
        assert_eq!(both.len(), 2, "either end may have the port");
        assert_eq!(
            both[1],
            "add rule ip laggard2 c1 ip daddr 10.77.1.2 ip saddr 10.77.2.2 tcp dport { 2380, 7001 } counter queue flags bypass to 129"
        );
        assert!(hook(&chains).ends_with("add rule ip laggard2 input iifname != \"lo\" jump c1\n"), "{}", hook(&chains));
    }

    #[test]
    fn counters_are_summed_over_the_rules_of_a_chain() {
        let shown = "table ip other {\n\tchain c0 {\n\t\tcounter packets 9 bytes 9 accept\n\t}\n}\ntable ip laggard2 {\n\tchain c0 {\n\
                     \t\tip saddr 10.77.1.2 tcp sport 2380 counter packets 5 bytes 70 queue flags bypass to 128\n\
                     \t\tip saddr 10.77.1.2 tcp dport 2380 counter packets 1 bytes 7 queue flags bypass to 128\n\t}\n\tchain forward {\n\
                     \t\ttype filter hook forward priority mangle; policy accept;\n\t\tjump c0\n\t}\n}\n";
        let chains = Chains::new(2, &[]);
        assert_eq!((matched(shown, &chains, 0), matched(shown, &chains, 1)), (Some((6, 77)), None));
        assert_eq!(left_behind(shown, Family::Ipv4).last().unwrap(), "nft rule ip laggard2 forward jump c0");
        assert_eq!(
            clear(shown, Family::Ipv4),
            ("delete table ip laggard2\n".to_owned(), vec!["nft table ip laggard2".to_owned()])
        );
        assert_eq!(clear("table ip other {\n}\n", Family::Ipv4), (String::new(), vec![]));
    }

    #[test]
    fn each_family_has_a_table_and_both_share_the_queue() {
        let selector = Selector {
            member: 0,
            address: Ipv4Addr::LOCALHOST,
            peer: None,
            ports: vec![2380],
            way: Way::Egress,
            hook: Hook::Loopback,
            queued: true,
        };
        let ipv4 = Chains::new(2, &[selector]);
        let ipv6 = ipv4.for_ipv6().unwrap();
        assert_eq!(
            rules(&ipv4, 0),
            ["add rule ip laggard2 c0  tcp sport { 2380 } counter queue flags bypass to 20128"]
        );
        assert_eq!(
            rules(&ipv6, 0),
            ["add rule ip6 laggard2 c0  tcp sport { 2380 } counter queue flags bypass to 20128"]
        );
        let shown = "table ip laggard2 {\n\tchain c0 {\n\t\ttcp sport 2380 counter packets 5 bytes 300 return\n\t}\n}\n\
                     table ip6 laggard2 {\n\tchain c0 {\n\t\ttcp sport 2380 counter packets 1 bytes 80 return\n\t}\n}\n";
        assert_eq!(matched(shown, &ipv4, 0), Some((5, 300)));
        assert_eq!(matched(shown, &ipv6, 0), Some((1, 80)));
        assert_eq!(clear(shown, Family::Ipv6).0, "delete table ip6 laggard2\n");
    }
}
