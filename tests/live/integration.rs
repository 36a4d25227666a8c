//! Tests that need Docker, SSH servers, job schedulers or a virtual machine.

mod arm;
mod containers;
mod hosts;
mod netem;
mod schedulers;
