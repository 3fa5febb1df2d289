//! See `ottla_fuzz::remote`.
#![no_main]

libfuzzer_sys::fuzz_target!(|input: &[u8]| ottla_fuzz::remote::run(input));
