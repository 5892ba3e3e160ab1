//! Benchmarks the scheduling cycle of the real core for each workload. Every pending pod gets one cycle and
//! is bound if it fits. Only the cycles are timed, not the bindings or their watch events.
//!
//! The workloads are smaller versions of the best-known scheduler benchmarks. `tests/measure/compare.py`
//! measures the full ones against kube-scheduler.

mod workloads;

use std::time::Duration;

use criterion::{BenchmarkId, Criterion, Throughput, criterion_group, criterion_main};

use schedscope_conformance::bench::measure_cycles;
use schedscope_conformance::{Case, CaseSources};
use schedscope_scheduler::framework::Evaluation;

use workloads::Workload;

fn scheduling_cycle(criterion: &mut Criterion) {
    let mut group = criterion.benchmark_group("scheduling_cycle");
    group.sample_size(10);
    for workload in Workload::ALL {
        let sources = CaseSources { manifests: workload.manifests(), ..CaseSources::default() };
        let case = Case::new(sources).unwrap();
        group.throughput(Throughput::Elements(case.pending().len() as u64));
        group.bench_function(BenchmarkId::from_parameter(workload.name()), |bencher| {
            bencher.iter_custom(|n| {
                (0..n)
                    .map(|_| {
                        Duration::from_secs_f64(
                            measure_cycles(case.clone(), Evaluation::Batch).unwrap().seconds,
                        )
                    })
                    .sum()
            });
        });
    }
    group.finish();
}

criterion_group!(benches, scheduling_cycle);
criterion_main!(benches);
