//! Takes the secrets out of recordings. Versions before 0.7.0 recorded some.

use std::collections::BTreeMap;
use std::path::PathBuf;

use super::Secrets;
use crate::app::AppKind;
use crate::manifest::to_json;
use crate::{AppRow, Error, Manifest, Result, RunFolder, RunSpec, Status, SweepManifest, reader, table};

impl Secrets {
    /// Returns a row of an application whose definition had the secrets that were found.
    pub(crate) fn hide_in_row(&mut self, row: AppRow) -> AppRow {
        if self.found.is_empty() {
            return row;
        }
        // A probe from the command line is named by its command.
        let name = if row.kind == AppKind::Probe { self.hide(&row.name) } else { row.name };
        AppRow { name, detail: row.detail.map(|detail| self.mask_found(&detail)), ..row }
    }

    fn hide_in_spec(&mut self, spec: &mut RunSpec) {
        for flags in spec.cluster.etcd.flags_mut() {
            self.hide_in_variables(flags);
            flags.values_mut().for_each(|value| *value = self.mask_placeholders(value));
        }
        spec.workload.app.iter_mut().for_each(|app| self.hide_in_app(app));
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
        self.warnings.iter_mut().for_each(|warning| *warning = secrets.mask_found(warning));
        if let Status::Failed { reason, .. } = &mut self.status {
            *reason = secrets.mask_found(reason);
        }
        secrets
    }
}

impl RunFolder {
    /// Returns the secrets in the run's manifest.
    pub(crate) fn secrets(&self) -> Result<Secrets> {
        Manifest::read_with_secrets(&self.manifest_json()).map(|(_, secrets)| secrets)
    }

    /// Returns copies without secrets of the files that may have some, by their paths; none if the manifest has none.
    pub fn masked_files(&self) -> Result<BTreeMap<PathBuf, Vec<u8>>> {
        let (manifest, secrets) = Manifest::read_with_secrets(&self.manifest_json())?;
        let mut files = BTreeMap::new();
        if secrets.found.is_empty() {
            return Ok(files);
        }
        // It quotes why a run failed.
        if let Ok(metadata) = std::fs::read_to_string(self.metadata_txt()) {
            files.insert(self.metadata_txt(), secrets.mask_found(&metadata).into_bytes());
        }
        if manifest.rows.app.is_some() {
            let path = self.app_parquet();
            let mut rows = Vec::new();
            reader::each_app_row(self, |row| rows.push(row))?;
            let table = table::to_bytes(&rows).map_err(Error::parquet(&path, "cannot copy the table"))?;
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
        self.runs.iter_mut().for_each(|run| secrets.hide_in_spec(&mut run.spec));
        let Some(definition) = &mut self.definition else {
            self.plan = secrets.hide(&self.plan);
            return secrets;
        };
        for flag in definition.changes.0.get_mut("etcd-flag").into_iter().flatten() {
            *flag = secrets.mask(flag);
        }
        // These have only the secrets that the runs have.
        if !secrets.found.is_empty() {
            let texts = definition.changes.0.values_mut().flatten().chain(&mut definition.resolved_plan);
            texts.chain([&mut self.plan]).for_each(|text| *text = secrets.hide(text));
        }
        secrets
    }
}
