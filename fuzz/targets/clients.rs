//! See `ottla_fuzz::clients`.
#![no_main]

libfuzzer_sys::fuzz_target!(|input: &[u8]| ottla_fuzz::clients::run(input));
