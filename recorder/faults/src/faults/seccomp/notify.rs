//! Receives the kernel's notifications of calls, and continues the calls.

use std::io;
use std::os::fd::{AsFd, AsRawFd, BorrowedFd, OwnedFd};

use libc::{seccomp_notif, seccomp_notif_resp};

/// The descriptor at which the calls under one filter wait.
#[derive(Debug)]
pub(crate) struct Listener(OwnedFd);

impl From<OwnedFd> for Listener {
    fn from(listener: OwnedFd) -> Self {
        Self(listener)
    }
}

impl AsFd for Listener {
    fn as_fd(&self) -> BorrowedFd<'_> {
        self.0.as_fd()
    }
}

impl Listener {
    /// Waits for the next call and returns the kernel's id of it; `None` when its process has just been killed or was
    /// interrupted by a signal.
    pub(crate) fn receive(&self) -> io::Result<Option<u64>> {
        // SAFETY: the structure is plain numbers. The kernel wants them all 0.
        let mut notification: seccomp_notif = unsafe { std::mem::zeroed() };
        // SAFETY: the structure lives through the call, which writes into it; its size is part of the request's number.
        let result =
            unsafe { libc::ioctl(self.0.as_raw_fd(), libc::SECCOMP_IOCTL_NOTIF_RECV as _, &raw mut notification) };
        if result < 0 {
            let error = io::Error::last_os_error();
            return match error.raw_os_error() {
                Some(libc::ENOENT | libc::EINTR) => Ok(None),
                _ => Err(error),
            };
        }
        Ok(Some(notification.id))
    }

    /// Continues a call. Returns false when the call no longer exists: its process was killed or, on kernels before
    /// 5.19, a signal has restarted it. The kernel checks the id, so this needs no check before
    /// (`SECCOMP_IOCTL_NOTIF_ID_VALID`).
    pub(crate) fn release(&self, id: u64) -> io::Result<bool> {
        let flags = libc::SECCOMP_USER_NOTIF_FLAG_CONTINUE as u32;
        let mut response = seccomp_notif_resp { id, val: 0, error: 0, flags };
        loop {
            // SAFETY: the structure lives through the call, which reads it; its size is part of the request's number.
            let result =
                unsafe { libc::ioctl(self.0.as_raw_fd(), libc::SECCOMP_IOCTL_NOTIF_SEND as _, &raw mut response) };
            if result == 0 {
                return Ok(true);
            }
            let error = io::Error::last_os_error();
            match error.raw_os_error() {
                Some(libc::ENOENT) => return Ok(false),
                Some(libc::EINTR) => {}
                _ => return Err(error),
            }
        }
    }
}
