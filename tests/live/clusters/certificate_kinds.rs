//! The recorder accepts the certificates and keys that etcdctl accepts, and refuses those that it refuses.

use std::fs;
use std::process::Command;

use end_to_end::certificates::Certificates;
use end_to_end::external_cluster::Foreign;
use end_to_end::run;
use end_to_end::user_home::Home;

const P256: &str = "-newkey ec -pkeyopt ec_paramgen_curve:P-256";
const HOST: &str = "subjectAltName=IP:127.0.0.1";
const CA: &str = "basicConstraints=critical,CA:TRUE";

/// One member, which reads `served.pem` and `served.key` again at each handshake.
struct Setup {
    member: Foreign,
    files: Certificates,
    home: Home,
}

impl Setup {
    fn start(files: Certificates, flags: &str) -> Self {
        join(&files, "served.pem", &["member.pem"]);
        join(&files, "served.key", &["member.key"]);
        Self { member: Foreign::with_tls(1, &files, "served", flags), files, home: Home::new() }
    }

    /// Makes the member present this chain.
    fn serve(&self, chain: &[&str]) {
        let pems: Vec<_> = chain.iter().map(|name| format!("{name}.pem")).collect();
        join(&self.files, "served.pem", &pems);
        join(&self.files, "served.key", &[format!("{}.key", chain[0])]);
    }

    /// Checks that both clients connect with these options, or that both fail and the recorder's message has `refusal`.
    /// Returns the recorder's messages.
    fn assert_like_etcdctl(&self, options: &str, refusal: Option<&str>) -> String {
        let endpoint = format!("--endpoints https://{} {options}", self.member.endpoints[0]);
        // After a refused handshake, etcdctl tries again until its time is over.
        let verdict = ["300ms", "10s"].into_iter().find_map(|limit| {
            let arguments = format!("{endpoint} --dial-timeout {limit} --command-timeout {limit} get key");
            let finished =
                run(Command::new("etcdctl").args(arguments.split_whitespace()).current_dir(self.files.file("")));
            let is_refused = ["tls:", "x509:"].iter().any(|word| finished.stderr.contains(word));
            (finished.code == Some(0) || is_refused).then_some(finished)
        });
        let etcdctl = verdict.unwrap_or_else(|| panic!("etcdctl {options} timed out"));
        assert_eq!(etcdctl.code == Some(0), refusal.is_none(), "etcdctl {options}: {}", etcdctl.stderr);
        let recorder = run(self.home.command(&format!("status {endpoint}")).current_dir(self.files.file("")));
        assert_eq!(recorder.code == Some(0), refusal.is_none(), "{options}: {recorder:?}");
        assert!(recorder.stderr.contains(refusal.unwrap_or_default()), "{options}: {refusal:?}: {recorder:?}");
        recorder.stderr
    }
}

fn join(files: &Certificates, name: &str, parts: &[impl AsRef<str>]) {
    let text: String = parts.iter().map(|part| fs::read_to_string(files.file(part.as_ref())).unwrap()).collect();
    fs::write(files.file(name), text).unwrap();
}

/// Makes `NAME.key` and `NAME.pem`, which is self-signed if `issuer` is `name`, and of version 1 without extensions.
fn issue(files: &Certificates, name: &str, issuer: &str, days: i32, extensions: &[&str]) {
    files.openssl(&format!("req {P256} -nodes -subj /CN={name} -keyout {name}.key -out {name}.csr"));
    sign(files, name, issuer, days, extensions);
}

fn sign(files: &Certificates, name: &str, issuer: &str, days: i32, extensions: &[&str]) {
    let signer =
        if issuer == name { format!("-key {name}.key") } else { format!("-CA {issuer}.pem -CAkey {issuer}.key") };
    fs::write(files.file("extensions"), extensions.join("\n")).unwrap();
    let extension_file = if extensions.is_empty() { "" } else { "-extfile extensions" };
    files.openssl(&format!("x509 -req -in {name}.csr {signer} -days {days} {extension_file} -out {name}.pem"));
    let text =
        run(Command::new("openssl").args(["x509", "-text", "-in"]).arg(files.file(&format!("{name}.pem")))).stdout;
    if extensions.is_empty() && !text.contains("Version: 1") {
        // From OpenSSL 3.2 on, version 1 must be requested.
        files.openssl(&format!("req -in {name}.csr -x509v1 {signer} -days {days} -config /dev/null -out {name}.pem"));
    }
    if days == 0 {
        // Lets it expire. OpenSSL 3.5 refuses a negative lifetime.
        std::thread::sleep(std::time::Duration::from_secs(1));
    }
}

#[test]
fn client_certificates_and_keys_are_accepted_like_etcdctl() {
    let files = Certificates::create();
    issue(&files, "version1", "ca", 1, &[]);
    issue(&files, "intermediate", "ca", 1, &[CA]);
    issue(&files, "chained", "intermediate", 1, &[]);
    join(&files, "chain.pem", &["chained.pem", "intermediate.pem"]);
    join(&files, "reversed.pem", &["intermediate.pem", "chained.pem"]);
    join(&files, "both.pem", &["version1.key", "version1.pem"]);
    let generators = [
        ("pkcs1", "genrsa -traditional -out pkcs1.key 2048"),
        ("sec1", "ecparam -name secp384r1 -genkey -out sec1.key"),
        ("p521", "genpkey -algorithm ec -pkeyopt ec_paramgen_curve:P-521 -out p521.key"),
        ("ed25519", "genpkey -algorithm ed25519 -out ed25519.key"),
    ];
    for (name, generate) in generators {
        files.openssl(generate);
        files.openssl(&format!("req -new -key {name}.key -subj /CN={name} -out {name}.csr"));
        sign(&files, name, "ca", 1, &[]);
    }
    files.openssl("pkey -in pkcs1.key -out pkcs8.key");
    let mislabelled = fs::read_to_string(files.file("pkcs8.key")).unwrap().replace("PRIVATE", "RSA PRIVATE");
    fs::write(files.file("mislabelled.key"), mislabelled).unwrap();
    files.openssl("pkey -in version1.key -aes128 -passout pass:secret -out encrypted.key");
    fs::write(files.file("damaged.pem"), "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n").unwrap();

    let flags = format!("--client-cert-auth --trusted-ca-file={}", files.file("ca.pem").display());
    let setup = Setup::start(files, &flags);
    let mut refusals = String::new();
    for (cert, key, refusal) in [
        ("version1.pem", "version1.key", None),
        ("pkcs1.pem", "pkcs1.key", None),
        ("pkcs1.pem", "pkcs8.key", None),
        ("pkcs1.pem", "mislabelled.key", None),
        ("sec1.pem", "sec1.key", None),
        ("p521.pem", "p521.key", None),
        ("ed25519.pem", "ed25519.key", None),
        ("both.pem", "both.pem", None),
        ("chain.pem", "chained.key", None),
        ("version1.pem", "member.key", Some("--key member.key")),
        ("member.pem", "pkcs1.key", Some("--key pkcs1.key")),
        ("reversed.pem", "chained.key", Some("--cert reversed.pem")),
        ("version1.pem", "encrypted.key", Some("--key encrypted.key")),
        ("version1.pem", "version1.pem", Some("--key version1.pem")),
        ("version1.key", "version1.key", Some("--cert version1.key")),
        ("damaged.pem", "version1.key", Some("--cert damaged.pem")),
    ] {
        let options = format!("--cacert ca.pem --cert {cert} --key {key}");
        let message = setup.assert_like_etcdctl(&options, refusal);
        if refusal.is_some() {
            refusals += &format!("$ recorder status {options}\n{message}\n");
        }
    }
    insta::assert_snapshot!(refusals);
}

#[test]
fn server_certificates_are_accepted_like_etcdctl() {
    let files = Certificates::create();
    let elsewhere = "subjectAltName=DNS:node1.example";
    let certificates: &[(&str, &str, i32, &[&str])] = &[
        ("self", "self", 1, &[HOST]),
        ("self-ca", "self-ca", 1, &[HOST, CA]),
        ("self-expired", "self-expired", 0, &[HOST, CA]),
        ("self-elsewhere", "self-elsewhere", 1, &[elsewhere, CA]),
        ("self-client", "self-client", 1, &[HOST, CA, "extendedKeyUsage=clientAuth"]),
        ("version1", "ca", 1, &[]),
        ("says-ca", "ca", 1, &[HOST, CA]),
        ("any-purpose", "ca", 1, &[HOST, "extendedKeyUsage=anyExtendedKeyUsage"]),
        ("intermediate", "ca", 1, &[CA]),
        ("chained", "intermediate", 1, &[HOST]),
        ("chained-ca", "intermediate", 1, &[HOST, CA]),
        ("ca-version1", "ca-version1", 1, &[]),
        ("by-version1", "ca-version1", 1, &[HOST]),
        ("ca-expired", "ca-expired", 0, &[CA]),
        ("by-expired", "ca-expired", 1, &[HOST]),
        ("by-self", "self", 1, &[HOST]),
        ("by-member", "member", 1, &[HOST, CA]),
        ("ca-short", "ca-short", 1, &["basicConstraints=CA:TRUE,pathlen:0"]),
        ("too-deep", "ca-short", 1, &[CA]),
        ("by-too-deep", "too-deep", 1, &[HOST]),
        ("no-signer", "ca", 1, &[CA, "keyUsage=digitalSignature"]),
        ("by-no-signer", "no-signer", 1, &[HOST]),
        ("ca-limited", "ca-limited", 1, &[CA, "nameConstraints=permitted;IP:192.0.2.0/255.255.255.0"]),
        ("by-limited", "ca-limited", 1, &[HOST, CA]),
        ("ca-critical", "ca-critical", 1, &[CA, "1.2.3.4=critical,ASN1:NULL"]),
        ("by-critical", "ca-critical", 1, &[HOST]),
    ];
    for (name, issuer, days, extensions) in certificates {
        issue(&files, name, issuer, *days, extensions);
    }
    // Another authority with the same name.
    files.openssl(&format!("req -x509 {P256} -nodes -subj /CN=ca -keyout namesake.key -out namesake.pem"));
    join(&files, "bundle.pem", &["namesake.pem", "ca-expired.pem", "ca.pem"]);

    let setup = Setup::start(files, "");
    let unknown = Some("unknown authority");
    let cases: &[(&[&str], &str, Option<&str>)] = &[
        (&["self"], "self", None),
        (&["self-ca"], "self-ca", None),
        (&["self-ca"], "ca", Some("is self-signed")),
        (&["self-expired"], "self-expired", Some("has expired")),
        (&["self-elsewhere"], "self-elsewhere", Some("node1.example")),
        (&["self-client"], "self-client", Some("not valid for server authentication")),
        (&["member"], "member", None),
        (&["member"], "bundle", None),
        (&["member"], "namesake", unknown),
        (&["version1"], "ca", Some("no host name")),
        (&["says-ca"], "ca", None),
        (&["says-ca"], "namesake", unknown),
        (&["any-purpose"], "ca", None),
        (&["chained", "intermediate"], "ca", None),
        (&["chained-ca", "intermediate", "ca"], "ca", None),
        (&["chained"], "intermediate", None),
        (&["chained"], "ca", unknown),
        (&["by-version1"], "ca-version1", None),
        (&["by-expired"], "ca-expired", Some("CA certificate has expired")),
        (&["by-self"], "self", Some("not allowed to sign")),
        (&["by-member", "member"], "ca", unknown),
        (&["by-too-deep", "too-deep"], "ca-short", unknown),
        (&["by-no-signer", "no-signer"], "ca", unknown),
        (&["by-limited"], "ca-limited", Some("name constraints")),
        (&["by-critical"], "ca-critical", Some("unknown critical extension")),
    ];
    for (chain, trusted, refusal) in cases {
        eprintln!("the member presents {chain:?}");
        setup.serve(chain);
        setup.assert_like_etcdctl(&format!("--cacert {trusted}.pem"), *refusal);
    }
    setup.serve(&["version1"]);
    setup.assert_like_etcdctl("--insecure-skip-tls-verify", None);
}
