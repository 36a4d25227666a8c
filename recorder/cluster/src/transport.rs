//! Connections and requests to etcd. Measured requests go through [`unary`], all others through etcd-client.

pub mod addresses;
pub mod balancer;
mod channel;
pub mod client;
pub mod http;
mod http2_stream;
pub mod login;
mod pings;
pub mod sockets;
pub mod unary;

pub use client::{client, client_with_keepalive};
