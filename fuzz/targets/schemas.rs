//! See `ottla_fuzz::schemas`.
#![no_main]

libfuzzer_sys::fuzz_target!(|input: &[u8]| ottla_fuzz::schemas::run(input));
