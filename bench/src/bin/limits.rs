//! Measures this machine's limits for the I/O paths that a broker uses: throughput and CPU cost, or latency.
//!
//! `limits DIR` prints one JSON line per limit. `DIR` must be on the disk to measure.

use std::fs::{File, OpenOptions};
use std::io::{self, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::os::unix::fs::{FileExt, OpenOptionsExt};
use std::path::Path;
use std::time::Instant;

const GIB: f64 = 1_073_741_824.0;
const MIB: usize = 1 << 20;

fn main() -> io::Result<()> {
    let dir = std::env::args().nth(1).ok_or_else(|| io::Error::other("usage: limits DIR"))?;
    let dir = &Path::new(&dir).join(format!("limits-{}", std::process::id()));
    std::fs::create_dir_all(dir)?;
    loopback(1)?;
    loopback(2)?;
    round_trip(100)?;
    round_trip(65_536)?;
    page_cache(dir)?;
    direct(dir)?;
    send_file(dir)?;
    flush(dir, 1)?;
    flush(dir, 16)?;
    checksum();
    create(dir)?;
    std::fs::remove_dir_all(dir)
}

/// Returns the CPU time (user and system) used by this process, in seconds.
fn cpu() -> f64 {
    let stat = std::fs::read_to_string("/proc/self/stat").unwrap_or_default();
    let fields: Vec<&str> = stat.rsplit(')').next().unwrap_or("").split_whitespace().collect();
    let ticks = |i: usize| fields.get(i).and_then(|f| f.parse::<f64>().ok()).unwrap_or(0.0);
    (ticks(11) + ticks(12)) / 100.0
}

fn report(limit: &str, bytes: f64, seconds: f64, cpu_used: f64) {
    let gib = bytes / GIB;
    println!("{{\"limit\":\"{limit}\",\"gib_per_s\":{:.3},\"cpu_s_per_gib\":{:.3}}}", gib / seconds, cpu_used / gib);
}

fn report_latency(limit: &str, mut micros: Vec<f64>, seconds: f64) {
    micros.sort_by(f64::total_cmp);
    let at = |q: f64| micros.get(((micros.len() - 1) as f64 * q) as usize).copied().unwrap_or(0.0);
    println!(
        "{{\"limit\":\"{limit}\",\"per_s\":{:.0},\"p50_us\":{:.0},\"p99_us\":{:.0}}}",
        micros.len() as f64 / seconds,
        at(0.5),
        at(0.99)
    );
}

fn pair() -> io::Result<(TcpStream, TcpStream)> {
    let listener = TcpListener::bind("127.0.0.1:0")?;
    let a = TcpStream::connect(listener.local_addr()?)?;
    let b = listener.accept()?.0;
    a.set_nodelay(true)?;
    b.set_nodelay(true)?;
    Ok((a, b))
}

fn drain(mut stream: TcpStream) {
    let mut buffer = vec![0u8; MIB];
    while stream.read(&mut buffer).is_ok_and(|n| n > 0) {}
}

fn loopback(streams: usize) -> io::Result<()> {
    let started = Instant::now();
    let cpu_used = cpu();
    let total = 2 * GIB as usize;
    std::thread::scope(|scope| -> io::Result<()> {
        for _ in 0..streams {
            let (mut a, b) = pair()?;
            scope.spawn(move || drain(b));
            scope.spawn(move || {
                let buffer = vec![7u8; MIB];
                for _ in 0..total / MIB / streams {
                    if a.write_all(&buffer).is_err() {
                        return;
                    }
                }
            });
        }
        Ok(())
    })?;
    report(
        &format!("loopback TCP, {streams} streams, both ends"),
        total as f64,
        started.elapsed().as_secs_f64(),
        cpu() - cpu_used,
    );
    Ok(())
}

fn round_trip(size: usize) -> io::Result<()> {
    let (mut a, mut b) = pair()?;
    let echo = std::thread::spawn(move || {
        let mut buffer = vec![0u8; size];
        while b.read_exact(&mut buffer).is_ok() && b.write_all(&buffer).is_ok() {}
    });
    let mut buffer = vec![1u8; size];
    let started = Instant::now();
    let mut times = Vec::new();
    for _ in 0..5000 {
        let sent = Instant::now();
        a.write_all(&buffer)?;
        a.read_exact(&mut buffer)?;
        times.push(sent.elapsed().as_secs_f64() * 1e6);
    }
    report_latency(&format!("TCP round trip, {size} B"), times, started.elapsed().as_secs_f64());
    drop(a);
    let _ = echo.join();
    Ok(())
}

fn open(path: &Path, flags: rustix::fs::OFlags) -> io::Result<File> {
    let flags = i32::try_from(flags.bits()).map_err(io::Error::other)?;
    OpenOptions::new().read(true).write(true).create(true).truncate(true).custom_flags(flags).open(path)
}

fn page_cache(dir: &Path) -> io::Result<()> {
    let file = open(&dir.join("cache"), rustix::fs::OFlags::empty())?;
    let block = vec![9u8; MIB];
    for name in ["page-cache write, fresh pages", "page-cache write, cached pages"] {
        let started = Instant::now();
        let cpu_used = cpu();
        for i in 0..1024u64 {
            file.write_all_at(&block, i * MIB as u64)?;
        }
        report(name, GIB, started.elapsed().as_secs_f64(), cpu() - cpu_used);
    }
    let mut small = vec![0u8; 65_536];
    let started = Instant::now();
    let cpu_used = cpu();
    for i in 0..16_384u64 {
        file.read_exact_at(&mut small, i * 65_536)?;
    }
    report("page-cache read, 64 KiB", GIB, started.elapsed().as_secs_f64(), cpu() - cpu_used);
    std::fs::remove_file(dir.join("cache"))
}

fn direct(dir: &Path) -> io::Result<()> {
    for (size, name) in [(MIB, "1 MiB"), (MIB / 4, "256 KiB"), (MIB / 16, "64 KiB")] {
        let file = open(&dir.join("direct"), rustix::fs::OFlags::DIRECT)?;
        let buffer = vec![5u8; size + 4096];
        let start = buffer.as_ptr().align_offset(4096);
        let block = buffer.get(start..start + size).ok_or_else(|| io::Error::other("alignment"))?;
        let started = Instant::now();
        let cpu_used = cpu();
        for i in 0..(512 * MIB / size) as u64 {
            file.write_all_at(block, i * size as u64)?;
        }
        report(&format!("direct write, {name}"), GIB / 2.0, started.elapsed().as_secs_f64(), cpu() - cpu_used);
        std::fs::remove_file(dir.join("direct"))?;
    }
    Ok(())
}

fn send_file(dir: &Path) -> io::Result<()> {
    let path = dir.join("send");
    let file = open(&path, rustix::fs::OFlags::empty())?;
    let block = vec![3u8; MIB];
    for i in 0..512u64 {
        file.write_all_at(&block, i * MIB as u64)?;
    }
    let (a, b) = pair()?;
    let reader = std::thread::spawn(move || drain(b));
    let started = Instant::now();
    let cpu_used = cpu();
    for _ in 0..4 {
        let mut at = 0u64;
        let end = 512 * MIB as u64;
        while at < end {
            let left = usize::try_from(end - at).map_err(io::Error::other)?;
            rustix::fs::sendfile(&a, &file, Some(&mut at), left.min(MIB))?;
        }
    }
    report("sendfile to loopback, both ends", 2.0 * GIB, started.elapsed().as_secs_f64(), cpu() - cpu_used);
    drop(a);
    let _ = reader.join();
    std::fs::remove_file(path)
}

fn flush(dir: &Path, files: usize) -> io::Result<()> {
    let started = Instant::now();
    let times = std::thread::scope(|scope| {
        let workers: Vec<_> = (0..files)
            .map(|n| {
                scope.spawn(move || -> io::Result<Vec<f64>> {
                    let path = dir.join(format!("flush-{n}"));
                    let file = open(&path, rustix::fs::OFlags::empty())?;
                    let mut times = Vec::new();
                    for i in 0..300u64 {
                        let sent = Instant::now();
                        file.write_all_at(&[1u8; 4096], i * 4096)?;
                        file.sync_data()?;
                        times.push(sent.elapsed().as_secs_f64() * 1e6);
                    }
                    std::fs::remove_file(path)?;
                    Ok(times)
                })
            })
            .collect();
        workers.into_iter().filter_map(|w| w.join().ok()?.ok()).flatten().collect::<Vec<_>>()
    });
    report_latency(&format!("fdatasync after a 4 KiB append, {files} files"), times, started.elapsed().as_secs_f64());
    Ok(())
}

fn checksum() {
    let block = vec![1u8; MIB];
    let started = Instant::now();
    let cpu_used = cpu();
    let mut sum = 0;
    for _ in 0..4096 {
        sum ^= crc_fast::crc32_iscsi(std::hint::black_box(&block));
    }
    std::hint::black_box(sum);
    report("CRC-32C, 1 MiB", 4.0 * GIB, started.elapsed().as_secs_f64(), cpu() - cpu_used);
}

fn create(dir: &Path) -> io::Result<()> {
    let started = Instant::now();
    let mut times = Vec::new();
    for n in 0..1000 {
        let sent = Instant::now();
        let partition = dir.join(format!("p-{n}"));
        std::fs::create_dir(&partition)?;
        for file in ["a", "b", "c"] {
            File::create(partition.join(file))?;
        }
        times.push(sent.elapsed().as_secs_f64() * 1e6);
    }
    report_latency("create a directory with 3 files", times, started.elapsed().as_secs_f64());
    Ok(())
}
