//! Reads TCP's own counters of a network namespace, which show that packets were duplicated or corrupted.

use run_folder::spec::Effect;

use crate::faults::protocol::Way;

/// Returns the kernel's TCP counters that show an effect of netem on packets in this direction: table and name. They
/// are read for effects that netem's own counters do not show.
pub(super) fn counters(effect: Effect, way: Way) -> &'static [(&'static str, &'static str)] {
    match (effect, way) {
        // Reports of a segment that was received twice (D-SACK, RFC 2883), from the other end and to it.
        (Effect::Duplicate { .. }, Way::Egress) => &[("TcpExt:", "TCPDSACKRecv")],
        (Effect::Duplicate { .. }, Way::Ingress) => &[("TcpExt:", "TCPDSACKOldSent"), ("TcpExt:", "TCPDSACKOfoSent")],
        // TCP drops segments with a wrong checksum, and they are sent again.
        (Effect::Corrupt { .. }, Way::Egress) => &[("Tcp:", "RetransSegs")],
        (Effect::Corrupt { .. }, Way::Ingress) => &[("Tcp:", "InCsumErrors"), ("Ip:", "InHdrErrors")],
        _ => &[],
    }
}

/// Returns the sum of the kernel's counters with these tables and names, since the calling thread's network namespace
/// was created; `None` if there are no names. Counters that this kernel does not have are 0.
pub(super) fn count(counters: &[(&str, &str)]) -> Option<u64> {
    let read = |name: &str| std::fs::read_to_string(format!("/proc/thread-self/net/{name}")).unwrap_or_default();
    (!counters.is_empty()).then(|| count_in(&(read("netstat") + &read("snmp")), counters))
}

/// Does so in a text in which a line of names is followed by a line of values, both starting with the table.
fn count_in(text: &str, counters: &[(&str, &str)]) -> u64 {
    let counter = |(table, name): &(&str, &str)| {
        let mut lines = text.lines().filter_map(|line| line.strip_prefix(table));
        let (names, values) = (lines.next()?, lines.next()?);
        let mut pairs = names.split_whitespace().zip(values.split_whitespace());
        pairs.find(|(found, _)| found == name)?.1.parse::<u64>().ok()
    };
    counters.iter().filter_map(counter).sum()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_kernel_has_the_counters_that_show_effects() {
        let read = |name: &str| std::fs::read_to_string(format!("/proc/thread-self/net/{name}")).unwrap();
        let text = read("netstat") + &read("snmp");
        for effect in [Effect::Duplicate { duplicate_percent: 5.0 }, Effect::Corrupt { corrupt_percent: 5.0 }] {
            for (table, name) in [Way::Egress, Way::Ingress].into_iter().flat_map(|way| counters(effect, way)) {
                let has_it = |line: &str| line.starts_with(table) && line.split(' ').any(|word| word == *name);
                assert!(text.lines().any(has_it), "{table} {name}");
            }
        }
    }

    #[test]
    fn counters_are_read_by_their_names() {
        let text = "TcpExt: A TCPDSACKRecv\nTcpExt: 1 4\nIpExt: X\nIpExt: 9\nIp: Forwarding InHdrErrors\nIp: 1 5\n\
                    Udp: InCsumErrors\nUdp: 3\nTcp: InErrs InCsumErrors\nTcp: 7 8\n";
        assert_eq!(count_in(text, &[("TcpExt:", "TCPDSACKRecv")]), 4);
        assert_eq!(count_in(text, &[("Tcp:", "InCsumErrors"), ("Ip:", "InHdrErrors"), ("Ip:", "Missing")]), 13);
        assert_eq!(count(&[]), None);
    }
}
