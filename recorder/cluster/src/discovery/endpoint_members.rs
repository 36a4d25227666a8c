//! Follows the status of members at given addresses.

use std::collections::{BTreeMap, HashMap};

use recorder_system::address::Address;
use recorder_system::error::Result;
use recorder_system::printable;
use run_folder::spec::Backend;

use crate::access::credentials::Credentials;
use crate::discovery::member_status::{ClusterStatus, MemberStatusRow, hexadecimal};
use crate::discovery::query::{self, Answer};
use crate::discovery::survey::Survey;
use crate::transport::addresses::{self, Endpoint};
use crate::transport::sockets::Sockets;

/// Members at given addresses. Their names and ids are stored, for times when they do not answer.
pub struct EndpointMembers {
    endpoints: Vec<Endpoint>,
    sockets: Sockets,
    /// Ids of the members that have answered.
    ids: HashMap<Address, String>,
    /// Names of all members by id.
    names: BTreeMap<String, String>,
    /// Notes of the survey, which the first request makes.
    notes: Option<Vec<String>>,
}

impl EndpointMembers {
    /// Returns the members at these endpoints, without contacting them.
    pub fn new(endpoints: Vec<Endpoint>, credentials: &Credentials) -> Result<Self> {
        let sockets = Sockets::own(addresses::access(&endpoints, credentials)?);
        Ok(Self { endpoints, sockets, ids: HashMap::new(), names: BTreeMap::new(), notes: None })
    }

    /// Returns the current status. Members that do not respond are no error.
    pub async fn status(&mut self) -> ClusterStatus {
        let time = chrono::Utc::now();
        let answers = self.request().await;
        let list = answers.iter().flatten().find_map(|answer| answer.list.clone());
        let mut rows = Vec::new();
        for (answer, endpoint) in answers.into_iter().zip(&self.endpoints) {
            let mut row = MemberStatusRow::from_answer(&endpoint.name, endpoint.address, answer);
            match &row.member_id {
                _ if endpoint.is_shared() => {}
                Some(id) => drop(self.ids.insert(endpoint.address, id.clone())),
                None => row.member_id = self.ids.get(&endpoint.address).cloned(),
            }
            rows.push(row);
        }
        let is_known = |row: &MemberStatusRow| row.member_id.as_ref().is_none_or(|id| self.names.contains_key(id));
        if let Some(list) = list.filter(|_| !rows.iter().all(is_known)) {
            // A member that was never started has no name yet.
            let named = list.members().iter().filter(|member| !member.name().is_empty());
            self.names = named.map(|member| (hexadecimal(member.id()), printable(member.name()))).collect();
        }
        for (row, endpoint) in rows.iter_mut().zip(&self.endpoints) {
            if let Some(name) = row.member_id.as_ref().and_then(|id| self.names.get(id)) {
                row.member.clone_from(name);
            } else if let Some(id) = row.member_id.as_ref().filter(|_| endpoint.is_shared()) {
                row.member = format!("member {id}");
            }
        }
        let is_asked = |id: &String| rows.iter().any(|row| row.member_id.as_ref() == Some(id));
        let others: Vec<_> = self.names.iter().filter(|(id, _)| !is_asked(id)).map(|(_, name)| name.as_str()).collect();
        let count = self.endpoints.len();
        let mut about = format!("queried {}", terminal_text::counted(count, "endpoint"));
        if !others.is_empty() && !self.endpoints.iter().any(Endpoint::is_shared) {
            let others = others.join(", ");
            about += &format!("; members not in --endpoints or not responding: {others}");
        }
        for note in self.notes.iter().flatten() {
            about += &format!("; {note}");
        }
        ClusterStatus::new(time, Backend::Endpoints, about, rows, &self.names)
    }

    async fn request(&mut self) -> Vec<std::result::Result<Answer, String>> {
        if self.notes.is_some() {
            return query::ask_all(&self.sockets, self.endpoints.iter().map(|endpoint| endpoint.address)).await;
        }
        let survey = Survey::new(self.endpoints.clone(), self.sockets.access()).await;
        self.notes = Some(survey.notes);
        let answers;
        (self.endpoints, answers) = survey.responses.into_iter().unzip();
        answers
    }
}
