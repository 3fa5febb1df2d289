//! See `ottla_fuzz::tls`.
#![no_main]

libfuzzer_sys::fuzz_target!(|input: &[u8]| ottla_fuzz::tls::run(input));
