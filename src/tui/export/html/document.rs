//! The parts that every page has: its content security policy, its colors and its style sheet.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;
use ring::digest::{SHA256, digest};

use crate::export::offscreen::RenderOptions;
use crate::export::runs::{escape, hex, rgb};
use crate::theme::{Role, Variant};
use crate::widgets::text::clean;

/// Returns the markup for a hostile text, in an element or in an attribute with double quotes.
pub(super) fn text(hostile: &str) -> String {
    escape(&clean(hostile))
}

/// Returns a whole page. Only `title` is escaped.
pub(super) fn document(
    title: &str,
    render: &RenderOptions,
    styles: &str,
    body: &str,
    script: &str,
) -> String {
    let style = [&theme_variables(render), include_str!("page.css"), styles].concat();

    let policy = format!(
        "default-src 'none'; base-uri 'none'; form-action 'none'; style-src {}; script-src {}; \
         require-trusted-types-for 'script'",
        hash_source(&style),
        hash_source(script),
    );
    format!(
        include_str!("document.html"),
        policy = policy,
        title = text(title),
        style = style,
        body = body,
        script = script
    )
}

fn hash_source(inline: &str) -> String {
    format!("'sha256-{}'", BASE64.encode(digest(&SHA256, inline.as_bytes())))
}

fn theme_variables(render: &RenderOptions) -> String {
    let (foreground, background) = render.colors();
    let of_role = |role| rgb(render.theme.style(role).fg.unwrap_or_default(), foreground);
    let colors = [
        ("text", foreground),
        ("background", background),
        ("muted", of_role(Role::Muted)),
        ("border", of_role(Role::Border)),
        ("accent", of_role(Role::BorderFocused)),
        ("change", of_role(Role::Warning)),
    ];

    let scheme = match render.theme.variant() {
        Variant::Dark => "dark",
        Variant::Light => "light",
    };
    let variables = colors.map(|(name, color)| format!("--{name}:{};", hex(color))).concat();
    format!(":root{{color-scheme:{scheme};{variables}}}\n")
}
