//! Installs the seccomp filter of a supervised process: its fsync and fdatasync calls, and no others, wait for a
//! supervisor.
//!
//! This runs between fork and exec, where code must neither allocate memory nor take locks.

use std::io;
use std::os::fd::{AsRawFd, BorrowedFd, FromRawFd, OwnedFd, RawFd};

use libc::sock_filter;

use super::serve::LISTENER;

/// The architecture whose calls are filtered, by its number in `linux/audit.h`; calls of others (32-bit programs) pass.
#[cfg(target_arch = "x86_64")]
const AUDIT_ARCH: Option<u32> = Some(0xc000_003e);
#[cfg(target_arch = "aarch64")]
const AUDIT_ARCH: Option<u32> = Some(0xc000_00b7);
#[cfg(not(any(target_arch = "x86_64", target_arch = "aarch64")))]
const AUDIT_ARCH: Option<u32> = None;

const CALL_OFFSET: u32 = std::mem::offset_of!(libc::seccomp_data, nr) as u32;
const ARCH_OFFSET: u32 = std::mem::offset_of!(libc::seccomp_data, arch) as u32;

const LOAD: u16 = (libc::BPF_LD | libc::BPF_W | libc::BPF_ABS) as u16;
const JUMP_IF_EQUAL: u16 = (libc::BPF_JMP | libc::BPF_JEQ | libc::BPF_K) as u16;
const RETURN: u16 = (libc::BPF_RET | libc::BPF_K) as u16;

/// Returns the filter's program.
const fn program(audit_arch: u32) -> [sock_filter; 7] {
    const fn load(offset: u32) -> sock_filter {
        sock_filter { code: LOAD, jt: 0, jf: 0, k: offset }
    }
    /// Returns an instruction that skips `then` instructions if the loaded value equals `value`, otherwise `otherwise`
    /// instructions.
    const fn skip_if(value: u32, then: u8, otherwise: u8) -> sock_filter {
        sock_filter { code: JUMP_IF_EQUAL, jt: then, jf: otherwise, k: value }
    }
    const fn answer(action: u32) -> sock_filter {
        sock_filter { code: RETURN, jt: 0, jf: 0, k: action }
    }
    [
        load(ARCH_OFFSET),
        skip_if(audit_arch, 0, 3),
        load(CALL_OFFSET),
        skip_if(libc::SYS_fsync as u32, 2, 0),
        skip_if(libc::SYS_fdatasync as u32, 1, 0),
        answer(libc::SECCOMP_RET_ALLOW),
        answer(libc::SECCOMP_RET_USER_NOTIF),
    ]
}

/// Puts the calling thread, and everything that it starts, under the filter permanently. Returns the listener at which
/// the calls wait. They fail with ENOSYS as soon as every copy of the listener is closed.
///
/// # Errors
/// The system's error; EBUSY when the thread already has another filter with a listener.
pub(crate) fn install() -> io::Result<OwnedFd> {
    let Some(audit_arch) = AUDIT_ARCH else { return Err(io::Error::from_raw_os_error(libc::ENOSYS)) };
    let mut instructions = program(audit_arch);
    let filter = libc::sock_fprog { len: instructions.len() as u16, filter: instructions.as_mut_ptr() };
    // The kernel requires this before it accepts filters from unprivileged processes.
    nix::sys::prctl::set_no_new_privs()?;
    // Without SPEC_ALLOW, kernels before 5.16 add CPU mitigations that the members of a baseline do not pay for.
    let listening = libc::SECCOMP_FILTER_FLAG_NEW_LISTENER | libc::SECCOMP_FILTER_FLAG_SPEC_ALLOW;
    // Keeps signals, of which Go's runtime sends many, from restarting a call that the supervisor has received. Kernels
    // before 5.19 do not support the flag.
    let undisturbed = listening | libc::SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV;
    let with = |flags: libc::c_ulong| -> io::Result<OwnedFd> {
        // SAFETY: the program lives through the call, which copies it.
        let fd = unsafe { libc::syscall(libc::SYS_seccomp, libc::SECCOMP_SET_MODE_FILTER, flags, &raw const filter) };
        // SAFETY: the kernel has just made it, and it has no other owner.
        if fd < 0 { Err(io::Error::last_os_error()) } else { Ok(unsafe { OwnedFd::from_raw_fd(fd as RawFd) }) }
    };
    match with(undisturbed) {
        Err(error) if error.raw_os_error() == Some(libc::EINVAL) => with(listening),
        result => result,
    }
}

/// Sends a listener over a Unix socket and closes the sender's copy. No process but the supervisor may have it open:
/// otherwise a member whose supervisor has ended would hang instead of ending.
///
/// # Errors
/// The system's error; EPIPE when the supervisor is gone.
pub(crate) fn hand_over(listener: OwnedFd, socket: BorrowedFd<'_>) -> io::Result<()> {
    /// Buffer for one control message with one descriptor, aligned as the kernel requires.
    #[repr(C)]
    union Control {
        _aligned: libc::cmsghdr,
        bytes: [u8; 64],
    }
    // The message as JSON: a digit.
    let mut byte = b'0' + LISTENER;
    let mut part = libc::iovec { iov_base: (&raw mut byte).cast(), iov_len: 1 };
    let mut control = Control { bytes: [0; 64] };
    let fd_bytes = size_of::<RawFd>() as u32;
    // SAFETY: a msghdr of zeros is valid. The control message fits its room, and everything lives through the call.
    let sent = unsafe {
        let mut message: libc::msghdr = std::mem::zeroed();
        message.msg_iov = &raw mut part;
        message.msg_iovlen = 1;
        message.msg_control = (&raw mut control).cast();
        message.msg_controllen = libc::CMSG_SPACE(fd_bytes) as _;
        let header = libc::CMSG_FIRSTHDR(&raw const message);
        (*header).cmsg_level = libc::SOL_SOCKET;
        (*header).cmsg_type = libc::SCM_RIGHTS;
        (*header).cmsg_len = libc::CMSG_LEN(fd_bytes) as _;
        libc::CMSG_DATA(header).cast::<RawFd>().write_unaligned(listener.as_raw_fd());
        libc::sendmsg(socket.as_raw_fd(), &raw const message, libc::MSG_NOSIGNAL)
    };
    if sent < 0 { Err(io::Error::last_os_error()) } else { Ok(()) }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the kernel's action for a program of these instructions.
    fn interpret(program: &[sock_filter], call: i64, arch: u32) -> u32 {
        let (mut at, mut value) = (0, 0);
        loop {
            let instruction = program[at];
            at += 1;
            match instruction.code {
                LOAD if instruction.k == CALL_OFFSET => value = call as u32,
                LOAD if instruction.k == ARCH_OFFSET => value = arch,
                JUMP_IF_EQUAL if value == instruction.k => at += usize::from(instruction.jt),
                JUMP_IF_EQUAL => at += usize::from(instruction.jf),
                RETURN => return instruction.k,
                other => panic!("instruction {other:#x}"),
            }
        }
    }

    #[test]
    fn only_the_two_calls_of_this_architecture_wait() {
        let (here, other) = (0xc000_003e, 0x4000_0003);
        let check =
            |call, arch, expected| assert_eq!(interpret(&program(here), call, arch), expected, "{call} {arch:#x}");
        check(libc::SYS_fsync, here, libc::SECCOMP_RET_USER_NOTIF);
        check(libc::SYS_fdatasync, here, libc::SECCOMP_RET_USER_NOTIF);
        check(libc::SYS_write, here, libc::SECCOMP_RET_ALLOW);
        check(libc::SYS_sync_file_range, here, libc::SECCOMP_RET_ALLOW);
        // The same numbers mean other calls on another architecture.
        check(libc::SYS_fsync, other, libc::SECCOMP_RET_ALLOW);
        check(libc::SYS_fdatasync, other, libc::SECCOMP_RET_ALLOW);
    }
}
