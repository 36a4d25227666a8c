//! Finds out what running members are: their identity, status, metrics and processes, or why they refuse this client.

pub mod endpoint_members;
pub(crate) mod identity;
pub mod local_process;
pub mod member_status;
pub mod metrics;
pub mod query;
pub mod refusal;
pub mod survey;
