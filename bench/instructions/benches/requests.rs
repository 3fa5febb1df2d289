//! The benchmarks of `bench/run instructions`, which compares their results with `baselines.json`.

use gungraun::prelude::*;
use ottla_instructions::Workload;

/// The allocator of the `ottla` binary.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

#[library_benchmark(teardown = Workload::check)]
#[bench::small_produce(Workload::produce(1, 1))]
#[bench::wide_produce(Workload::produce(50, 1))]
#[bench::replicated_write(Workload::produce(1, 3))]
#[bench::tailing_fetch(Workload::tailing_fetch())]
#[bench::commit(Workload::commit())]
#[bench::heartbeat(Workload::heartbeat())]
fn run(mut workload: Workload) -> Workload {
    workload.run();
    workload
}

library_benchmark_group!(name = requests, benchmarks = [run]);
main!(library_benchmark_groups = requests);
