//! Patterns with wildcards, as in breakpoints and in the expectations of scenarios.

/// Returns whether a pattern matches all of `text`. `*` matches any characters, and `?` matches one.
pub fn matches(pattern: &str, text: &str) -> bool {
    let pattern: Vec<char> = pattern.chars().collect();
    let text: Vec<char> = text.chars().collect();

    let mut pattern_index = 0;
    let mut text_index = 0;
    // The index of the latest `*`, and the end of the text that it matches so far.
    let mut star: Option<(usize, usize)> = None;
    while text_index < text.len() {
        match pattern.get(pattern_index) {
            Some('*') => {
                star = Some((pattern_index, text_index));
                pattern_index += 1;
            }
            Some(c) if *c == '?' || text.get(text_index) == Some(c) => {
                pattern_index += 1;
                text_index += 1;
            }
            _ => {
                // Backtrack: the latest `*` matches one more character.
                let Some((star_index, star_end)) = star else { return false };
                star = Some((star_index, star_end + 1));
                pattern_index = star_index + 1;
                text_index = star_end + 1;
            }
        }
    }

    pattern.iter().skip(pattern_index).all(|c| *c == '*')
}

#[cfg(test)]
mod tests {
    use super::matches;

    #[test]
    fn patterns_support_wildcards() {
        for (pattern, text, is_match) in [
            ("shop/web-1", "shop/web-1", true),
            ("shop/web-1", "shop/web-10", false),
            ("shop/*", "shop/web-1", true),
            ("*/web-*", "shop/web-1", true),
            ("*-1", "shop/web-1", true),
            ("s*p/*-1", "shop/web-1", true),
            ("s*p/*-2", "shop/web-1", false),
            ("shop/web-?", "shop/web-1", true),
            ("shop/web-?", "shop/web-10", false),
            ("*", "", true),
        ] {
            assert_eq!(matches(pattern, text), is_match, "{pattern} {text}");
        }
    }
}
