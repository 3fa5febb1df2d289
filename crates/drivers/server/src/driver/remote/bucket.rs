//! S3, Google Cloud Storage, Azure Blob Storage or a directory as a [`Bucket`].

use std::error::Error;
use std::ops::Range;
use std::os::unix::fs::MetadataExt as _;
use std::sync::{Arc, Once};
use std::time::Duration;
use std::{fmt, io};

use bytes::Bytes;
use futures_util::future::BoxFuture;
use futures_util::stream::BoxStream;
use futures_util::{FutureExt as _, TryStreamExt as _};
use object_store::path::Path;
use object_store::{GetOptions, ObjectMeta, ObjectStore, ObjectStoreExt as _, PutMode, WriteMultipart};
use ottla_engine::config::Store;
use ottla_protocol::ids::Uuid;
use ottla_storage::remote::{Bucket, Outcome, unavailable};

use super::settings::{Variables, build};
use super::stalls::STALL_TIMEOUT;
use super::transfers::Transfers;
use super::{long_names, unfinished};
use crate::host::permissions;

/// Bounds a request to a directory, because a network file system can hang, and shows no progress.
const DIRECTORY_DEADLINE: Duration = Duration::from_secs(120);
/// Larger objects are uploaded in parts of this size.
const PART_BYTES: usize = 8 << 20;
/// The number of parts that one upload has ready, and may have in flight.
const CONCURRENT_PARTS: usize = 3;
/// The length of a topic id in Base64.
const TOPIC_ID_LENGTH: usize = 22;

/// Opens a store with the credentials of its options or of the environment. Makes no request.
///
/// # Errors
/// Returns a message for the operator if an option is invalid, or if the directory does not exist.
pub(crate) fn open(store: &Store) -> Result<Arc<dyn Bucket>, String> {
    let variables =
        std::env::vars_os().filter_map(|(name, value)| name.into_string().ok().zip(value.into_string().ok()));
    open_with(store, &Vec::from_iter(variables), STALL_TIMEOUT)
}

pub(super) fn open_with(
    store: &Store,
    variables: &Variables,
    stall_timeout: Duration,
) -> Result<Arc<dyn Bucket>, String> {
    let objects = build(store, variables, stall_timeout)
        .map_err(|error| format!("cannot use the store {store:?}: {}", describe(&error)))?;

    let is_directory = store.root.starts_with('/');
    let inode = is_directory.then(|| inode_of(&store.root)).flatten();
    let transfers = Arc::new(Transfers::new(is_directory.then_some(DIRECTORY_DEADLINE), stall_timeout));

    let Store { root, key_prefix, .. } = store.clone();
    Ok(Arc::new(ObjectBucket { root, key_prefix, inode, first_write: Arc::new(Once::new()), objects, transfers }))
}

/// Returns whether an entry of a store's directory has backups or tiered segments. Others may be any program's.
fn is_own_entry(name: &str, key_prefix: &str) -> bool {
    if let Some((top, _)) = key_prefix.split_once('/') {
        return name == top;
    }

    let Some(name) = name.strip_prefix(key_prefix) else { return false };
    let topic_and_id = name.split_at_checked(name.len().saturating_sub(TOPIC_ID_LENGTH));
    let is_topic = topic_and_id.is_some_and(|(topic, id)| topic.ends_with('-') && Uuid::parse(id).is_some());
    name == "ottla" || is_topic || long_names::is_continued(name)
}

fn inode_of(dir: &str) -> Option<u64> {
    std::fs::metadata(dir).ok().map(|dir| dir.ino())
}

/// Describes an error and its causes. Of a store's XML response, keeps only the code and the message, because the rest
/// can quote the request's credentials.
fn describe(error: &(dyn Error + 'static)) -> String {
    let mut text = error.to_string();
    for cause in std::iter::successors(error.source(), |&error| error.source()).map(ToString::to_string) {
        if !text.contains(&cause) {
            text = format!("{text}: {cause}");
        }
    }

    let Some((request, xml)) = text.split_once('<') else { return text };
    let element = |name| xml.split_once(&format!("<{name}>"))?.1.split(['<', '\n']).next();
    let reason = ["Code", "Message"].into_iter().filter_map(element).collect::<Vec<_>>().join(": ");

    // A bucket with Object Lock asks for this header or for a checksum.
    if reason.to_ascii_lowercase().contains("content-md5") {
        return format!("{request}{reason}; add checksum_algorithm=sha256 to ottla.remote.storage.options");
    }
    format!("{request}{reason}")
}

struct ObjectBucket {
    root: String,
    key_prefix: String,
    /// Identifies `root` if it is a directory.
    inode: Option<u64>,
    first_write: Arc<Once>,
    objects: Box<dyn ObjectStore>,
    transfers: Arc<Transfers>,
}

impl fmt::Debug for ObjectBucket {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.root)
    }
}

/// One operation on one key, which errors name.
#[derive(Clone, Copy)]
struct Operation<'a>(&'a ObjectBucket, &'static str, &'a str);

impl Operation<'_> {
    /// Also fails if the directory has been unmounted or replaced. A write would succeed, but in the wrong place.
    async fn path(self) -> Outcome<Path> {
        if self.0.inode.is_some() {
            let root = self.0.root.clone();
            let found = tokio::task::spawn_blocking(move || inode_of(&root));
            if self.request(found.map(|found| Ok(found.ok().flatten()))).await? != self.0.inode {
                return self.fail(&io::Error::other("the directory has disappeared or been replaced; mount it again"));
            }
            return Path::parse(long_names::to_path(self.2)).or_else(|error| self.fail(&error));
        }

        Path::parse(self.2).or_else(|error| self.fail(&error))
    }

    /// Like [`Self::path`], for a write. In a directory, first hides the object and all earlier ones from other
    /// accounts. A process that only reads changes nothing.
    async fn private_path(self) -> Outcome<Path> {
        let path = self.path().await?;
        let (Some(_), Some((top, _))) = (self.0.inode, path.as_ref().split_once('/')) else { return Ok(path) };

        let top = top.to_owned();
        let root = std::path::PathBuf::from(&self.0.root);
        let key_prefix = self.0.key_prefix.clone();
        let first_write = Arc::clone(&self.0.first_write);
        let hidden = tokio::task::spawn_blocking(move || {
            first_write.call_once(|| permissions::restrict_entries(&root, |name| is_own_entry(name, &key_prefix)));
            permissions::create_private_dir(&root, &top)
        });

        let hidden = self.request(hidden.map(|joined| Ok(joined?))).await?;
        hidden.map(|()| path).or_else(|error| self.fail(&error))
    }

    async fn request<T>(self, request: impl Future<Output = object_store::Result<T>>) -> Outcome<T> {
        self.outcome(self.0.transfers.request(request).await)
    }

    fn outcome<T>(self, result: object_store::Result<T>) -> Outcome<T> {
        result.or_else(|error| self.fail(&error))
    }

    async fn collect(
        self,
        mut listing: BoxStream<'_, object_store::Result<ObjectMeta>>,
    ) -> Outcome<Vec<(String, u64)>> {
        let mut objects = Vec::new();
        while let Some(object) = self.request(listing.try_next()).await? {
            objects.push((long_names::to_key(object.location.as_ref()), object.size));
        }
        Ok(objects)
    }

    fn fail<T>(self, error: &(dyn Error + 'static)) -> Outcome<T> {
        let Self(bucket, verb, key) = self;
        Err(unavailable(format!("cannot {verb} {}/{key}: {}", bucket.root, describe(error))))
    }
}

fn if_found<T>(result: object_store::Result<T>) -> object_store::Result<Option<T>> {
    match result {
        Err(object_store::Error::NotFound { .. }) => Ok(None),
        other => other.map(Some),
    }
}

impl ObjectBucket {
    async fn download(&self, path: &Path, range: Option<Range<u64>>) -> object_store::Result<Bytes> {
        let start = range.as_ref().map(|range| range.start);
        match (self.objects.get_opts(path, GetOptions::new().with_range(range)).await, start) {
            (Ok(response), _) => response.bytes().await,
            // A truncated object must count as damaged, and not as a failure of the store.
            (Err(error @ object_store::Error::Generic { .. }), Some(start)) => match self.objects.head(path).await {
                Ok(object) if object.size <= start => Ok(Bytes::new()),
                _ => Err(error),
            },
            (Err(error), _) => Err(error),
        }
    }

    async fn upload(&self, key: &str, mut content: BoxStream<'_, Outcome<Bytes>>) -> Outcome<()> {
        let write = Operation(self, "write", key);
        let path = write.private_path().await?;

        let mut head = Vec::new();
        let mut size_bytes = 0;
        while size_bytes <= PART_BYTES {
            let Some(bytes) = content.try_next().await? else {
                let request = self.objects.put(&path, head.into_iter().collect());
                return write.outcome(self.transfers.upload(size_bytes, request).await).map(drop);
            };
            size_bytes += bytes.len();
            head.push(bytes);
        }

        let parts = write.request(self.objects.put_multipart(&path)).await?;
        let mut parts = WriteMultipart::new_with_chunk_size(self.transfers.in_parts(parts), PART_BYTES);
        head.into_iter().for_each(|bytes| parts.put(bytes));

        let written = async {
            while let Some(bytes) = content.try_next().await? {
                write.outcome(parts.wait_for_capacity(CONCURRENT_PARTS).await)?;
                parts.put(bytes);
            }
            Ok(())
        };

        if let Err(error) = written.await {
            let _ = parts.abort().await;
            return Err(error);
        }

        write.outcome(parts.finish().await).map(drop)
    }
}

impl Bucket for ObjectBucket {
    fn get<'a>(&'a self, key: &'a str, range: Option<Range<u64>>) -> BoxFuture<'a, Outcome<Option<Bytes>>> {
        let read = Operation(self, "read", key);
        async move {
            let path = read.path().await?;
            // Records are always read by range.
            let size_bytes = range.as_ref().map_or(0, |range| range.end.saturating_sub(range.start));
            read.outcome(self.transfers.download(size_bytes, self.download(&path, range).map(if_found)).await)
        }
        .boxed()
    }

    fn put<'a>(&'a self, key: &'a str, content: BoxStream<'a, Outcome<Bytes>>) -> BoxFuture<'a, Outcome<()>> {
        async move {
            self.upload(key, content).await?;
            Operation(self, "write", key).path().await.map(drop)
        }
        .boxed()
    }

    fn create<'a>(&'a self, key: &'a str, content: Bytes) -> BoxFuture<'a, Outcome<bool>> {
        let create = Operation(self, "conditionally write", key);
        async move {
            let path = create.private_path().await?;
            let request = self.objects.put_opts(&path, content.into(), PutMode::Create.into()).map(|it| match it {
                Err(object_store::Error::AlreadyExists { .. } | object_store::Error::Precondition { .. }) => Ok(false),
                other => other.map(|_| true),
            });
            create.request(request).await
        }
        .boxed()
    }

    fn list_after<'a>(&'a self, prefix: &'a str, key: &'a str) -> BoxFuture<'a, Outcome<Vec<String>>> {
        let list = Operation(self, "list", prefix);
        async move {
            let after = Path::parse(key).or_else(|error| list.fail(&error))?;
            let objects = list.collect(self.objects.list_with_offset(Some(&list.path().await?), &after)).await?;
            // Some stores ignore the offset.
            Ok(objects.into_iter().map(|(listed, _)| listed).filter(|listed| **listed > *key).collect())
        }
        .boxed()
    }

    fn list<'a>(&'a self, prefix: &'a str) -> BoxFuture<'a, Outcome<Vec<(String, u64)>>> {
        let list = Operation(self, "list", prefix);
        async move { list.collect(self.objects.list(Some(&list.path().await?))).await }.boxed()
    }

    fn list_dirs<'a>(&'a self, prefix: &'a str) -> BoxFuture<'a, Outcome<Vec<String>>> {
        let list = Operation(self, "list", prefix);
        async move {
            let mut parents = vec![list.path().await?];
            let mut names = Vec::new();
            while let Some(parent) = parents.pop() {
                for dir in list.request(self.objects.list_with_delimiter(Some(&parent))).await?.common_prefixes {
                    if dir.filename().is_some_and(long_names::is_continued) {
                        parents.push(dir);
                    } else {
                        names.extend(long_names::to_key(dir.as_ref()).rsplit('/').next().map(str::to_owned));
                    }
                }
            }

            Ok(names)
        }
        .boxed()
    }

    fn delete<'a>(&'a self, key: &'a str) -> BoxFuture<'a, Outcome<()>> {
        let delete = Operation(self, "delete", key);
        async move { delete.request(self.objects.delete(&delete.path().await?).map(if_found)).await.map(drop) }.boxed()
    }

    fn delete_unfinished(&self) -> BoxFuture<'_, Outcome<()>> {
        let delete = Operation(self, "delete the unfinished uploads in", &self.key_prefix);
        async move {
            if self.inode.is_none() {
                return Ok(());
            }

            let root = self.root.clone();
            let key_prefix = self.key_prefix.clone();
            let deleted = tokio::task::spawn_blocking(move || {
                unfinished::delete(root.as_ref(), |name| is_own_entry(name, &key_prefix))
            });
            delete.request(deleted.map(|joined| Ok(joined?))).await?.or_else(|error| delete.fail(&error))
        }
        .boxed()
    }
}

#[cfg(test)]
mod tests {
    use futures_util::{StreamExt as _, stream};

    use super::*;

    #[test]
    fn an_error_omits_the_credentials_that_the_store_quotes() {
        let response = "403: <?xml?><Error><Code>Bad</Code><Message>No.</Message><Request>token:secret</Request>";
        assert_eq!(describe(&io::Error::other(response)), "403: Bad: No.");
    }

    #[test]
    fn an_unknown_option_is_rejected_without_its_value() {
        let options = vec![("secret_acess_key".to_owned(), "hunter2".to_owned())];
        let error = open(&Store { root: "s3://b".into(), key_prefix: String::new(), options }).unwrap_err();
        assert!(error.contains("secret_acess_key") && !error.contains("hunter2"), "{error}");
    }

    #[tokio::test]
    async fn an_object_of_any_size_is_created_completely_or_not_at_all() {
        let dir = tempfile::tempdir().unwrap();
        let store = Store { root: dir.path().display().to_string(), key_prefix: String::new(), options: Vec::new() };
        let bucket = open(&store).unwrap();
        for megabytes in [0_u8, 1, 20] {
            let content = || stream::iter((0..megabytes).map(|byte| Ok(Bytes::from(vec![byte; 1 << 20]))));
            let failing = content().chain(stream::iter([Err(unavailable("failed".into()))]));
            assert_eq!(bucket.put("a/b", failing.boxed()).await.unwrap_err().detail, "failed");
            assert_eq!(bucket.get("a/b", None).await.unwrap(), None);
            bucket.put("a/b", content().boxed()).await.unwrap();
            let size = u64::from(megabytes) << 20;
            assert_eq!(bucket.list("a").await.unwrap(), [("a/b".to_owned(), size)]);
            assert_eq!(bucket.get("a/b", Some(size..size + 1)).await.unwrap(), Some(Bytes::new()));
            bucket.delete("a/b").await.unwrap();
        }
        bucket.delete("a/b").await.unwrap();
    }

    #[tokio::test]
    async fn only_the_unfinished_uploads_of_records_are_deleted() {
        let dir = tempfile::tempdir().unwrap();
        let store = Store { root: dir.path().display().to_string(), key_prefix: String::new(), options: Vec::new() };
        let library = build(&store, &[], STALL_TIMEOUT).unwrap();
        let tiered = format!("orders-{}/0/a.log", "A".repeat(TOPIC_ID_LENGTH));
        for key in ["ottla/packs/a.log", &tiered, "ottla/catalog/1", "foreign/a.log"] {
            library.put(&key.into(), "finished".into()).await.unwrap();
            let mut upload = library.put_multipart(&key.into()).await.unwrap();
            upload.put_part("unfinished".into()).await.unwrap();
            // A crash runs no destructor.
            let _ = Box::leak(upload);
        }

        open(&store).unwrap().delete_unfinished().await.unwrap();

        let files = walkdir::WalkDir::new(&dir).sort_by_file_name().into_iter().map(Result::unwrap);
        let contents = files.filter_map(|file| Some((std::fs::read_to_string(file.path()).ok()?, file.into_path())));
        let (finished, unfinished): (Vec<_>, Vec<_>) = contents.partition(|(content, _)| content == "finished");
        assert_eq!(finished.len(), 4);
        let dirs: Vec<_> = unfinished.iter().map(|(_, path)| path.parent().unwrap()).collect();
        assert_eq!(dirs, [dir.path().join("foreign"), dir.path().join("ottla/catalog")]);
    }

    #[tokio::test]
    async fn a_directory_takes_names_of_any_length_and_changes_only_those_that_are_too_long() {
        let dir = tempfile::tempdir().unwrap();
        let store = Store { root: dir.path().display().to_string(), key_prefix: String::new(), options: Vec::new() };
        let bucket = open(&store).unwrap();
        for length in [254, 255, 256, 272, 510] {
            let name = "t".repeat(length);
            let key = format!("a/{name}/b");
            bucket.put(&key, stream::empty().boxed()).await.unwrap();
            assert_eq!(dir.path().join(&key).exists(), length <= 255);
            assert_eq!(bucket.get(&key, None).await.unwrap(), Some(Bytes::new()));
            assert_eq!(bucket.list(&format!("a/{name}")).await.unwrap(), [(key.clone(), 0)]);
            assert_eq!(bucket.list_dirs("a").await.unwrap(), [name]);
            bucket.delete(&key).await.unwrap();
            assert_eq!(bucket.list("a").await.unwrap(), []);
        }
    }

    #[tokio::test]
    async fn a_directory_that_has_been_replaced_is_not_used() {
        let dir = tempfile::tempdir().unwrap();
        let root = dir.path().join("root");
        let moved = dir.path().join("moved");
        std::fs::create_dir(&root).unwrap();
        let bucket =
            open(&Store { root: root.display().to_string(), key_prefix: String::new(), options: Vec::new() }).unwrap();
        std::fs::rename(&root, &moved).unwrap();
        bucket.put("a", stream::empty().boxed()).await.unwrap_err();
        std::fs::create_dir(&root).unwrap();
        bucket.put("a", stream::empty().boxed()).await.unwrap_err();
        bucket.get("a", None).await.unwrap_err();
        std::fs::rename(&moved, &root).unwrap();
        bucket.put("a", stream::empty().boxed()).await.unwrap();
    }
}
