//! Takes the secrets out of recordings. Versions before 0.8.0 recorded some.

use std::collections::BTreeMap;
use std::path::PathBuf;

use super::{Secrets, named};
use crate::app::AppKind;
use crate::manifest::to_json;
use crate::{AppRow, Error, Manifest, Result, RunFolder, RunSpec, Status, SweepManifest, reader, table};

impl Secrets {
    /// Returns a row of an application whose definition had the secrets that were found.
    pub(crate) fn hide_in_row(&mut self, row: AppRow) -> AppRow {
        if self.is_empty() {
            return row;
        }
        // A probe from the command line is named by its command.
        let name = if row.kind == AppKind::Probe { self.hide(&row.name) } else { row.name };
        AppRow { name, detail: row.detail.map(|detail| self.mask_found(&detail)), ..row }
    }

    fn hide_in_spec(&mut self, spec: &mut RunSpec) {
        spec.workload.app.iter().for_each(|app| self.reserve_names(app));
        for (name, value) in spec.cluster.etcd.flags_mut().flatten() {
            let hidden = self.hide_part(value, |text| named::find_in_value(name, text));
            *value = self.mask_placeholders(&hidden);
        }
        spec.workload.app.iter_mut().for_each(|app| self.hide_in_app(app));
    }

    fn mask_in_status(&self, status: &mut Status) {
        if let Status::Failed { reason, .. } = status {
            *reason = self.mask_found(reason);
        }
    }
}

impl Manifest {
    /// Takes the secrets out, and returns them.
    pub(crate) fn take_secrets(&mut self) -> Secrets {
        let mut secrets = Secrets::default();
        secrets.hide_in_spec(&mut self.spec);
        secrets.mask_flags(&mut self.cluster.flags);
        for member in self.cluster.members.iter_mut().filter(|member| member.client_url.contains('@')) {
            member.client_url = secrets.mask(&member.client_url);
            member.name = secrets.mask_found(&member.name);
        }
        let obstacles = self.alert_rules.iter_mut().flat_map(|rule| &mut rule.obstacle);
        self.warnings.iter_mut().chain(obstacles).for_each(|text| *text = secrets.mask_found(text));
        secrets.mask_in_status(&mut self.status);
        secrets
    }
}

impl RunFolder {
    /// Returns the secrets in the run's manifest.
    pub fn secrets(&self) -> Result<Secrets> {
        Manifest::read_with_secrets(&self.manifest_json()).map(|(_, secrets)| secrets)
    }

    /// Returns copies without secrets of the files that may have some, by their paths; none if the manifest has none.
    pub fn masked_files(&self) -> Result<BTreeMap<PathBuf, Vec<u8>>> {
        let (mut manifest, secrets) = Manifest::read_with_secrets(&self.manifest_json())?;
        let mut files = BTreeMap::new();
        if secrets.is_empty() {
            return Ok(files);
        }
        // It quotes why a run failed.
        if let Ok(metadata) = std::fs::read_to_string(self.metadata_txt()) {
            files.insert(self.metadata_txt(), secrets.mask_found(&metadata).into_bytes());
        }
        let path = self.app_parquet();
        if path.exists() {
            manifest.verify_table(&path)?;
            let mut rows = Vec::new();
            reader::each_app_row(self, |row| rows.push(row))?;
            let table = table::to_bytes(&rows).map_err(Error::parquet(&path, "cannot copy the table"))?;
            manifest.replace_checksum(&path, &table);
            files.insert(path, table);
        }
        files.insert(self.manifest_json(), to_json(&manifest));
        Ok(files)
    }
}

impl SweepManifest {
    /// As [`Manifest::take_secrets`].
    pub(crate) fn take_secrets(&mut self) -> Secrets {
        let mut secrets = Secrets::default();
        for run in &mut self.runs {
            secrets.hide_in_spec(&mut run.spec);
            run.attempts.iter_mut().for_each(|attempt| secrets.mask_in_status(&mut attempt.status));
        }
        let Some(definition) = &mut self.definition else {
            self.plan = secrets.hide(&self.plan);
            return secrets;
        };
        for flag in definition.changes.0.get_mut("etcd-flag").into_iter().flatten() {
            *flag = secrets.mask(flag);
        }
        if !secrets.is_empty() || self.runs.iter().any(|run| run.spec.workload.app.is_some()) {
            let texts = definition.changes.0.values_mut().flatten().chain(&mut definition.resolved_plan);
            texts.chain([&mut self.plan]).for_each(|text| *text = secrets.hide(text));
        }
        secrets
    }
}
