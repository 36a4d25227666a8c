//! Client for the Docker engine: finds and creates clusters of containers, and starts sidecars beside them.
//!
//! All communication with the engine is in this module. Everything created here has [`labels`], so that it can be
//! identified, and removed after its recorder was killed. Other containers, networks and volumes are never changed.

mod calls;
mod cleanup;
mod cluster_lock;
mod clusters;
mod control;
mod cpu;
mod down;
mod engine;
mod find;
mod helper_image;
pub mod image;
mod labels;
pub mod logs;
mod naming;
mod pinned;
mod ports;
mod session;
mod settings;
pub mod sidecar;
mod state;
mod up;

pub use cluster_lock::ClusterLock;
pub use clusters::Selection;
pub use cpu::CpuLimit;
pub use down::Removed;
pub use engine::Engine;
pub use find::{FoundCluster, Listed, MemberContainer, Owner};
pub use naming::Naming;
pub use pinned::PinnedContainers;
pub use ports::PublishPorts;
pub use session::SessionLabel;
pub use sidecar::{Capability, Role, Sidecar, SidecarNetwork, SidecarSpec};
pub use state::{ContainerState, Status};
pub use up::UpSpec;
