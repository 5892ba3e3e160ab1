//! "Did you mean" suggestions for unknown names.

/// Returns `"; did you mean \"x\"?"` with the closest of `valid`, or an empty string if none is close.
pub fn nearest<'a>(name: &str, valid: impl IntoIterator<Item = &'a str>) -> String {
    let length = name.chars().count();
    let limit = (1 + length / 3).min(length / 2).max(1);

    valid
        .into_iter()
        .map(|candidate| (strsim::osa_distance(name, candidate), candidate))
        .filter(|(distance, _)| *distance <= limit)
        .min()
        .map(|(_, candidate)| format!("; did you mean {candidate:?}?"))
        .unwrap_or_default()
}

/// Like `nearest`, but lists all valid names if none is close. Intended for short lists.
pub(crate) fn nearest_or_all<'a>(name: &str, valid: impl IntoIterator<Item = &'a str>) -> String {
    let valid: Vec<&str> = valid.into_iter().collect();
    let hint = nearest(name, valid.iter().copied());
    if hint.is_empty() { format!("; valid values: {}", valid.join(", ")) } else { hint }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn typo_suggests_the_intended_name() {
        let valid = ["select-next", "select-first", "quit"];
        assert_eq!(nearest("select-nxet", valid), "; did you mean \"select-next\"?");
        assert_eq!(nearest("qiut", valid), "; did you mean \"quit\"?");
    }

    #[test]
    fn unrelated_name_has_no_suggestion() {
        assert_eq!(nearest("bananas", ["select-next", "quit"]), "");
    }
}
