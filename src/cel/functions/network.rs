//! The Kubernetes CEL libraries for IP addresses, CIDRs and URLs.

use core::net::{IpAddr, Ipv4Addr, Ipv6Addr};
use std::sync::Arc;

use super::super::map::{Entries, Map};
use super::super::url::Url;
use super::super::value::{Fault, Native, Outcome, Value, with_string};
use schedscope_api::go_quoted;

pub(super) fn native(overload: &str) -> Option<Native> {
    Some(match overload {
        "string_to_ip" => {
            |args| with_string(args, |text| address(text).map(Value::Ip).map_err(Fault::from_error))
        }
        "is_ip" => |args| with_string(args, |text| Ok(Value::Bool(address(text).is_ok()))),
        "ip_is_canonical" => |args| {
            with_string(args, |text| {
                let ip = address(text).map_err(Fault::from_error)?;
                Ok(Value::Bool(ip.to_string() == text))
            })
        },
        "ip_family" => |args| ip(args, |ip| Value::Int(if ip.is_ipv4() { 4 } else { 6 })),
        "ip_is_unspecified" => |args| ip(args, |ip| Value::Bool(ip.is_unspecified())),
        "ip_is_loopback" => |args| ip(args, |ip| Value::Bool(ip.is_loopback())),
        "ip_is_link_local_multicast" => |args| ip(args, |ip| Value::Bool(is_link_local_multicast(ip))),
        "ip_is_link_local_unicast" => |args| ip(args, |ip| Value::Bool(is_link_local_unicast(ip))),
        "ip_is_global_unicast" => |args| ip(args, |ip| Value::Bool(is_global_unicast(ip))),
        "ip_to_string" => |args| ip(args, |ip| Value::string(ip.to_string())),
        "string_to_cidr" => |args| with_string(args, cidr),
        "is_cidr" => |args| with_string(args, |text| Ok(Value::Bool(cidr(text).is_ok()))),
        "cidr_contains_ip_string" | "cidr_contains_ip_ip" => contains_ip,
        "cidr_contains_cidr_string" | "cidr_contains_cidr" => contains_cidr,
        "cidr_ip" => |args| network(args, |address, _| Value::Ip(address)),
        "cidr_prefix_length" => |args| network(args, |_, bits| Value::Int(i64::from(bits))),
        "cidr_masked" => {
            |args| network(args, |address, bits| Value::Cidr { address: masked(address, bits), bits })
        }
        "cidr_to_string" => |args| network(args, |address, bits| Value::string(format!("{address}/{bits}"))),
        "string_to_url" => |args| {
            with_string(args, |text| {
                let url = Url::parse(text).map_err(|error| {
                    Fault::new(format!("URL parse error during conversion from string: {error}"))
                })?;
                Ok(Value::Url(Arc::new(url)))
            })
        },
        "is_url_string" => |args| with_string(args, |text| Ok(Value::Bool(Url::validate(text).is_ok()))),
        "url_get_scheme" => |args| url(args, |url| Value::string(url.scheme.as_str())),
        "url_get_host" => |args| url(args, |url| Value::string(url.host.as_str())),
        "url_get_hostname" => |args| url(args, |url| Value::string(url.hostname())),
        "url_get_port" => |args| url(args, |url| Value::string(url.port())),
        "url_get_escaped_path" => |args| url(args, |url| Value::string(url.escaped_path.as_str())),
        "url_get_query" => |args| url(args, query),
        _ => return None,
    })
}

fn ip(args: &[Value], apply: impl Fn(IpAddr) -> Value) -> Outcome {
    match args {
        [Value::Ip(ip)] => Ok(apply(*ip)),
        _ => Err(Fault::no_overload()),
    }
}

fn network(args: &[Value], apply: impl Fn(IpAddr, u8) -> Value) -> Outcome {
    match args {
        [Value::Cidr { address, bits }] => Ok(apply(*address, *bits)),
        _ => Err(Fault::no_overload()),
    }
}

fn url(args: &[Value], apply: impl Fn(&Url) -> Value) -> Outcome {
    match args {
        [Value::Url(url)] => Ok(apply(url)),
        _ => Err(Fault::no_overload()),
    }
}

fn query(url: &Url) -> Value {
    let mut entries = Entries::default();
    for (key, values) in url.query() {
        entries.put(Value::string(key), Value::list(values.into_iter().map(Value::string).collect()));
    }
    Value::Map(Map::new(entries))
}

/// An invalid IP address. Each variant holds the input. The messages match Kubernetes' and Go's.
#[derive(Debug, thiserror::Error)]
enum AddressError<'a> {
    #[error("IP Address {} parse error during conversion from string: {}", go_quoted(.0), InvalidIp(.0))]
    Syntax(&'a str),
    #[error("IP address {} with zone value is not allowed", go_quoted(.0))]
    Zone(&'a str),
    #[error("IPv4-mapped IPv6 address {} is not allowed", go_quoted(.0))]
    Mapped(&'a str),
}

#[derive(Debug, thiserror::Error)]
#[error("ParseAddr({}): unable to parse IP", go_quoted(.0))]
struct InvalidIp<'a>(&'a str);

/// An invalid CIDR. The messages match those of Go's `netip.ParsePrefix`.
#[derive(Debug, thiserror::Error)]
enum PrefixError<'a> {
    #[error("no '/'")]
    NoSlash,
    #[error("{0}")]
    Address(InvalidIp<'a>),
    #[error("IPv6 zones cannot be present in a prefix")]
    Zone,
    #[error("bad bits after slash: {}", go_quoted(.0))]
    Bits(&'a str),
    #[error("prefix length out of range")]
    Length,
}

/// Parses the argument of `ip()`. Zones and IPv4-mapped IPv6 addresses are not allowed.
fn address(text: &str) -> Result<IpAddr, AddressError<'_>> {
    match parse_address(text).map_err(|_| AddressError::Syntax(text))? {
        (_, true) => Err(AddressError::Zone(text)),
        (ip, false) => not_mapped(ip, text),
    }
}

fn not_mapped(ip: IpAddr, text: &str) -> Result<IpAddr, AddressError<'_>> {
    match ip {
        IpAddr::V6(v6) if v6.to_ipv4_mapped().is_some() => Err(AddressError::Mapped(text)),
        ip => Ok(ip),
    }
}

/// Parses an IP address. Also returns whether it has an IPv6 zone (`fe80::1%eth0`).
// DIVERGES: In device selectors, the error message for an invalid IP address or CIDR does not name the invalid part.
fn parse_address(text: &str) -> Result<(IpAddr, bool), InvalidIp<'_>> {
    let parsed = match text.split_once('%') {
        Some((address, zone)) if !zone.is_empty() => address.parse().map(|ip| (IpAddr::V6(ip), true)),
        _ => text.parse().map(|ip| (ip, false)),
    };
    parsed.map_err(|_| InvalidIp(text))
}

/// Parses `address/length` (RFC 4632, section 3.1).
fn parse_prefix(text: &str) -> Result<(IpAddr, u8), PrefixError<'_>> {
    let (address, bits) = text.rsplit_once('/').ok_or(PrefixError::NoSlash)?;
    let (ip, zone) = parse_address(address).map_err(PrefixError::Address)?;
    if zone {
        return Err(PrefixError::Zone);
    }

    if bits.is_empty() || !bits.bytes().all(|b| b.is_ascii_digit()) || bits.len() > 1 && bits.starts_with('0')
    {
        return Err(PrefixError::Bits(bits));
    }
    let bits: u64 = bits.parse().map_err(|_| PrefixError::Bits(bits))?;
    let max_bits = if ip.is_ipv4() { 32 } else { 128 };
    match u8::try_from(bits) {
        Ok(bits) if bits <= max_bits => Ok((ip, bits)),
        _ => Err(PrefixError::Length),
    }
}

fn cidr(text: &str) -> Outcome {
    const PARSE: &str = "network address parse error during conversion from string";
    let (address, bits) = parse_prefix(text).map_err(|error| {
        Fault::new(format!("{PARSE}: {PARSE}: netip.ParsePrefix({}): {error}", go_quoted(text)))
    })?;
    let address = not_mapped(address, text).map_err(|error| Fault::new(format!("{PARSE}: {error}")))?;
    Ok(Value::Cidr { address, bits })
}

fn masked(address: IpAddr, bits: u8) -> IpAddr {
    match address {
        IpAddr::V4(ip) => {
            let mask = u32::MAX.checked_shl(32 - u32::from(bits.min(32))).unwrap_or(0);
            IpAddr::V4(Ipv4Addr::from(u32::from(ip) & mask))
        }
        IpAddr::V6(ip) => {
            let mask = u128::MAX.checked_shl(128 - u32::from(bits.min(128))).unwrap_or(0);
            IpAddr::V6(Ipv6Addr::from(u128::from(ip) & mask))
        }
    }
}

fn is_within(ip: IpAddr, network: IpAddr, bits: u8) -> bool {
    ip.is_ipv4() == network.is_ipv4() && masked(ip, bits) == masked(network, bits)
}

fn contains_ip(args: &[Value]) -> Outcome {
    let (network, bits, ip) = match args {
        [Value::Cidr { address, bits }, Value::Ip(ip)] => (*address, *bits, *ip),
        // Kubernetes reports an invalid address here as a missing overload.
        [Value::Cidr { address: network, bits }, Value::String(text)] => {
            (*network, *bits, address(text).map_err(|_| Fault::no_overload())?)
        }
        _ => return Err(Fault::no_overload()),
    };
    Ok(Value::Bool(is_within(ip, network, bits)))
}

fn contains_cidr(args: &[Value]) -> Outcome {
    let [Value::Cidr { address, bits }, other] = args else { return Err(Fault::no_overload()) };
    let other = match other {
        Value::String(text) => cidr(text)?,
        other => other.clone(),
    };
    let Value::Cidr { address: inner, bits: inner_bits } = other else { return Err(Fault::no_overload()) };
    Ok(Value::Bool(*bits <= inner_bits && is_within(inner, *address, *bits)))
}

fn is_link_local_multicast(ip: IpAddr) -> bool {
    match ip {
        IpAddr::V4(ip) => matches!(ip.octets(), [224, 0, 0, _]),
        IpAddr::V6(ip) => ip.segments().first().is_some_and(|first| first & 0xff0f == 0xff02),
    }
}

fn is_link_local_unicast(ip: IpAddr) -> bool {
    match ip {
        IpAddr::V4(ip) => ip.is_link_local(),
        IpAddr::V6(ip) => ip.segments().first().is_some_and(|first| first & 0xffc0 == 0xfe80),
    }
}

fn is_global_unicast(ip: IpAddr) -> bool {
    let broadcast = matches!(ip, IpAddr::V4(ip) if ip.is_broadcast());
    !ip.is_unspecified()
        && !broadcast
        && !ip.is_loopback()
        && !ip.is_multicast()
        && !is_link_local_unicast(ip)
}
