//! Tests of the layout of documents, and of what the writers do with hostile text.

use proptest::prelude::*;
use schedscope_api::hidden::is_hidden;
use schedscope_api::text::width;

use super::{Block, Column, Count, Detail, Document, Paragraph, Rank, Table, Tone};

fn table(columns: impl IntoIterator<Item = Column>, rows: &[&[&str]]) -> Document {
    let rows = rows.iter().map(|row| row.iter().map(|cell| (*cell).to_owned()));
    Document::build(Detail::Normal, |document| document.table(Table::new(columns, rows)))
}

/// Returns a document that has `text` in every kind of block but commands and code.
fn prose(text: &str) -> Document {
    let count = Count {
        n_nodes: 12,
        reason: text.to_owned(),
        plugin: "NodePorts",
        note: text.to_owned(),
        is_set_aside: false,
    };

    let mut document = table([Column::word("A"), Column::sentences("B")], &[&["a", text]]);
    document.heading(text);
    document.answer(text, Tone::Failure);
    document.item(2, text);
    document.push(Block::Aside { label: "Note", paragraph: Paragraph::new(text) });
    document.push(Block::Counts(vec![count.clone(), count]));
    document
}

#[test]
fn text_is_left_aligned_and_numbers_right_aligned() {
    let document = table([Column::name("NAME"), Column::number("N")], &[&["a", "5"], &["long", "12345"]]);

    assert_eq!(document.to_text(None), "NAME      N\na         5\nlong  12345\n");
    assert_eq!(document.to_markdown(), "| NAME | N |\n| --- | ---: |\n| a | 5 |\n| long | 12345 |\n");
}

#[test]
fn sentences_wrap_in_their_column_or_go_below_their_row() {
    let cause = "Insufficient cpu: requests 40, the largest node has 32";
    let document = table([Column::name("POD"), Column::sentences("CAUSE")], &[&["web-1", cause]]);

    let beside = "POD    CAUSE\nweb-1  Insufficient cpu: requests 40, the\n       largest node has 32\n";
    assert_eq!(document.to_text(Some(44)), beside);
    let below = "POD\nweb-1\n  Insufficient cpu: requests 40,\n  the largest node has 32\n";
    assert_eq!(document.to_text(Some(32)), below);
}

#[test]
fn a_wide_table_continues_below_with_its_names_but_never_column_by_column() {
    let [a, b, c, d] = ["AAAA", "BBBB", "CCCC", "DDDD"].map(Column::number);
    let document = table([Column::name("NAME"), a, b, c, d], &[&["a", "1", "2", "3", "4"]]);

    let halves = "NAME  AAAA  BBBB\na        1     2\n\nNAME  CCCC  DDDD\na        3     4\n";
    assert_eq!(document.to_text(Some(18)), halves);
    assert_eq!(document.to_text(Some(12)), "a\n  AAAA: 1,\n  BBBB: 2,\n  CCCC: 3,\n  DDDD: 4\n");
}

#[test]
fn a_command_and_code_are_never_broken_and_count_with_all_their_rows() {
    let command = format!("kubectl drain{}", " node".repeat(200));
    let mut document = Document::new(Detail::Normal);
    document.command_line("Next", 0, command.clone());
    document.push(Block::Code { indent: 1, lines: vec!["    cpu: 1".to_owned()] });

    assert_eq!(document.to_text(Some(10)), format!("Next: {command}\n |     cpu: 1\n"));
    assert_eq!(document.n_screen_rows(), 13 + 1);
}

#[test]
fn a_list_is_cut_by_the_level_of_detail() {
    let list = |detail| {
        let items = (1..=300).map(|n| n.to_string());
        Document::build(detail, |document| document.items(1, items)).to_text(None)
    };

    assert!(list(Detail::Normal).ends_with("  20\n  and 280 more (-v lists all)\n"));
    assert!(list(Detail::Scrolled).ends_with("  200\n  and 100 more\n"));
    assert!(list(Detail::Full).ends_with("  299\n  300\n"));
}

/// Returns a report of 15 rows, shortened to `max_rows`, with `|` between its rows.
fn shortened(max_rows: usize) -> String {
    let body = Document::build(Detail::Normal, |out| {
        out.paragraph("answer");
        out.items(1, ('a'..='i').map(String::from));
        out.heading("Events:");
        out.optional(Rank::Background, |out| out.item(1, "normal"));
    });

    let mut document = Document::build(Detail::Normal, |out| out.append(body));
    document.gap();
    document.optional(Rank::Routine, |out| out.paragraph("source"));
    document.shorten(max_rows);
    document.to_text(None).lines().map(str::trim).collect::<Vec<_>>().join("|")
}

#[test]
fn the_lowest_ranks_go_until_a_report_fits() {
    assert_eq!(shortened(15), "answer|a|b|c|d|e|f|g|h|i||Events:|normal||source");
    assert_eq!(shortened(14), "answer|a|b|c|d|e|f|g|h|i||Events:|normal");
    assert_eq!(shortened(12), "answer|a|b|c|d|e|f|g|h|i|-v shows more.");
}

#[test]
fn rows_that_a_large_omission_frees_are_used_again() {
    assert_eq!(shortened(10), "answer|a|b|c|and 6 more (-v lists all)||Events:|normal|-v shows more.");
}

#[test]
fn what_has_no_rank_stays_although_it_does_not_fit() {
    assert_eq!(shortened(1), "answer|a|b|c|and 6 more (-v lists all)|-v shows more.");
}

#[test]
fn a_name_in_a_table_is_not_broken_if_it_fits_below_its_row() {
    let name = "n".repeat(50);
    let row = ["w".repeat(30), format!("The node {name} is full")];
    let mut document = Document::new(Detail::Normal);
    document.table(Table::new([Column::name("WORKLOAD"), Column::sentences("CAUSE")], [row]));

    assert!(document.to_text(Some(80)).contains(&name));
}

#[test]
fn markdown_has_only_the_shareable_form_of_a_paragraph() {
    let mut document = Document::new(Detail::Normal);
    document.add(Paragraph::new("Failed: token abc").shared_as("Failed"));
    document.add(Paragraph::new("token abc").shared_as(""));

    assert_eq!(document.to_markdown(), "Failed\n");
}

#[test]
fn a_command_cannot_end_its_markdown_code() {
    let mut document = Document::new(Detail::Normal);
    document.command_line("Next", 0, "a '`<b>'".to_owned());
    document.command_line("", 2, "a '```'".to_owned());

    assert_eq!(document.to_markdown(), "Next: a '\\`\\<b\\>'\n\n- a '\\`\\`\\`'\n");
}

proptest! {
    #[test]
    fn no_text_forges_a_line_or_reaches_the_terminal_raw(text in "[a \\n\\r\\x1b\\u{202e}世|]{1,12}") {
        let n_lines = prose("a").to_text(None).lines().count();
        let document = prose(&text);

        prop_assert_eq!(document.to_text(None).lines().count(), n_lines);
        for output in [document.to_text(Some(20)), document.to_markdown()] {
            prop_assert!(!output.contains(|c| c != '\n' && is_hidden(c)), "{output:?}");
        }
    }

    #[test]
    fn wrapping_fits_the_width_and_loses_nothing(text in "[x世][x世 ]{0,150}", columns in 20_usize..100) {
        let document = prose(&text);
        let wrapped = document.to_text(Some(columns));
        let n_letters = |text: &str| text.matches(['x', '世']).count();

        prop_assert!(wrapped.lines().all(|line| width(line) <= columns), "{wrapped}");
        prop_assert_eq!(n_letters(&wrapped), n_letters(&document.to_text(None)));
    }
}
