//! One world of the explorer as a WebAssembly module without imports. `web/src/world/wasm.ts` is the other side.
//!
//! The two sides share one buffer of UTF-8. The host calls [`ottla_resize`], writes a request to [`ottla_buffer`], calls [`ottla_handle`], and
//! reads [`ottla_length`] bytes of reply from [`ottla_buffer`]. A panic traps and leaves its message in the buffer; that instance is spent.
#![allow(unsafe_code, reason = "exports need unmangled names; their prefix keeps them apart from all other symbols")]

use std::cell::RefCell;

use ottla_explorer::Session;

thread_local! {
    static BUFFER: RefCell<Vec<u8>> = const { RefCell::new(Vec::new()) };
    static SESSION: RefCell<Session> = {
        std::panic::set_hook(Box::new(|panic| BUFFER.set(panic.to_string().into_bytes())));
        RefCell::default()
    };
}

/// Makes the buffer so long.
#[unsafe(no_mangle)]
pub extern "C" fn ottla_resize(length_bytes: usize) {
    BUFFER.set(vec![0; length_bytes]);
}

/// Where the buffer is, until it is resized or replaced.
#[unsafe(no_mangle)]
pub extern "C" fn ottla_buffer() -> *mut u8 {
    BUFFER.with_borrow_mut(Vec::as_mut_ptr)
}

/// How long the buffer is, in bytes.
#[unsafe(no_mangle)]
pub extern "C" fn ottla_length() -> usize {
    BUFFER.with_borrow(Vec::len)
}

/// Replaces the request in the buffer with its reply.
#[unsafe(no_mangle)]
pub extern "C" fn ottla_handle() {
    let request = BUFFER.take();
    let reply = SESSION.with_borrow_mut(|session| session.handle(&String::from_utf8_lossy(&request)));
    BUFFER.set(reply.into_bytes());
}
