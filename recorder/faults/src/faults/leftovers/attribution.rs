//! Tells which member each qdisc or rule of a namespace slows.

use std::net::Ipv4Addr;

use crate::faults::netem;

/// Whose packets a qdisc or a rule affects.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Slowed {
    /// The member in whose namespace it is.
    Local,
    /// The member with this address, because the queue shaper holds packets where they arrive.
    Sender(Ipv4Addr),
    /// None: it only prepares a fault.
    Nobody,
}

/// Attributes each line that [`super::show`] returned for one namespace.
pub fn attribute(lines: &[String]) -> impl Iterator<Item = (Slowed, &str)> {
    let qdiscs = if netem::is_only_prepared(lines) { Slowed::Nobody } else { Slowed::Local };
    lines.iter().map(move |line| (chain(line).map_or(qdiscs, |chain| attribute_chain(&chain, lines)), line.as_str()))
}

fn attribute_chain(name: &str, lines: &[String]) -> Slowed {
    let rules = lines.iter().filter(|line| chain(line).is_some_and(|other| other == name));
    let words: Vec<_> = rules.flat_map(|rule| rule.split(' ')).collect();
    let source = words.windows(2).find(|pair| matches!(pair[0], "-s" | "saddr"));
    let source = source.and_then(|pair| pair[1].trim_end_matches("/32").parse().ok());
    if words.iter().any(|word| word.eq_ignore_ascii_case("prerouting")) {
        source.map_or(Slowed::Local, Slowed::Sender)
    } else if words.iter().any(|word| word.eq_ignore_ascii_case("input")) {
        Slowed::Local
    } else {
        Slowed::Nobody
    }
}

/// Returns the recorder's chain that a rule is in or jumps to; `None` for a line about a qdisc.
fn chain(line: &str) -> Option<String> {
    match line.split(' ').collect::<Vec<_>>()[..] {
        ["nft", "rule", _, table, .., "jump", chain] | ["nft", "rule", _, table, chain, ..] => {
            Some(format!("{table} {chain}"))
        }
        [_, "-t", "mangle", _, "-A", "PREROUTING" | "INPUT", .., chain] | [_, "-t", "mangle", _, "-A", chain, ..] => {
            Some(chain.to_owned())
        }
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use rand::SeedableRng;
    use rand::seq::SliceRandom;
    use rand_xoshiro::Xoshiro256PlusPlus;

    use super::*;

    const PRIO: &str = "qdisc prio 1a66: dev eth0 root refcnt 2 bands 16";

    #[test]
    fn rules_belong_to_the_slowed_member_in_any_order() {
        let sender = Slowed::Sender(Ipv4Addr::new(172, 18, 0, 3));
        let mut expected = [
            (sender, "iptables -t mangle [9:90] -A PREROUTING ! -i lo -j LAGGARD0-1"),
            (sender, "iptables -t mangle [5:50] -A LAGGARD0-1 -s 172.18.0.3/32 -d 172.18.0.2/32 -j NFQUEUE"),
            (Slowed::Local, "iptables -t mangle [9:90] -A INPUT ! -i lo -j LAGGARD0-10"),
            (Slowed::Local, "iptables -t mangle [5:50] -A LAGGARD0-10 -s 172.18.0.3/32 -d 172.18.0.2/32 -j NFQUEUE"),
            (Slowed::Nobody, "iptables -t mangle [0:0] -A LAGGARD1-0 -s 172.18.0.4/32 -j NFQUEUE"),
            (sender, "nft rule ip laggard2 c0 ip saddr 172.18.0.3 counter packets 5 bytes 70 queue to 128"),
            (sender, "nft rule ip laggard2 prerouting iifname != \"lo\" jump c0"),
            (Slowed::Nobody, "nft rule ip laggard3 c0 ip saddr 172.18.0.3 counter packets 0 bytes 0 queue to 192"),
            (Slowed::Nobody, PRIO),
        ];
        for seed in 0..50 {
            expected.shuffle(&mut Xoshiro256PlusPlus::seed_from_u64(seed));
            let lines = expected.map(|(_, line)| line.to_owned());
            assert_eq!(attribute(&lines).collect::<Vec<_>>(), expected);
        }
    }

    #[test]
    fn only_the_recorders_empty_qdiscs_are_harmless() {
        let ingress = "qdisc ingress ffff: dev eth0 parent ffff:fff1";
        for (lines, expected) in [
            ([PRIO, ingress], Slowed::Nobody),
            ([PRIO, "qdisc netem 1a67: dev eth0 parent 1a66:1 limit 1000000 delay 50ms"], Slowed::Local),
            ([ingress, " Sent 0 bytes 0 pkt"], Slowed::Local),
        ] {
            assert!(attribute(&lines.map(str::to_owned)).all(|(slowed, _)| slowed == expected), "{lines:?}");
        }
    }
}
