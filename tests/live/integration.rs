//! Tests that need Docker, SSH servers, job schedulers or a virtual machine.

mod containers;
mod hosts;
mod netem;
mod schedulers;
