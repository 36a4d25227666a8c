//! Takes the URLs of members apart. The scheme is optional, as in etcdctl's `--endpoints`.

use http::uri::{Authority, Uri};

fn parse(url: &str) -> Option<Authority> {
    let url: Uri = url.parse().ok()?;
    let has_path = !matches!(url.path(), "" | "/");
    if has_path { None } else { url.into_parts().authority }
}

/// Returns `host:port`. Text without them, such as the URL of a socket, is returned unchanged.
pub fn without_scheme(url: &str) -> String {
    parse(url).map_or_else(|| url.to_owned(), |authority| authority.to_string())
}

/// Removes `user:password@`. This needs no valid URL, because people forget to escape passwords.
pub fn without_login(url: &str) -> String {
    let Some((login, address)) = url.rsplit_once('@') else { return url.to_owned() };
    match login.split_once("://") {
        Some((scheme, _)) => format!("{scheme}://{address}"),
        None => address.to_owned(),
    }
}

/// Returns the host, without the brackets of an IPv6 address.
pub fn host(url: &str) -> Option<String> {
    Some(parse(url)?.host().trim_matches(['[', ']']).to_owned())
}

/// Returns the port, if the URL names one.
pub fn port(url: &str) -> Option<u16> {
    parse(url)?.port_u16()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn scheme_port_and_final_slash_are_optional() {
        for (url, address, name, number) in [
            ("http://etcd_0:2379/", "etcd_0:2379", Some("etcd_0"), Some(2379)),
            ("https://[::1]:80", "[::1]:80", Some("::1"), Some(80)),
            ("etcd0:2379", "etcd0:2379", Some("etcd0"), Some(2379)),
            ("https://etcd.example", "etcd.example", Some("etcd.example"), None),
            ("unix://run/etcd.sock", "unix://run/etcd.sock", None, None),
            ("", "", None, None),
        ] {
            assert_eq!((without_scheme(url).as_str(), host(url).as_deref(), port(url)), (address, name, number));
        }
    }
}
