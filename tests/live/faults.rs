//! Faults and maintenance: their effects, their evidence and their removal.

mod bursts;
mod combined;
mod fault_evidence;
mod fault_kinds;
mod ipv6;
mod killed_processes;
mod maintenance;
mod restarts;
mod shaper;
