//! The built-in themes, as TOML text. They are a package because a published crate can embed only its own files.
//!
//! ```
//! assert!(schedscope_themes::find("dark").unwrap().contains("[roles]"));
//! ```

macro_rules! themes {
    ($($name:literal)+) => {
        /// The names of the themes, in the order in which the console lists them.
        pub const NAMES: &[&str] = &[$($name),+];

        /// Returns the text of the theme called `name`.
        pub fn find(name: &str) -> Option<&'static str> {
            match name {
                $($name => Some(include_str!(concat!($name, ".toml"))),)+
                _ => None,
            }
        }
    };
}

themes! { "dark" "light" "high-contrast" "color-blind" "solarized" }
