//! Says what to do next. In the result, an indented line is a command or a link.

use std::collections::BTreeSet;

use telemetry::failure::Failure;

use crate::cluster::Cluster;
use crate::cluster::member::Member;
use crate::observations::{Cause, Confidence, Wanted};
use crate::weighing::{Stage, Weighed};

const GET_LOG: &str = "Add etcd's log, from one of:
  journalctl -u etcd -o short-iso-precise > etcd.log
  kubectl -n kube-system logs etcd-NODE --timestamps > etcd.log";
const COLLECT: &str = "  recorder collect --endpoints HOSTS --duration 90 --output incident
  recorder collect --prometheus URL --from 12h --output incident";

/// Returns the next steps. `requested` is the input that earlier findings have asked for, which is not asked for again.
pub(super) fn next_step(cluster: &Cluster, weighed: &Weighed, requested: &mut BTreeSet<Wanted>) -> String {
    let Weighed { observation, stage } = weighed;
    if *stage == Stage::Negligible {
        return "Nothing to do.".to_owned();
    }
    let mut steps = Vec::from_iter(observation.first_step.clone());
    match (&observation.advice, observation.cause) {
        // Neither disarming the alarm nor a restart repairs the data.
        (_, Cause::Failure(failure @ Failure::InconsistentData)) if *stage == Stage::Over => {
            steps = vec![format!("The members' data may still differ. {}", failure.advice())];
        }
        (_, Cause::Failure(_)) if *stage == Stage::Over => {
            steps = vec![
                "It is over, so change nothing now. Find out what happened at that time, so that it does not recur."
                    .to_owned(),
            ];
        }
        (Some(advice), _) => steps.push(advice.clone()),
        (None, Cause::Failure(failure)) => {
            steps.push(failure.advice().to_owned());
            if observation.confidence == Confidence::Likely && *stage == Stage::Open {
                steps.extend(failure.repair().iter().map(|paragraph| (*paragraph).to_owned()));
            }
        }
        (None, cause) => steps.extend(usual_advice(cause).map(str::to_owned)),
    }
    let mut missing =
        Vec::from_iter(observation.wanted.iter().filter_map(|wanted| Some((*wanted, request(cluster, *wanted)?))));
    let is_complete = missing.is_empty();
    missing.retain(|(wanted, _)| requested.insert(*wanted));
    steps.extend(missing.into_iter().map(|(_, request)| request));
    if steps.is_empty() {
        let step = if is_complete {
            "Check CPU and network usage at that time, on both the etcd hosts and the client hosts."
        } else {
            "Add the input that is requested above."
        };
        steps.push(step.to_owned());
    }
    steps.join("\n")
}

fn usual_advice(cause: Cause) -> Option<&'static str> {
    Some(match cause {
        Cause::Disk => {
            "On that host, see what else uses the disk, and whether the volume is throttled: iostat -x 5, pidstat -d 5."
        }
        Cause::Network => {
            "On that host, look at the interface's counters and the kernel's log (ip -s link, dmesg), and ping its peers."
        }
        Cause::CpuOrPause => {
            "On that host, look for throttling (nr_throttled in the cgroup's cpu.stat), steal time and swapping (vmstat 5), \
             and for snapshots or migrations of the virtual machine."
        }
        Cause::Overload => {
            "Rate-limit the clients whose traffic rose. Their addresses are in etcd's \"request stats\" log lines."
        }
        Cause::ExpensiveRequests => {
            "Find the client in the log lines listed above, and make it paginate its reads, or watch instead of listing."
        }
        Cause::Defragmentation => {
            "Before you defragment a member, move its clients and the leadership to other members."
        }
        Cause::Compaction => {
            "Compact more often, so that each compaction has less to do, or lower etcd's compaction batch limit."
        }
        Cause::Restart => {
            "If the member was not stopped on purpose, check on its host what stopped it: systemctl status etcd, kubectl \
             describe pod."
        }
        Cause::None => "Nothing to do, unless clients had trouble.",
        Cause::Failure(_) | Cause::Unknown => return None,
    })
}

/// Asks for input; `None` if it is there already.
fn request(cluster: &Cluster, wanted: Wanted) -> Option<String> {
    match wanted {
        Wanted::Logs if !cluster.has_logs() => Some(GET_LOG.to_owned()),
        Wanted::Logs => match lacking(cluster, Member::has_log) {
            Some(members) => Some(format!("Add the log of {members}.")),
            None => {
                cluster.may_have_unnamed_members().then(|| "If there are other members, add their logs.".to_owned())
            }
        },
        Wanted::Metrics => {
            let members = lacking(cluster, |member| member.metrics.covered.is_some())
                .or(cluster.members.is_empty().then(|| "the members".to_owned()))?;
            Some(format!("Add metrics for {members} from before and during the trouble:\n{COLLECT}"))
        }
    }
}

fn lacking(cluster: &Cluster, has_input: impl Fn(&Member) -> bool) -> Option<String> {
    let members = cluster.members.iter().filter(|member| !has_input(member));
    Some(cluster.labels(members.map(|member| member.index))).filter(|labels| !labels.is_empty())
}
