//! Parses themes from TOML.
//!
//! A theme is never rejected: an invalid entry is ignored with a warning that gives its line, and the role
//! uses its fallback's style.

use std::collections::BTreeMap;
use std::fmt;
use std::ops::Range;

use ratatui::style::{Modifier, Style};
use toml::Spanned;
use toml::de::{DeTable, DeValue};

use super::color::{ColorDepth, ThemeColor};
use super::role::Role;
use super::{Theme, Variant, color};
use crate::file_error::position;
use crate::suggest::nearest;

/// Maximum length of an inheritance chain.
const MAX_DEPTH: usize = 8;

/// A warning about an ignored theme entry.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ThemeWarning {
    /// The theme's name.
    pub theme: String,
    /// The 1-based line, or 0 if the warning concerns the whole file.
    pub line: usize,
    /// A one-sentence description, with the nearest valid name.
    pub message: String,
}

impl fmt::Display for ThemeWarning {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "theme {}:{}: {}", self.theme, self.line, self.message)
    }
}

/// A style with unresolved color names.
#[derive(Clone, Debug, Default)]
struct RawStyle {
    fg: Option<(String, usize)>,
    bg: Option<(String, usize)>,
    modifier: Modifier,
}

/// The contents of one theme file.
#[derive(Default)]
struct RawTheme {
    variant: Option<Variant>,
    inherits: Option<(String, usize)>,
    palette: BTreeMap<String, ThemeColor>,
    roles: BTreeMap<Role, (RawStyle, String)>,
}

/// Parses the theme `name` from `text` for a color depth. `find` returns the source of an inherited theme; if
/// it returns `None`, the built-in theme is used. At [`ColorDepth::None`] the result is always
/// [`Theme::mono`].
pub fn load(
    name: &str,
    text: &str,
    depth: ColorDepth,
    find: &dyn Fn(&str) -> Option<String>,
) -> (Theme, Vec<ThemeWarning>) {
    let mut warnings = Vec::new();
    let mut chain = vec![name.to_owned()];
    let mut merged = Reader { theme: name, text, warnings: &mut warnings }.read();

    while let Some((parent, line)) = merged.inherits.take() {
        let child = chain.last().cloned().unwrap_or_default();
        let mut warn = |message: String| warnings.push(ThemeWarning { theme: child.clone(), line, message });
        if chain.contains(&parent) {
            warn(format!("{} inherits from itself through {}", parent, chain.join(" -> ")));
            break;
        }
        if chain.len() >= MAX_DEPTH {
            warn(format!("theme inheritance is more than {MAX_DEPTH} levels deep"));
            break;
        }
        let Some(parent_text) = find(&parent).or_else(|| schedscope_themes::find(&parent).map(str::to_owned))
        else {
            warn(format!(
                "unknown theme {parent:?}{}",
                nearest(&parent, schedscope_themes::NAMES.iter().copied())
            ));
            break;
        };

        let parent_theme = Reader { theme: &parent, text: &parent_text, warnings: &mut warnings }.read();
        merged.inherit_from(parent_theme);
        chain.push(parent);
    }

    let variant = merged.variant.unwrap_or(Variant::Dark);
    let styles = merged.resolve(depth, &mut warnings);
    if depth == ColorDepth::None {
        return (Theme::mono(), warnings);
    }
    (Theme::new(name.to_owned(), variant, depth, styles), warnings)
}

impl RawTheme {
    /// Fills in unset values from `parent_theme`.
    fn inherit_from(&mut self, parent_theme: Self) {
        self.variant = self.variant.or(parent_theme.variant);
        self.inherits = parent_theme.inherits;
        for (name, color) in parent_theme.palette {
            self.palette.entry(name).or_insert(color);
        }
        for (role, style) in parent_theme.roles {
            self.roles.entry(role).or_insert(style);
        }
    }

    fn resolve(&self, depth: ColorDepth, warnings: &mut Vec<ThemeWarning>) -> Vec<Style> {
        let mut resolved: BTreeMap<Role, Style> = BTreeMap::new();
        for (role, (raw, theme)) in &self.roles {
            let mut color = |named: &Option<(String, usize)>| {
                let (name, line) = named.as_ref()?;
                let found = self.color(name);
                if found.is_none() {
                    let mut valid_names: Vec<&str> = self.palette.keys().map(String::as_str).collect();
                    for name in color::ansi_names() {
                        valid_names.push(name);
                    }
                    let message = format!(
                        "{name:?} is not a palette entry, #rrggbb or an ANSI colour{}",
                        nearest(name, valid_names)
                    );
                    warnings.push(ThemeWarning { theme: theme.clone(), line: *line, message });
                }
                found.map(|color| color.at(depth))
            };

            let mut style = Style::new().add_modifier(raw.modifier);
            style.fg = color(&raw.fg);
            style.bg = color(&raw.bg);
            resolved.insert(*role, style);
        }

        let style_of = |role: &Role| {
            let mut fallbacks = std::iter::successors(Some(*role), |role| role.fallback());
            fallbacks.find_map(|role| resolved.get(&role).copied()).unwrap_or_default()
        };
        Role::ALL.iter().map(style_of).collect()
    }

    fn color(&self, name: &str) -> Option<ThemeColor> {
        self.palette.get(name).copied().or_else(|| parse_color(name))
    }
}

/// A parser for one theme file.
struct Reader<'a> {
    theme: &'a str,
    text: &'a str,
    warnings: &'a mut Vec<ThemeWarning>,
}

impl Reader<'_> {
    fn read(&mut self) -> RawTheme {
        let mut raw = RawTheme::default();
        let text = self.text;
        let (table, errors) = DeTable::parse_recoverable(text);
        // Errors after the first syntax error are unreliable, so report only the first.
        if let Some(error) = errors.first() {
            self.warn(error.span().unwrap_or_default(), error.message().to_owned());
        }

        for (key, value) in table.get_ref() {
            match key.get_ref().as_ref() {
                // A theme is named after its file; this key is only informational.
                "name" => {
                    self.text_of(value);
                }
                "variant" => {
                    raw.variant = match self.text_of(value).as_deref() {
                        Some("dark") => Some(Variant::Dark),
                        Some("light") => Some(Variant::Light),
                        Some(other) => {
                            self.warn(
                                value.span(),
                                format!("variant must be \"dark\" or \"light\", not {other:?}"),
                            );
                            None
                        }
                        None => None,
                    }
                }
                "inherits" => {
                    let line = self.line(&value.span());
                    raw.inherits = self.text_of(value).map(|parent| (parent, line));
                }
                "palette" => self.read_palette(value, &mut raw),
                "roles" => self.read_roles(value, &mut raw),
                other => {
                    let valid_names = ["name", "variant", "inherits", "palette", "roles"];
                    self.warn(key.span(), format!("unknown key {other:?}{}", nearest(other, valid_names)));
                }
            }
        }

        raw
    }

    fn read_palette(&mut self, value: &Spanned<DeValue<'_>>, raw: &mut RawTheme) {
        for (name, value) in self.table_of(value) {
            if let Some(color) = self.read_color(value) {
                raw.palette.insert(name.get_ref().to_string(), color);
            }
        }
    }

    fn read_color(&mut self, value: &Spanned<DeValue<'_>>) -> Option<ThemeColor> {
        if let Some(text) = value.get_ref().as_str() {
            let color = parse_color(text);
            if color.is_none() {
                let hint = nearest(text, color::ansi_names());
                self.warn(value.span(), format!("{text:?} is not #rrggbb or an ANSI colour{hint}"));
            }
            return color;
        }

        let mut rgb = None;
        let mut ansi = None;
        for (key, value) in self.table_of(value) {
            let text = self.text_of(value)?;
            match key.get_ref().as_ref() {
                "rgb" => {
                    rgb = color::parse_rgb(&text);
                    if rgb.is_none() {
                        self.warn(value.span(), format!("{text:?} is not #rrggbb"));
                    }
                }
                "ansi" => {
                    ansi = color::parse_ansi(&text);
                    if ansi.is_none() {
                        let hint = nearest(&text, color::ansi_names());
                        self.warn(value.span(), format!("{text:?} is not an ANSI colour{hint}"));
                    }
                }
                other => {
                    self.warn(
                        key.span(),
                        format!("unknown key {other:?}{}", nearest(other, ["rgb", "ansi"])),
                    );
                }
            }
        }

        match (rgb, ansi) {
            (Some(rgb), Some(ansi)) => Some(ThemeColor { rgb: Some(rgb), ansi }),
            (Some(rgb), None) => Some(ThemeColor::from_rgb(rgb)),
            (None, Some(ansi)) => Some(ThemeColor::from_ansi(ansi)),
            (None, None) => None,
        }
    }

    fn read_roles(&mut self, value: &Spanned<DeValue<'_>>, raw: &mut RawTheme) {
        for (name, value) in self.table_of(value) {
            let Some(role) = Role::parse(name.get_ref()) else {
                let hint = nearest(name.get_ref(), Role::ALL.iter().map(|role| role.as_str()));
                self.warn(name.span(), format!("unknown role {:?}{hint}", name.get_ref()));
                continue;
            };
            let style = self.read_style(value);
            raw.roles.insert(role, (style, self.theme.to_owned()));
        }
    }

    fn read_style(&mut self, value: &Spanned<DeValue<'_>>) -> RawStyle {
        let mut style = RawStyle::default();
        let line = self.line(&value.span());
        if let Some(text) = value.get_ref().as_str() {
            style.fg = Some((text.to_owned(), line));
            return style;
        }

        for (key, value) in self.table_of(value) {
            let line = self.line(&value.span());
            let modifier = match key.get_ref().as_ref() {
                "fg" => {
                    style.fg = self.text_of(value).map(|text| (text, line));
                    continue;
                }
                "bg" => {
                    style.bg = self.text_of(value).map(|text| (text, line));
                    continue;
                }
                "bold" => Modifier::BOLD,
                "dim" => Modifier::DIM,
                "italic" => Modifier::ITALIC,
                "underline" => Modifier::UNDERLINED,
                "reverse" => Modifier::REVERSED,
                other => {
                    let valid_names = ["fg", "bg", "bold", "dim", "italic", "underline", "reverse"];
                    self.warn(key.span(), format!("unknown key {other:?}{}", nearest(other, valid_names)));
                    continue;
                }
            };

            match value.get_ref().as_bool() {
                Some(is_on) => style.modifier.set(modifier, is_on),
                None => self.warn(value.span(), "expected true or false".to_owned()),
            }
        }

        style
    }

    fn text_of(&mut self, value: &Spanned<DeValue<'_>>) -> Option<String> {
        let text = value.get_ref().as_str().map(str::to_owned);
        if text.is_none() {
            self.warn(value.span(), format!("expected a string, found {}", value.get_ref().type_str()));
        }
        text
    }

    fn table_of<'v, 'i>(
        &mut self,
        value: &'v Spanned<DeValue<'i>>,
    ) -> Vec<(&'v Spanned<std::borrow::Cow<'i, str>>, &'v Spanned<DeValue<'i>>)> {
        match value.get_ref().as_table() {
            Some(table) => table.iter().collect(),
            None => {
                self.warn(value.span(), format!("expected a table, found {}", value.get_ref().type_str()));
                Vec::new()
            }
        }
    }

    fn line(&self, span: &Range<usize>) -> usize {
        position(self.text, span).0
    }

    fn warn(&mut self, span: Range<usize>, message: String) {
        let warning = ThemeWarning { theme: self.theme.to_owned(), line: self.line(&span), message };
        self.warnings.push(warning);
    }
}

/// Parses `#rrggbb` or the name of an ANSI color.
fn parse_color(text: &str) -> Option<ThemeColor> {
    let rgb = color::parse_rgb(text).map(ThemeColor::from_rgb);
    rgb.or_else(|| color::parse_ansi(text).map(ThemeColor::from_ansi))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use ratatui::style::Color;

    use super::super::role::Kind;
    use super::*;
    use color::contrast;
    use schedscope_scheduler::framework::Code;

    const DEPTHS: [ColorDepth; 3] = [ColorDepth::Ansi16, ColorDepth::Ansi256, ColorDepth::TrueColor];
    const STATUS: [Code; 7] = [
        Code::Success,
        Code::Error,
        Code::Unschedulable,
        Code::UnschedulableAndUnresolvable,
        Code::Wait,
        Code::Skip,
        Code::Pending,
    ];

    fn warnings(text: &str) -> Vec<String> {
        load("mine", text, ColorDepth::TrueColor, &|_| None).1.iter().map(ThemeWarning::to_string).collect()
    }

    #[test]
    fn built_in_themes_have_no_warnings_and_set_every_role() {
        for &name in schedscope_themes::NAMES {
            let text = schedscope_themes::find(name).unwrap();
            assert_eq!(load(name, text, ColorDepth::TrueColor, &|_| None).1, [], "{name}");
            let mut warnings = Vec::new();
            let mut raw = Reader { theme: name, text, warnings: &mut warnings }.read();
            if let Some((parent, _)) = raw.inherits.take() {
                let text = schedscope_themes::find(&parent).unwrap();
                raw.inherit_from(Reader { theme: &parent, text, warnings: &mut warnings }.read());
            }
            let missing: Vec<_> = Role::ALL.iter().filter(|role| !raw.roles.contains_key(role)).collect();
            assert_eq!(missing, Vec::<&Role>::new(), "{name}");
        }
    }

    #[test]
    fn text_has_enough_contrast_on_all_its_backgrounds() {
        let rgb = |color: Option<Color>| match color {
            Some(Color::Rgb(r, g, b)) => (r, g, b),
            other => unreachable!("{other:?} is not a colour of the theme"),
        };
        for &name in schedscope_themes::NAMES {
            let theme = Theme::built_in(name, ColorDepth::TrueColor).unwrap();
            let background = |role: Role| rgb(theme.style(role).bg);
            for role in Role::ALL.iter().filter(|role| role.kind() == Kind::Text) {
                let style = theme.style(*role);
                let fg = rgb(style.fg);
                // A role without its own background also appears on bars, overlays and highlighted rows.
                let under = [Role::Screen, Role::StatusBar, Role::Overlay, Role::Lit].map(background);
                let under = style.bg.map_or(under.to_vec(), |bg| vec![rgb(Some(bg))]);
                for bg in under {
                    let contrast = contrast(fg, bg);
                    let least = if name == "high-contrast" { 7.0 } else { 4.5 };
                    assert!(contrast >= least, "{name}: {} has {contrast:.2} on {bg:?}", role.as_str());
                }
            }
        }
    }

    #[test]
    fn status_codes_have_distinct_styles_at_every_depth() {
        for &name in schedscope_themes::NAMES {
            for depth in DEPTHS.into_iter().chain([ColorDepth::None]) {
                let theme = Theme::built_in(name, depth).unwrap();
                let styles: BTreeSet<String> =
                    STATUS.iter().map(|code| format!("{:?}", theme.code(*code))).collect();
                assert_eq!(styles.len(), STATUS.len(), "{name} at {depth:?}");
            }
        }
    }

    #[test]
    fn selected_row_differs_from_the_others_at_every_depth() {
        for &name in schedscope_themes::NAMES {
            for depth in DEPTHS.into_iter().chain([ColorDepth::None]) {
                let theme = Theme::built_in(name, depth).unwrap();
                let focused = theme.style(Role::Selection);
                let other = theme.style(Role::Text);
                assert_ne!(
                    (focused.bg, focused.add_modifier),
                    (other.bg, other.add_modifier),
                    "{name} at {depth:?}"
                );
            }
        }
    }

    #[test]
    fn no_role_has_a_color_at_depth_none() {
        let theme = Theme::dark(ColorDepth::None);
        for role in Role::ALL {
            let style = theme.style(*role);
            assert_eq!((style.fg, style.bg), (Some(Color::Reset), Some(Color::Reset)), "{role:?}");
        }
    }

    #[test]
    fn inheriting_theme_overrides_only_what_it_sets() {
        let text = "inherits = \"dark\"\n[palette]\nblue = \"#123456\"\n[roles]\nborder = { fg = \"red\", bold = true }\n";
        let (theme, warnings) = load("mine", text, ColorDepth::TrueColor, &|_| None);
        assert_eq!(warnings, []);
        let dark = Theme::dark(ColorDepth::TrueColor);
        assert_eq!(theme.style(Role::Muted), dark.style(Role::Muted));
        assert_eq!(
            theme.style(Role::BorderFocused).fg,
            Some(Color::Rgb(0x12, 0x34, 0x56)),
            "the palette is shared"
        );
        assert_ne!(theme.style(Role::Border), dark.style(Role::Border));
    }

    #[test]
    fn invalid_entries_are_ignored_with_a_line_number() {
        assert_eq!(
            warnings("[roles]\nmutd = \"gray\"\n"),
            ["theme mine:2: unknown role \"mutd\"; did you mean \"muted\"?"]
        );
        assert_eq!(
            warnings("[roles]\nmuted = \"grey\"\n"),
            ["theme mine:2: \"grey\" is not a palette entry, #rrggbb or an ANSI colour; \
              did you mean \"gray\"?"]
        );
        assert_eq!(
            warnings("[palette]\nblue = { rgb = \"#12\", ansi = \"blue\" }\n"),
            ["theme mine:2: \"#12\" is not #rrggbb"]
        );
        assert_eq!(warnings("colour = 1\n"), ["theme mine:1: unknown key \"colour\""]);
        assert_eq!(warnings("[roles\n").len(), 1);
    }

    #[test]
    fn inheritance_cycle_is_reported_once() {
        let find = |name: &str| match name {
            "a" => Some("inherits = \"b\"".to_owned()),
            "b" => Some("inherits = \"a\"".to_owned()),
            _ => None,
        };
        let (_, warnings) = load("a", "inherits = \"b\"", ColorDepth::TrueColor, &find);
        assert_eq!(warnings.len(), 1);
        assert!(warnings[0].message.contains("inherits from itself"), "{warnings:?}");
        assert_eq!(super::load("x", "inherits = \"drak\"", ColorDepth::TrueColor, &find).1.len(), 1);
    }
}
