//! Builds the image of the recorder's helper containers from this machine's programs.
//!
//! The image has no recorder: each container gets the running one mounted. Its tag is a digest of its content, so an image
//! with other programs or libraries is never used, and concurrent recorders load the very same image. The engine loads an
//! archive completely or not at all.

mod host_files;

use std::io;
use std::path::Path;

use bollard::query_parameters::{ImportImageOptionsBuilder, RemoveImageOptions};
use recorder_system::error::{Error, Result};
use recorder_system::reporter;
use serde_json::json;
use sha2::{Digest, Sha256};
use tar::{Builder, EntryType, Header};
use tonic::codegen::tokio_stream::StreamExt;

use self::host_files::{Entry, HostFiles};
use super::Engine;
use super::session::unique;

const REPOSITORY: &str = "laggard/tools";
const TAG_DIGITS: usize = 12;
/// Lets users remove the images that upgrades of their system have outdated.
const LABEL: &str = "laggard.helper";

/// An image that the engine can load.
struct PackedImage {
    name: String,
    config: Entry,
    layer: Entry,
}

impl Engine {
    /// Returns the name of the image in which `recorder` can inject faults. Builds the image if the engine lacks it.
    pub async fn ensure_helper_image(&self, recorder: &Path) -> Result<String> {
        let image = self.pack_helper_image(recorder, "yes")?;
        if self.image_id(&image.name).await?.is_none() {
            let name = &image.name;
            reporter::status(format_args!("building the helper image {name} from this machine's tc, ip and iptables"));
            self.load_image(&image).await?;
        }
        Ok(image.name)
    }

    /// Calls `act` with the name of a helper image that is removed afterwards. No other recorder can be using it, because
    /// its label, and so its digest, is unique.
    pub async fn with_temporary_helper_image<T>(
        &self,
        recorder: &Path,
        act: impl AsyncFnOnce(&str) -> Result<T>,
    ) -> Result<T> {
        let image = self.pack_helper_image(recorder, &unique())?;
        self.load_image(&image).await?;
        let result = act(&image.name).await;
        let removing = self.docker.remove_image(&image.name, None::<RemoveImageOptions>, None);
        self.call_to(&format!("to remove image {}", image.name), removing).await?;
        result
    }

    fn pack_helper_image(&self, recorder: &Path, label: &str) -> Result<PackedImage> {
        let files = HostFiles::collect(recorder)?;
        let layer = pack(files.entries.iter().map(|(path, entry)| (path.as_path(), entry)))?;
        let config = json!({
            "os": "linux",
            "architecture": self.image_architecture(),
            "config": {"Env": files.environment(), "Labels": {LABEL: label}},
            "rootfs": {"type": "layers", "diff_ids": [format!("sha256:{}", sha256(&layer))]},
            "history": [{"created_by": "recorder"}],
        });
        let config = config.to_string().into_bytes();
        let name = format!("{REPOSITORY}:{}", &sha256(&config)[..TAG_DIGITS]);
        Ok(PackedImage { name, config: Entry::File(config), layer: Entry::File(layer) })
    }

    async fn load_image(&self, PackedImage { name, config, layer }: &PackedImage) -> Result<()> {
        let manifest = json!([{"Config": "config.json", "Layers": ["layer.tar"], "RepoTags": [name]}]);
        let archive = pack([
            (Path::new("layer.tar"), layer),
            (Path::new("config.json"), config),
            (Path::new("manifest.json"), &Entry::File(manifest.to_string().into_bytes())),
        ])?;
        let options = ImportImageOptionsBuilder::new().quiet(true).build();
        let progress = self.docker.import_image(options, bollard::body_full(archive.into()), None);
        self.call_to(&format!("to load image {name}"), progress.collect::<Result<Vec<_>, _>>()).await.map(drop)
    }
}

fn pack<'a>(entries: impl IntoIterator<Item = (&'a Path, &'a Entry)>) -> Result<Vec<u8>> {
    let mut archive = Builder::new(Vec::new());
    let appended = entries.into_iter().try_for_each(|(path, entry)| append(&mut archive, path, entry));
    appended
        .and_then(|()| archive.into_inner())
        .map_err(|error| Error::environment(format!("cannot pack the helper image: {error}")))
}

/// Appends an entry without its owner and time, so that only its content changes the digest.
fn append(archive: &mut Builder<Vec<u8>>, path: &Path, entry: &Entry) -> io::Result<()> {
    let path = path.strip_prefix("/").unwrap_or(path);
    let mut header = Header::new_gnu();
    header.set_mode(0o755);
    header.set_size(0);
    match entry {
        Entry::Folder { mode } => {
            header.set_entry_type(EntryType::Directory);
            header.set_mode(*mode);
            archive.append_data(&mut header, path, io::empty())
        }
        Entry::File(content) => {
            header.set_size(content.len() as u64);
            archive.append_data(&mut header, path, content.as_slice())
        }
        Entry::Link(target) => {
            header.set_entry_type(EntryType::Symlink);
            archive.append_link(&mut header, path, target)
        }
    }
}

fn sha256(bytes: &[u8]) -> String {
    hex::encode(Sha256::digest(bytes))
}
