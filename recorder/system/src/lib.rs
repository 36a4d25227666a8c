//! Access to the operating system: clocks, signals, programs, messages.

pub mod address;
pub mod clock;
pub mod container;
pub mod cpus;

pub mod data_dir;

pub mod error;
pub mod etcd_flags;
pub mod etcd_version;
pub mod file_system;
pub mod fsync_probe;
pub mod host_info;
pub mod interference;
pub mod log_tail;
pub mod messages;
pub mod open_files;
pub mod process_stat;
pub mod programs;
pub mod proxy;
pub mod reporter;
pub mod runtime_folder;
pub mod scheduling;
pub mod shell;
pub mod signals;
pub mod stall_detector;
pub mod subprocess;

pub mod units;

use std::net::{IpAddr, UdpSocket};

use tokio::runtime::{Builder, Runtime};

pub use terminal_text::printable;

/// Locks a mutex. Nothing that the recorder keeps in one is left half changed by a panic.
pub fn lock<T: ?Sized>(mutex: &std::sync::Mutex<T>) -> std::sync::MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(std::sync::PoisonError::into_inner)
}

/// Returns a runtime that runs its tasks on the current thread.
pub fn runtime() -> error::Result<Runtime> {
    let runtime = Builder::new_current_thread().enable_all().build();
    runtime.map_err(|error| error::Error::environment(format!("cannot start the async runtime: {error}")))
}

/// Whether an address belongs to this process's network namespace.
pub fn is_own_address(address: IpAddr) -> bool {
    // The kernel binds sockets only to its own addresses.
    address.is_loopback() || UdpSocket::bind((address, 0)).is_ok()
}

/// Default port of members for clients.
pub const CLIENT_PORT: u16 = 2379;
/// Default port of members for other members.
pub const PEER_PORT: u16 = 2380;
