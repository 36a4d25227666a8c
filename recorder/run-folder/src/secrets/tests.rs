use proptest::prelude::*;
use proptest::test_runner::RngSeed;

use super::*;

/// Texts with `***` for their secrets.
const TEXTS: [&str; 26] = [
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
];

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
    assert!(secrets.found().values().eq(["one", "p@ss", "pw"]));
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
    fn masks_any_secret(secret in "[QXZ][QXZé0-9:#%!$*+,._~=-]{0,20}") {
        for text in TEXTS {
            prop_assert_eq!(Secrets::default().mask(&text.replace(MASK, &secret)), text);
        }
    }

    #[test]
    fn hidden_secrets_can_be_restored(
        text in r#"(://|me:|@|\?pwd=|;pwd=|&|--token|pass|-u|=|:|Bearer |\{copy\}|\{|\}|\$|'|"|\\|é| |\n){0,12}"#
    ) {
        let mut secrets = Secrets::default();
        let hidden = secrets.hide(&text);
        prop_assert_eq!(Secrets::default().hide(&hidden), hidden.clone(), "no secret is left");
        let restored = secrets.found().iter().fold(hidden, |text, (name, value)| text.replace(&placeholder(name), value));
        prop_assert_eq!(restored, text);
    }
}
