//! A macro for enums whose variants have display names.

/// Defines a fieldless enum with `ALL`, `as_str` and `Display`. The name of a variant is its identifier, unless
/// `=> "name"` overrides it.
macro_rules! named_enum {
    (
        $(#[$meta:meta])*
        pub enum $name:ident {
            $($(#[$variant_meta:meta])* $variant:ident $(=> $text:literal)?,)+
        }
    ) => {
        $(#[$meta])*
        pub enum $name {
            $($(#[$variant_meta])* $variant,)+
        }

        impl $name {
            /// Every variant, in declaration order.
            pub const ALL: [Self; [$(stringify!($variant)),+].len()] = [$(Self::$variant),+];

            /// Returns the name used in messages and metrics, which is kube-scheduler's if it has one.
            pub const fn as_str(self) -> &'static str {
                match self {
                    $(Self::$variant => named_enum!(@name $variant $($text)?),)+
                }
            }
        }

        impl std::fmt::Display for $name {
            fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                f.write_str(self.as_str())
            }
        }
    };
    (@name $variant:ident) => { stringify!($variant) };
    (@name $variant:ident $text:literal) => { $text };
}
pub(crate) use named_enum;
