//! The number of members that a plan asks for, against a cluster whose size is given.

use end_to_end::external_cluster::Foreign;
use end_to_end::{Finished, Workplace, run};

fn dry_run(cluster: &str, nodes: &str) -> Finished {
    let place = Workplace::new();
    let plan = format!("[[experiment]]\nlabel = 'size{{nodes}}'\nduration = 1\nnodes = {nodes}\n");
    std::fs::write(place.path().join("plan.toml"), plan).unwrap();
    run(&mut place.recorder(&format!("sweep plan.toml --dry-run {cluster}")))
}

#[test]
fn a_plan_cannot_vary_the_size_of_a_given_cluster() {
    let foreign = Foreign::start(1, "");
    let endpoints = format!("--endpoints {}", foreign.typed());
    let cases = [
        (endpoints.as_str(), 1, "does not match the number of members in --endpoints (1)"),
        ("--hosts a,b,c,d,e", 5, "--hosts lists 5 hosts, but the run has 3 members"),
    ];
    for (cluster, size, refusal) in cases {
        let varied = dry_run(cluster, &format!("[3, {size}]")).expect_code(2).stderr;
        assert!(varied.contains(refusal), "{varied}");

        let default = dry_run(cluster, "3").expect_code(0).stderr;
        assert!(default.contains(&format!("size of {size} instead of the requested 3 members")), "{default}");

        let matching = dry_run(cluster, &size.to_string()).expect_code(0).stderr;
        assert!(!matching.contains("instead of the requested"), "{matching}");
    }
}
