use proptest::prelude::*;
use proptest::test_runner::RngSeed;

use super::*;

/// Texts with `***` for their secrets.
const TEXTS: [&str; 34] = [
    "./server --password *** --port 80",
    "./server --db-password=*** --port 80",
    "./server -token '***' --api-key \"***\"",
    "app = \"./server --password \\\"***\\\" --port 80\"",
    "app = './server --client-secret ***'",
    "command = [\"./server\", \"--password\", \"***\"]",
    "exec etcd --name=a --discovery-password=***",
    "env PGPASSWORD=*** DB_PASS=*** MYSQL_PWD=*** ./server",
    "export AWS_SECRET_ACCESS_KEY='***'",
    "etcdctl --user root:*** get key",
    "ETCDCTL_USER=root:***",
    "curl -u me:*** -H 'Authorization: Bearer ***' -H X-Api-Key:*** http://db",
    "java -Dspring.datasource.password=*** -jar app.jar",
    "redis-server --requirepass ***",
    "database:\n  password: ***\n  host: db",
    "password = \"***\"\nhost = \"db\"",
    "{\"user\": \"me\", \"apiKey\": \"***\", \"port\": 80}",
    "helm --set db.password=***",
    "./server --db-pw *** --creds ***",
    "SECRET_KEY_BASE=***",
    "<user>me</user><password>***</password>",
    "./server --dsn app:***@tcp(127.0.0.1:3306)/db",
    "postgresql://me:***@db/app",
    "postgresql://db/app?password=***&sslmode=require",
    "http://db/query?access_token=***&limit=1",
    "./server --url=redis://:***@db --pass ***",
    "./server --dbPass *** --secretKey *** --APIKey=***",
    "env secretAccessKey=*** PassWord=*** ./server",
    "curl -H 'Cookie: ***' http://db",
    "git clone https://***@host/repo",
    "curl https://***:@host/charges",
    "http://db/query?secret_key=***&limit=1",
    "http://db/query?limit=1&dbPass=***",
    "login: { token: ***, mode: fast }",
];

/// Texts with `***` for secrets that may have several words.
const PHRASES: [&str; 9] = [
    "passphrase: ***\nhost: db",
    "passphrase = ***",
    "Cookie:***",
    "./server --passphrase '***' --port 80",
    "./server '--passphrase=***' --port 80",
    "env 'PASSPHRASE=***' ./server",
    "curl -H 'Cookie: ***' http://db",
    "app = \"curl -H \\\"X-Passphrase:***\\\" http://db\"",
    "app = [\"./server\", \"--passphrase=***\", \"--port=80\"]",
];

fn app(text: &str) -> AppSpec {
    toml::from_str(text).unwrap()
}

fn hidden(mut app: AppSpec) -> AppSpec {
    Secrets::default().hide_in_app(&mut app);
    app
}

/// Returns an application that has these values in each of its tables.
fn app_with_values(values: &[String; 5]) -> AppSpec {
    let [env, own, file, ready, probe] = values.each_ref().map(|value| serde_json::json!(value));
    app(&format!(
        "env.A = {env}\n[[program]]\nenv.B = {own}\nfiles.c = {file}\nready.headers.D = {ready}\n[[probe]]\nheaders.E = {probe}"
    ))
}

#[test]
fn omits_every_value_and_tells_applications_apart() {
    let values = [0, 1, 2, 3, 4].map(|number| format!("MadeUp{number} {{copy}}"));
    let mut variants = vec![values.clone()];
    for index in 0..values.len() {
        variants.push(values.clone());
        variants[index + 1][index].push('x');
    }
    let mut secrets = Secrets::default();
    let mut fingerprints = BTreeSet::new();
    for original in variants.iter().map(app_with_values) {
        let mut app = original.clone();
        secrets.hide_in_app(&mut app);
        assert!(!format!("{app:?}").contains("MadeUp"), "{app:?}");
        assert_eq!(hidden(app.clone()), app, "a second pass changes nothing");
        assert_eq!(secrets.restore_values(&app), Some(original));
        assert_eq!(Secrets::default().restore_values(&app), None);
        assert!(fingerprints.insert(fingerprint(&app).unwrap()));
    }
}

#[test]
fn fingerprint_is_stable_and_ignores_recognised_secrets() {
    for password in ["1234", "another one", "{secret.INLINE_7_PASSWORD}"] {
        let app = hidden(app(&format!("name = 'shop'\nenv = {{ MODE = 'fast', dbPass = '{password}' }}")));
        // Recordings have it, so it must never change.
        assert_eq!(app.env["MODE"], "{omitted.577845b9}");
    }
}

#[test]
fn keeps_the_values_of_shipped_applications() {
    for (name, text) in crate::spec::SHIPPED_APPS {
        let mut app = app(text);
        app.probes.push(ProbeSpec { command: vec!["true".to_owned()], ..ProbeSpec::default() });
        assert_eq!(hidden(app.clone()), app, "{name}");
        app.env.insert("MINE".to_owned(), "MadeUp".to_owned());
        assert!(fingerprint(&hidden(app)).is_some(), "{name}");
    }
}

#[test]
fn masks_quoted_values_and_their_recognised_secrets() {
    let mut secrets = Secrets::default();
    secrets.hide_in_app(&mut app(
        "env.ON = 'yes'\n[[program]]\nfiles.a = \"requirepass MadeUp1\\npassword: MadeUp2 # new\"",
    ));
    assert_eq!(secrets.mask_found("yes: 'requirepass MadeUp1' and MadeUp2 are wrong"), "yes: '***' and *** are wrong");
}

#[test]
fn masks_values_that_are_quoted_from_a_file() {
    let mut secrets = Secrets::default();
    secrets.hide_in_app(&mut app("[[program]]\nfiles.a = \"licence: 'made up'\\nunlock with MadeUp2 please\""));
    assert_eq!(secrets.mask_found("bad licence made up; unlock: MadeUp2"), "bad licence ***; unlock: ***");
}

#[test]
fn key_is_a_secret_unless_it_is_a_path() {
    let masked =
        Secrets::default().mask("SIGNING_KEY=MadeUp1 PEER_KEY=/a.key ./a --credentials MadeUp2 --private-key=MadeUp3");
    assert_eq!(masked, "SIGNING_KEY=*** PEER_KEY=/a.key ./a --credentials *** --private-key=***");
}

#[test]
fn hides_what_an_earlier_version_left_under_new_names() {
    let command = "'./server', '--token={secret.INLINE_1_PASSWORD}', '--dbPass=one', 'Passphrase: {secret.INLINE_2_PASSWORD} two'";
    let app = hidden(app(&format!("[[program]]\ncommand = [{command}]")));
    let expected = [
        "--token={secret.INLINE_1_PASSWORD}",
        "--dbPass={secret.INLINE_3_PASSWORD}",
        "Passphrase: {secret.INLINE_2_PASSWORD}{secret.INLINE_4_PASSWORD}",
    ];
    assert_eq!(app.programs[0].command[1..], expected);
}

#[test]
fn assignment_is_a_whole_argument_unless_it_begins_a_script() {
    let mut flags = ["env", "PASSPHRASE=a b", "sh", "-ec", "PASSWORD=a ./server"].map(str::to_owned);
    Secrets::default().mask_flags(&mut flags);
    assert_eq!(flags, ["env", "PASSPHRASE=***", "sh", "-ec", "PASSWORD=*** ./server"]);
    assert_eq!(Secrets::default().mask("sh -c 'PASSWORD=a ./server'"), "sh -c 'PASSWORD=*** ./server'");
}

#[test]
fn keeps_what_is_no_secret() {
    for text in [
        "--initial-cluster-token=laggard --auth-token=simple --auth-token=jwt,priv-key=/etc/key",
        "--password-file=/run/password --token-auth-file /etc/tokens --key server.key --keys 5",
        "--ask-password --verbose --use-token=true USE_TOKEN=False",
        "--password={password} --token {secret.API_TOKEN} password: {secret} }",
        "PASSWORD=$DB_PASS --password \"${password}\" --token $(cat token)",
        "--user root --user 1000:1000 PWD=/home bypass=1",
        "http://token:2379 ssh://me@secret:22 the password is wrong",
        "token: {\n}",
        "--bypass 1 --cookie-name id --compass north ssh://git@host postgresql://me@db http://db?mail=me@host",
        "<token>\n</token> <password></password> --google-credentials=/etc/key.json",
        "a://{user}:{password}@{host}:{port.db} db;pwd={secret} db?password=$DB_PASS&pwd=${pw}&passwd=$(cat p)",
    ] {
        assert_eq!(Secrets::default().hide(text), text);
    }
}

#[test]
fn same_secret_gets_the_same_placeholder() {
    let mut secrets = Secrets::default();
    assert_eq!(
        secrets.hide("a://me:p@ss@db b://db?password=pw{copy} c://me:p@ss@db --token one --secret one"),
        "a://me:{secret.URL_1_PASSWORD}@db b://db?password={secret.URL_2_PASSWORD}{copy} \
         c://me:{secret.URL_1_PASSWORD}@db --token {secret.INLINE_1_PASSWORD} --secret {secret.INLINE_1_PASSWORD}"
    );
    assert!(secrets.found().eq(["one", "p@ss", "pw"]));
}

#[test]
fn an_argument_is_masked_whatever_it_contains() {
    let secret = "-it's \"a\" b=c";
    let mut flags = ["--name", "a", "--password", secret, &format!("--discovery-password={secret}")].map(str::to_owned);
    Secrets::default().mask_flags(&mut flags);
    assert_eq!(flags, ["--name", "a", "--password", "***", "--discovery-password=***"]);
}

#[test]
fn short_secret_spares_words_and_placeholders() {
    assert_eq!(replace_word("user {user} users me:user@", "user", "{x}"), "{x} {user} users me:{x}@");
    assert_eq!(replace_word("-pLongSecret", "LongSecret", "{x}"), "-p{x}");
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(42), failure_persistence: None, cases: 128, ..Default::default() })]

    #[test]
    fn masks_every_word_of_a_phrase(secret in "[QXZ][QXZé0-9=]{0,8}(;? [QXZ0-9=]{1,8}){1,4}") {
        for text in PHRASES {
            prop_assert_eq!(Secrets::default().mask(&text.replace(MASK, &secret)), text);
        }
    }

    #[test]
    fn masks_any_secret(secret in "[QXZ][QXZé0-9:#%!$*+,._~=-]{0,20}") {
        // These end a user's name in a URL.
        for text in TEXTS.into_iter().filter(|text| !text.contains("//***") || !secret.contains([':', '#'])) {
            prop_assert_eq!(Secrets::default().mask(&text.replace(MASK, &secret)), text);
        }
    }

    #[test]
    fn hidden_secrets_can_be_restored(
        text in r#"(https://|://|me:|@|\?pwd=|;pwd=|&|--token|pass|-u|=|:|Bearer |\{copy\}|\{|\}|\$|'|"|\\|é| |\n){0,12}"#
    ) {
        let mut secrets = Secrets::default();
        let hidden = secrets.hide(&text);
        prop_assert_eq!(Secrets::default().hide(&hidden), hidden.clone(), "no secret is left");
        let restored = secrets.found.iter().fold(hidden, |text, (name, value)| text.replace(&placeholder(name), value));
        prop_assert_eq!(restored, text);
    }
}
