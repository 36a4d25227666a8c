//! Divides work among the CPUs.

use std::cell::Cell;
use std::iter;
use std::num::NonZero;
use std::panic::resume_unwind;
use std::sync::Mutex;
use std::sync::atomic::{AtomicUsize, Ordering};

use crate::{Result, interruption};

/// Limit on the memory: a run is held as a whole while it is processed.
const THREADS_MAX: usize = 8;

thread_local! {
    /// The CPUs that are this thread's share, if [`each`] started it.
    static CPU_SHARE: Cell<Option<usize>> = const { Cell::new(None) };
}

/// Applies `work` to every item in parallel, and returns the results in the order of the items.
///
/// Its threads share the CPUs. So if `work` calls it again, as for the parts of a run, these are computed in parallel only
/// if there are fewer runs than CPUs.
pub fn each<R: Sync, T: Send>(items: &[R], work: impl Fn(&R) -> Result<T> + Sync) -> Vec<Result<T>> {
    let results: Vec<_> = items.iter().map(|_| Mutex::new(None)).collect();
    in_parallel(items.len(), &|index| {
        let result = interruption::check().and_then(|()| work(&items[index]));
        *results[index].lock().expect("one thread uses it") = Some(result);
    });
    results.into_iter().map(|result| result.into_inner().ok().flatten().expect("every item has a result")).collect()
}

/// Calls `work` once with each index below `count`. Not generic, so that the code of threads is compiled once.
fn in_parallel(count: usize, work: &(dyn Fn(usize) + Sync)) {
    let cpus = match CPU_SHARE.get() {
        Some(1) => return (0..count).for_each(work),
        Some(cpus) => cpus,
        None => std::thread::available_parallelism().map_or(1, NonZero::get).min(THREADS_MAX),
    };
    let thread_count = cpus.min(count);
    let interruption = interruption::current();
    let next = AtomicUsize::new(0);
    let worker = || {
        CPU_SHARE.set(Some(cpus / thread_count));
        let indices = iter::repeat_with(|| next.fetch_add(1, Ordering::Relaxed)).take_while(|&index| index < count);
        interruption::under(interruption.clone(), || indices.for_each(work));
    };
    std::thread::scope(|scope| {
        let threads: Vec<_> = (0..thread_count).map(|_| scope.spawn(worker)).collect();
        for thread in threads {
            thread.join().unwrap_or_else(|panic| resume_unwind(panic));
        }
    });
}

#[cfg(test)]
mod tests {
    use std::thread;

    use super::*;

    /// Returns for each of so many runs on four CPUs whether its parts get further threads.
    fn starts_threads(run_count: usize) -> Vec<bool> {
        CPU_SHARE.set(Some(4));
        let results = each(&vec![(); run_count], |()| {
            let outer = thread::current().id();
            each(&[(); 2], |()| Ok(thread::current().id() != outer)).remove(0)
        });
        results.into_iter().map(Result::unwrap).collect()
    }

    #[test]
    fn nested_work_starts_threads_only_on_spare_cpus() {
        assert_eq!(starts_threads(2), [true; 2]);
        assert_eq!(starts_threads(3), [false; 3]);
    }
}
