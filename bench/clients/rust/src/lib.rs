//! The arguments, workloads and report that the load generators share. They mirror `bench/clients/c/rdk.c`.

use std::collections::{BTreeMap, VecDeque};
use std::error::Error;
use std::pin::pin;
use std::str::FromStr;
use std::task::{Context, Poll, Waker};
use std::time::{Duration, Instant};

use rustix::time::{ClockId, clock_gettime};
use tokio::task::coop::unconstrained;

pub type Result<T, E = Box<dyn Error>> = std::result::Result<T, E>;

const USAGE: &str = "arguments: produce|consume BROKERS TOPIC PARTITIONS SIZE RECORDS [key=value]...";
/// The number of records between two checks for completed deliveries.
const CHECK_INTERVAL: u64 = 256;

pub enum Mode {
    Produce,
    Consume,
}

/// One round, as given on the command line.
pub struct Job {
    pub mode: Mode,
    pub brokers: String,
    pub topic: String,
    pub partitions: i32,
    /// The value of every produced record.
    pub value: &'static [u8],
    pub records: u64,
    /// Client properties, under Apache Kafka's names.
    pub settings: BTreeMap<String, String>,
}

impl Job {
    pub fn from_args() -> Result<Self> {
        let args: Vec<String> = std::env::args().skip(1).collect();
        let [mode, brokers, topic, partitions, size, records, settings @ ..] = args.as_slice() else {
            return Err(USAGE.into());
        };
        let mode = match mode.as_str() {
            "produce" => Mode::Produce,
            "consume" => Mode::Consume,
            _ => return Err(USAGE.into()),
        };
        let settings = settings.iter().map(|it| it.split_once('=').map(|(k, v)| (k.to_owned(), v.to_owned())));
        Ok(Self {
            mode,
            brokers: brokers.clone(),
            topic: topic.clone(),
            partitions: partitions.parse::<i32>().ok().filter(|count| *count > 0).ok_or(USAGE)?,
            value: value(size.parse()?).leak(),
            records: records.parse()?,
            settings: settings.collect::<Option<BTreeMap<_, _>>>().ok_or(USAGE)?,
        })
    }

    pub fn setting<T: FromStr>(&self, key: &str) -> Result<T> {
        let value = self.settings.get(key).and_then(|value| value.parse().ok());
        value.ok_or_else(|| format!("{key} is missing or invalid").into())
    }
}

/// Writes an unmeasured record to each partition, then the job's records, and prints the report.
///
/// `send` queues a record for the given partition, and returns the future of its delivery.
pub async fn produce<D, T, E>(
    job: &Job,
    send: impl AsyncFn(i32) -> Result<D, E>,
    flush: impl AsyncFn() -> Result<(), E>,
) -> Result<()>
where
    D: Future<Output = Result<T, E>> + Unpin,
    E: Error + 'static,
{
    deliver(job, job.partitions.unsigned_abs().into(), &send, &flush).await?;
    let mut meter = Meter::start();
    meter.records = deliver(job, job.records, &send, &flush).await?;
    meter.bytes = meter.records * job.value.len() as u64;
    meter.report();
    Ok(())
}

/// Sends `count` records to the partitions in turn, and returns the number of deliveries. Stops at the first failure.
async fn deliver<D, T, E>(
    job: &Job,
    count: u64,
    send: &impl AsyncFn(i32) -> Result<D, E>,
    flush: &impl AsyncFn() -> Result<(), E>,
) -> Result<u64, E>
where
    D: Future<Output = Result<T, E>> + Unpin,
{
    let mut pending = VecDeque::new();
    let mut delivered = 0;
    for (n, partition) in (0..count).zip((0..job.partitions).cycle()) {
        pending.push_back(send(partition).await?);
        if n % CHECK_INTERVAL == 0 {
            delivered += remove_completed(&mut pending)?;
        }
    }
    flush().await?;
    for delivery in pending {
        delivery.await?;
        delivered += 1;
    }
    Ok(delivered)
}

/// Removes the completed deliveries from the front of `pending`. It never waits, so the sender blocks only when the
/// library's buffer is full.
fn remove_completed<D, T, E>(pending: &mut VecDeque<D>) -> Result<u64, E>
where
    D: Future<Output = Result<T, E>> + Unpin,
{
    let mut context = Context::from_waker(Waker::noop());
    let mut count = 0;
    while let Some(delivery) = pending.front_mut() {
        // Without `unconstrained`, a completed delivery would appear pending once the task has used up its tokio
        // scheduling budget.
        let poll = pin!(unconstrained(delivery)).poll(&mut context);
        let Poll::Ready(result) = poll else { break };
        result?;
        pending.pop_front();
        count += 1;
    }
    Ok(count)
}

/// The counters of the measured interval.
pub struct Meter {
    started: Instant,
    cpu_seconds_before: f64,
    first_record: Duration,
    records: u64,
    bytes: u64,
    checksum: u64,
}

impl Meter {
    pub fn start() -> Self {
        Self {
            started: Instant::now(),
            cpu_seconds_before: cpu_seconds(),
            first_record: Duration::ZERO,
            records: 0,
            bytes: 0,
            checksum: 0,
        }
    }

    pub fn records(&self) -> u64 {
        self.records
    }

    /// Counts a consumed record, and adds its offset and first byte to the checksum.
    #[inline]
    pub fn count(&mut self, offset: i64, value: Option<&[u8]>) {
        if self.records == 0 {
            self.first_record = self.started.elapsed();
        }
        let value = value.unwrap_or_default();
        let first_byte = value.first().copied().unwrap_or(0);
        self.records += 1;
        self.bytes += value.len() as u64;
        self.checksum = self.checksum.wrapping_add_signed(offset).wrapping_add(first_byte.into());
    }

    /// Ends the interval and prints one line of JSON. `failed` is always 0, because any error ends the program.
    pub fn report(self) {
        let seconds = self.started.elapsed().as_secs_f64();
        let cpu = cpu_seconds() - self.cpu_seconds_before;
        let first = self.first_record.as_secs_f64();
        let Self { records, bytes, checksum, .. } = self;
        println!(
            "{{\"records\":{records},\"bytes\":{bytes},\"failed\":0,\"seconds\":{seconds},\"client_cpu\":{cpu},\
             \"checksum\":{checksum},\"first_record_seconds\":{first}}}"
        );
    }
}

/// Returns the user and system time of all threads of this process.
fn cpu_seconds() -> f64 {
    let time = clock_gettime(ClockId::ProcessCPUTime);
    time.tv_sec as f64 + time.tv_nsec as f64 / 1e9
}

/// Returns a value whose first half is pseudorandom and whose second half is zeros.
fn value(size: usize) -> Vec<u8> {
    let mut value = vec![0; size];
    let mut state = 88_172_645_463_325_252_u64;
    for byte in &mut value[..size / 2] {
        state ^= state << 13;
        state ^= state >> 7;
        state ^= state << 17;
        *byte = state as u8;
    }
    value
}
