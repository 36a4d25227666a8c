//! Saves the raw samples of a past range from a Prometheus server.
//!
//! A range query would fill missed scrapes with earlier values, and those gaps are evidence.

use std::collections::BTreeSet;
use std::time::Duration;

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use http_body_util::LengthLimitError;
use hyper::body::Bytes;
use hyper::header::{AUTHORIZATION, HOST, LOCATION};
use hyper::{Request, StatusCode, Uri};
use itertools::Itertools;
use recorder_cluster::access::Protocol;
use recorder_cluster::access::credentials::Credentials;
use recorder_cluster::discovery::metrics::describe;
use recorder_cluster::transport::addresses::{self, Endpoint};
use recorder_cluster::transport::http;
use recorder_cluster::transport::sockets::Sockets;
use recorder_system::clock;
use recorder_system::error::{Error, OptionError, Result};
use recorder_system::printable;
use serde::de::DeserializeOwned;
use strum::IntoEnumIterator;
use telemetry::metrics::Metric;
use telemetry::metrics::prometheus::{Labels, QueryResult, Response};
use telemetry::time::SECOND;

use super::write_json;
use crate::cli::collect::CollectCommand;
use crate::ui::terminal;

const RANGE_MAX_S: i64 = 7 * 86_400;
/// Length of the range of one query. It is halved while the server refuses it as too large.
const WINDOW_S: i64 = 3_600;
/// More targets are not one cluster.
const TARGETS_MAX: usize = 64;
/// A little more than Prometheus' own limit on a query.
const TIMEOUT: Duration = Duration::from_secs(130);
const TOKEN_VARIABLE: &str = "PROMETHEUS_TOKEN";
const LOGIN_HINT: &str = "use --user NAME, or set PROMETHEUS_USER and PROMETHEUS_PASSWORD, or PROMETHEUS_TOKEN";

struct Server {
    endpoint: Endpoint,
    sockets: Sockets,
    /// The path below which the API is, without a slash at the end.
    base: String,
}

/// Why a request has no result.
enum Failure {
    /// A shorter range may work.
    TooLarge(String),
    Other(Error),
}

pub(super) async fn collect(url: &str, args: &CollectCommand, credentials: &Credentials) -> Result<()> {
    let (from_s, to_s) = range_s(args)?;
    let server = Server::new(url, credentials)?;
    let selector = args.selector.as_deref().unwrap_or_default().trim().trim_start_matches('{').trim_end_matches('}');
    let names = Metric::iter().map(Metric::name).dedup().join("|");
    let mut files = 0;
    let mut window_s = WINDOW_S;
    for target in server.find_targets(selector, from_s, to_s).await? {
        let matchers = format!("{{__name__=~\"({names})(_bucket|_sum|_count)?\",{target},{selector}}}");
        let mut start_s = from_s;
        while start_s < to_s {
            let length_s = window_s.min(to_s - start_s);
            let query = [("query", format!("{matchers}[{length_s}s]")), ("time", (start_s + length_s).to_string())];
            match server.get::<QueryResult>("query", &query).await {
                Ok((data, _)) if data.result.is_empty() => start_s += length_s,
                Ok((_, body)) => {
                    files += 1;
                    write_json(&args.output.join(format!("prometheus-{files:05}.json")), &body)?;
                    start_s += length_s;
                }
                Err(Failure::TooLarge(_)) if length_s > 1 => window_s = length_s / 2,
                Err(failure) => return Err(server.error(failure)),
            }
        }
    }
    if files == 0 {
        return Err(Error::environment(format!(
            "--prometheus: {} has no etcd samples in this time range",
            server.endpoint.name
        ))
        .hint("check --from, --to and --selector, and that the query etcd_server_has_leader returns data"));
    }
    Ok(())
}

fn range_s(args: &CollectCommand) -> Result<(i64, i64), OptionError> {
    let now_s = clock::unix_ns() / SECOND + 1;
    let from_s = args.from.map_or(now_s, |from| from.0 / SECOND);
    let to_s = args.to.map_or(now_s, |to| (to.0 / SECOND).min(now_s));
    match to_s - from_s {
        ..=0 => Err(OptionError::new("--from", "must be in the past and before --to")
            .hint("use an earlier time, such as --from 2h")),
        1..=RANGE_MAX_S => Ok((from_s, to_s)),
        _ => Err(OptionError::new("--from", "is more than 7 days before --to")
            .hint("collect only the hours around the incident")),
    }
}

impl Server {
    fn new(url: &str, credentials: &Credentials) -> Result<Self> {
        let endpoint_and_base = parse_url(url).map_err(|cause| OptionError::invalid("--prometheus", cause));
        let (endpoint, base) = endpoint_and_base?;
        Ok(Self {
            sockets: Sockets::own(addresses::access(std::slice::from_ref(&endpoint), credentials)?),
            endpoint,
            base,
        })
    }

    /// Returns matchers for each target that has metrics of etcd.
    async fn find_targets(&self, selector: &str, from_s: i64, to_s: i64) -> Result<BTreeSet<String>> {
        let matchers = format!("{{__name__=~\"etcd_server_id|etcd_server_has_leader\",{selector}}}");
        let query = [("match[]", matchers), ("start", from_s.to_string()), ("end", to_s.to_string())];
        let (series, _) = self.get::<Vec<Labels>>("series", &query).await.map_err(|failure| match failure {
            // VictoriaMetrics rejects a mistyped selector with the status that Prometheus has for its limits.
            Failure::TooLarge(problem) => self.error(Failure::Other(Error::new(problem).hint("check --selector"))),
            failure => self.error(failure),
        })?;
        let targets: BTreeSet<_> = series.iter().map(target_matchers).collect();
        if targets.len() > TARGETS_MAX {
            let cause = format!("has too many etcd targets ({}; the limit is {TARGETS_MAX})", targets.len());
            return Err(OptionError::new("--prometheus", cause).hint("choose one cluster with --selector").into());
        }
        Ok(targets)
    }

    /// Returns the data of a response, and its body.
    async fn get<T: DeserializeOwned>(&self, path: &str, query: &[(&str, String)]) -> Result<(T, Bytes), Failure> {
        let response = match tokio::time::timeout(TIMEOUT, self.send(path, query)).await {
            Ok(Ok(response)) => response,
            Ok(Err(error)) if error.is::<LengthLimitError>() => return Err(Failure::TooLarge(error.to_string())),
            Ok(Err(error)) => return Err(Failure::Other(Error::new(describe(&*error)).hint("check the URL"))),
            Err(_) => {
                return Err(Failure::Other(
                    Error::new(format!("no response within {} s", TIMEOUT.as_secs())).hint("try again"),
                ));
            }
        };
        let status = response.status();
        if let Some(location) = response.headers().get(LOCATION).filter(|_| status.is_redirection()) {
            // Following it could send the credentials elsewhere. Its query may have a token.
            let location = String::from_utf8_lossy(location.as_bytes());
            let target =
                printable(location.split('?').next().and_then(|url| url.split("/api/v1/").next()).unwrap_or_default());
            return Err(Failure::Other(
                Error::new(format!("the server redirects to {target}")).hint("use that URL, unless it is a login page"),
            ));
        }
        match serde_json::from_slice(response.body()) {
            Ok(Response { data: Some(data), warnings, .. }) if status.is_success() => {
                for warning in warnings {
                    terminal::line(format_args!("warning: samples may be missing: {}", printable(&warning)));
                }
                Ok((data, response.into_body()))
            }
            Ok(Response { error: Some(error), .. }) if status == StatusCode::UNPROCESSABLE_ENTITY => {
                Err(Failure::TooLarge(printable(&error)))
            }
            Ok(Response { error: Some(error), .. }) => {
                let hint = if status == StatusCode::BAD_REQUEST { "check --selector" } else { "try again" };
                Err(Failure::Other(Error::new(printable(&error)).hint(hint)))
            }
            _ if matches!(status, StatusCode::UNAUTHORIZED | StatusCode::FORBIDDEN) => {
                Err(Failure::Other(Error::new(format!("HTTP status {status}")).hint(LOGIN_HINT)))
            }
            _ => Err(Failure::Other(
                Error::new(format!("not a Prometheus API response (HTTP status {status})"))
                    .hint("use the server's base URL, without /api/v1"),
            )),
        }
    }

    async fn send(&self, path: &str, query: &[(&str, String)]) -> Result<hyper::Response<Bytes>, tower::BoxError> {
        let query = form_urlencoded::Serializer::new(String::new()).extend_pairs(query).finish();
        let mut request =
            Request::get(format!("{}/api/v1/{path}?{query}", self.base)).header(HOST, &self.endpoint.name);
        let options = self.sockets.access().credentials();
        if let Ok(token) = std::env::var(TOKEN_VARIABLE) {
            request = request.header(AUTHORIZATION, format!("Bearer {}", token.trim()));
        } else if let Some((user, password)) = options.user.zip(options.password) {
            let credentials = BASE64_STANDARD.encode(format!("{}:{}", user.0, password.0));
            request = request.header(AUTHORIZATION, format!("Basic {credentials}"));
        }
        if let Ok(tenant) = std::env::var("PROMETHEUS_TENANT") {
            request = request.header("X-Scope-OrgID", tenant);
        }
        http::send(self.sockets.open(self.endpoint.address, Protocol::Http).await?, request.body(Bytes::new())?).await
    }

    fn error(&self, failure: Failure) -> Error {
        let problem = match failure {
            Failure::TooLarge(problem) => Error::new(format!("the server rejects even a one-second query: {problem}"))
                .hint("raise the server's query limits"),
            Failure::Other(problem) => problem,
        };
        Error::environment(problem).context(format_args!("--prometheus: {}", self.endpoint.name))
    }
}

/// Returns the server's address and the path of its URL. The error does not repeat the URL, which may have a password.
fn parse_url(url: &str) -> Result<(Endpoint, String)> {
    let uri = url.parse::<Uri>().ok().filter(|uri| matches!(uri.scheme_str(), Some("http" | "https")));
    let Some((uri, authority)) = uri.as_ref().and_then(|uri| Some((uri, uri.authority()?))) else {
        return Err(Error::new("invalid URL").hint("use a URL such as http://localhost:9090"));
    };
    if authority.as_str().contains('@') {
        return Err(Error::new("credentials in the URL are not supported").hint(LOGIN_HINT));
    }
    let scheme = uri.scheme_str().unwrap_or_default();
    let port = authority.port_u16().unwrap_or(if scheme == "https" { 443 } else { 80 });
    let endpoint = addresses::parse_endpoint(&format!("{scheme}://{}", authority.host()), port)
        .map_err(|problem| Error::new(format!("{} {problem}", authority.host())).hint("check the URL"))?;
    Ok((endpoint, uri.path().trim_end_matches('/').to_owned()))
}

fn target_matchers(labels: &Labels) -> String {
    let matchers = ["job", "instance"].map(|name| {
        // PromQL's strings have JSON's escapes.
        format!("{name}={}", serde_json::Value::from(labels.get(name).map_or("", String::as_str)))
    });
    matchers.join(",")
}
