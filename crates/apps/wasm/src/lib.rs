//! Runs the web explorer's simulation as a WebAssembly module with no imports. The host side is
//! `web/src/simulation/wasm.ts`.
//!
//! The module and its host share one UTF-8 buffer. The host calls [`ottla_resize`], writes a request to
//! [`ottla_buffer`], calls [`ottla_handle`], and reads [`ottla_length`] bytes of reply from [`ottla_buffer`]. A panic
//! traps and leaves its message in the buffer; the instance must not be used after that.
//!
//! To keep the download small, the module has no compression codecs, regular expressions, random workloads, reports,
//! streams groups or descriptions of properties. Its only schema format is Avro, without logical types or tags.
#![allow(unsafe_code, reason = "exports need unmangled names; the ottla_ prefix prevents symbol collisions")]

use std::cell::RefCell;

use ottla_explorer::Session;

thread_local! {
    static BUFFER: RefCell<Vec<u8>> = const { RefCell::new(Vec::new()) };
    static SESSION: RefCell<Session> = {
        std::panic::set_hook(Box::new(|panic| BUFFER.set(panic.to_string().into_bytes())));
        RefCell::default()
    };
}

/// Replaces the buffer with `length_bytes` zero bytes.
#[unsafe(no_mangle)]
pub extern "C" fn ottla_resize(length_bytes: usize) {
    BUFFER.set(vec![0; length_bytes]);
}

/// Returns the buffer's address, which is valid until the buffer is resized or replaced.
#[unsafe(no_mangle)]
pub extern "C" fn ottla_buffer() -> *mut u8 {
    BUFFER.with_borrow_mut(Vec::as_mut_ptr)
}

/// Returns the buffer's length in bytes.
#[unsafe(no_mangle)]
pub extern "C" fn ottla_length() -> usize {
    BUFFER.with_borrow(Vec::len)
}

/// Handles the request in the buffer and replaces it with the reply.
#[unsafe(no_mangle)]
pub extern "C" fn ottla_handle() {
    let request = BUFFER.take();
    let reply = SESSION.with_borrow_mut(|session| session.handle(&String::from_utf8_lossy(&request)));
    BUFFER.set(reply.into_bytes());
}
