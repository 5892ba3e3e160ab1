//! Compares documented output with printed output. A documented `...` line stands for any number of lines.

const GAP: &str = "...";

pub fn matches(documented: &[String], printed: &[String]) -> bool {
    match documented.split_first() {
        None => printed.is_empty(),
        Some((line, rest)) if line == GAP => (0..=printed.len()).any(|n| matches(rest, &printed[n..])),
        Some((line, rest)) => printed.first() == Some(line) && matches(rest, &printed[1..]),
    }
}

/// Returns documented output that matches. Each excerpt is replaced by the printed lines that are most similar to it.
pub fn update(documented: &[String], printed: &[String]) -> Vec<String> {
    if !documented.iter().any(|line| line == GAP) {
        return printed.to_vec();
    }
    let (mut updated, mut next) = (Vec::new(), 0);
    for excerpt in documented.split(|line| line == GAP).filter(|excerpt| !excerpt.is_empty()) {
        let similarity = |start: &usize| -> usize {
            excerpt.iter().zip(&printed[*start..]).map(|(old, new)| common_words(old, new)).sum()
        };
        let Some(start) = (next..printed.len()).rev().max_by_key(similarity) else { break };
        updated.extend((start > next).then(|| GAP.to_owned()));
        next = printed.len().min(start + excerpt.len());
        updated.extend_from_slice(&printed[start..next]);
    }
    updated.extend((next < printed.len()).then(|| GAP.to_owned()));
    updated
}

fn common_words(a: &str, b: &str) -> usize {
    a.split_whitespace().filter(|word| b.split_whitespace().any(|other| other == *word)).count()
}

fn lines(text: &str) -> Vec<String> {
    text.split('|').map(str::to_owned).collect()
}

#[test]
fn only_a_gap_skips_lines() {
    let printed = lines("a|b|a|c");
    for documented in ["a|b|a|c", "...|a|c", "a|...", "...|b|...|c|..."] {
        assert!(matches(&lines(documented), &printed), "{documented}");
    }
    for documented in ["a|b|a", "b|...", "...|a", "...|b|c", "...|c|...|b|..."] {
        assert!(!matches(&lines(documented), &printed), "{documented}");
    }
}

#[test]
fn update_keeps_the_excerpts() {
    let printed = lines("Loaded|7 pods fit|details|Next: fix b");
    assert_eq!(
        update(&lines("...|5 pods fit|...|Next: fix a"), &printed),
        lines("...|7 pods fit|...|Next: fix b")
    );
    assert_eq!(update(&lines("5 pods fit"), &printed), printed);
}
