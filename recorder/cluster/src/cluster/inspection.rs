//! Finds a cluster's metrics and its storage quota before the first run, and reports what remains unknown.

use futures_util::future::{join_all, try_join_all};
use recorder_system::error::{Error, Result};
use recorder_system::reporter;
use terminal_text::bytes_in_words;

use super::quota::db_size;
use super::{Cluster, STATUS_TIMEOUT};

use crate::discovery::metrics::{self, MetricsPage, MetricsSource, Scrape};
use crate::etcd::quota::{self, Quota};
use crate::transport::addresses::Endpoint;
use crate::transport::client::member_id;

const QUOTA_METRIC: &str = "etcd_server_quota_backend_bytes";

impl Cluster {
    /// Locates the members' metrics, at `named` if that is given, and returns their pages.
    pub async fn locate_metrics(&mut self, named: Option<&[Endpoint]>) -> Result<Vec<MetricsPage>> {
        let scrapes = match named {
            Some(named) => self.fetch_named(named).await?,
            None => try_join_all((0..self.members.len()).map(|index| self.locate_member_metrics(index))).await?,
        };
        let pages: Vec<_> = scrapes.iter().filter_map(|(_, page)| page.as_ref().ok()).cloned().collect();
        let missing = self.members.iter().enumerate().filter(|(index, member)| {
            if self.member_index.is_shared(*index) {
                return pages.is_empty();
            }
            member.id.get() != 0 && pages.iter().all(|page| page.member_id != member.id.get())
        });
        let missing: Vec<_> = missing.map(|(_, member)| member.name.clone()).collect();
        if !missing.is_empty() {
            // The samplers record it if it stays so.
            let warning = metrics::missing_warning(&missing, &metrics::problems(&scrapes));
            reporter::warning(warning);
        }
        self.metrics = scrapes.into_iter().map(|(source, _)| source).collect();
        Ok(pages)
    }

    async fn locate_member_metrics(&self, index: usize) -> Result<Scrape> {
        let member = &self.members[index];
        let source = MetricsSource::for_member(index, member.id.get(), member.location.sockets(), member.own_address);
        if !self.has_responded(index) {
            return Ok((source, Err(format!("{} is not responding", member.name))));
        }
        member.location.run(source.locate()).await
    }

    /// Fetches the pages of `--metrics-endpoints`, and leaves out unknown members' pages.
    async fn fetch_named(&mut self, named: &[Endpoint]) -> Result<Vec<Scrape>> {
        let mut scrapes = Vec::new();
        let mut unknown = Vec::new();
        let fetched = metrics::fetch_named(named, self.client.sockets().access()).await?;
        for (endpoint, (source, page)) in named.iter().zip(fetched) {
            match &page {
                Ok(page) if !self.member_index.contains(page.member_id) => {
                    unknown.push(format!("{} belongs to member {:x}", endpoint.name, page.member_id));
                }
                _ => scrapes.push((source, page)),
            }
        }
        if !unknown.is_empty() {
            let problem = format!("--metrics-endpoints: {}, which is not in --endpoints", unknown.join(", "));
            if scrapes.iter().all(|(_, page)| page.is_err()) {
                return Err(Error::usage(problem).hint("list the same members in both options"));
            }
            self.warn(format!("{problem}; ignoring those metrics"));
        }
        Ok(scrapes)
    }

    /// Reads the quota from the members' status, or from their `pages` before etcd 3.6. Of several, and of `given_bytes`,
    /// the smallest counts: any member that exceeds its quota stops the writes of all.
    pub async fn read_quota(&mut self, pages: &[MetricsPage], given_bytes: Option<u64>) {
        let responding = (0..self.members.len()).filter(|index| self.has_responded(*index));
        let members: Vec<_> = responding.map(|index| &self.members[index]).collect();
        let statuses = join_all(members.iter().map(|member| member.status(STATUS_TIMEOUT))).await;
        let mut reported: Vec<i64> = pages.iter().filter_map(page_quota).collect();
        let mut unreported = Vec::new();
        for (member, status) in members.iter().zip(&statuses) {
            let id = status.as_ref().map_or(member.id.get(), member_id);
            match status {
                Ok(status) if status.db_size_quota() != 0 => reported.push(status.db_size_quota()),
                _ if pages.iter().any(|page| page.member_id == id && page_quota(page).is_some()) => {}
                _ if member.id.get() == 0 && !pages.is_empty() => {}
                _ => unreported.push(member.name.as_str()),
            }
        }
        let unreported = unreported.join(", ");
        // A negative quota switches it off.
        let smallest = reported.iter().filter_map(|bytes| u64::try_from(*bytes).ok()).chain(given_bytes).min();
        self.quota = match smallest {
            Some(bytes) => Quota::Known(bytes),
            None if !reported.is_empty() && unreported.is_empty() => Quota::Disabled,
            None if let Some(bytes) = self.platform.assumed_quota_bytes() => {
                self.warn(format!(
                    "the storage quota is unknown; assuming etcd's default of {}",
                    bytes_in_words(bytes)
                ));
                self.quota = Quota::Known(bytes);
                return;
            }
            None => Quota::unknown(statuses.iter().flatten().map(db_size).max().unwrap_or(0)),
        };
        match self.quota {
            Quota::Unknown { allowed_bytes } => self.warn(format!(
                "the storage quota is unknown, so the recorder will not let the database grow beyond {}; {}",
                bytes_in_words(allowed_bytes),
                quota::UNKNOWN_NEXT_STEP
            )),
            Quota::Known(bytes) if given_bytes.is_none() && !unreported.is_empty() => self.warn(format!(
                "the storage quota of {unreported} is unknown; assuming {} as on the other members (use --quota if it \
                 is smaller)",
                bytes_in_words(bytes)
            )),
            Quota::Known(_) | Quota::Disabled => {}
        }
    }

    fn has_responded(&self, index: usize) -> bool {
        self.members[index].id.get() != 0 || self.member_index.is_shared(index)
    }

    fn warn(&mut self, note: String) {
        reporter::warning(&note);
        self.setup_notes.push(note);
    }
}

fn page_quota(page: &MetricsPage) -> Option<i64> {
    let bytes = page.value(QUOTA_METRIC)? as i64;
    Some(if bytes == 0 { quota::DEFAULT_QUOTA_BYTES.cast_signed() } else { bytes })
}
