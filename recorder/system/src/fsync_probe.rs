//! Measures how long the disk under a folder takes to sync small writes.

use std::fs::{self, File};
use std::io::{self, Write};
use std::path::Path;
use std::time::{Duration, Instant};

/// etcd's entries are small, but at least a page is written to the disk.
const WRITE_BYTES: usize = 4096;
const WRITES: u32 = 50;

/// Returns the median time of a write and its sync, in the nearest existing folder of `place`. Each of the `writers` has
/// a separate file, and begins a write at most every `interval`.
pub fn median(place: &Path, writers: usize, interval: Duration) -> io::Result<Duration> {
    let place = std::path::absolute(place)?;
    let folder = place.ancestors().find(|folder| folder.is_dir()).unwrap_or(&place);
    let times: io::Result<Vec<_>> = std::thread::scope(|scope| {
        let mut threads = Vec::new();
        for writer in 0..writers {
            // Writers begin at different moments, as independent clusters do.
            let delay = interval.mul_f64(writer as f64 / writers as f64);
            let path = folder.join(format!(".fsync-{}-{writer}", std::process::id()));
            threads.push(scope.spawn(move || time_writes(&path, delay, interval)));
        }
        threads.into_iter().map(|thread| thread.join().expect("a writer does not panic")).collect()
    });
    let mut times = times?.concat();
    times.sort_unstable();
    Ok(times.get(times.len() / 2).copied().unwrap_or_default())
}

fn time_writes(path: &Path, delay: Duration, interval: Duration) -> io::Result<Vec<Duration>> {
    let mut file = File::create_new(path)?;
    // An open file needs no name, and so none is left after a crash.
    fs::remove_file(path)?;
    let first = Instant::now() + delay;
    let mut times = Vec::new();
    for number in 0..WRITES {
        std::thread::sleep((first + interval * number).saturating_duration_since(Instant::now()));
        let start = Instant::now();
        file.write_all(&[7; WRITE_BYTES])?;
        file.sync_data()?;
        times.push(start.elapsed());
    }
    Ok(times)
}
