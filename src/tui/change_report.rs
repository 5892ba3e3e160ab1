//! Describes a change of the session: its state, its diff, its verdict and its kubectl commands.

use schedscope_analysis::document::{Block, Document, Tone};
use schedscope_api::shell::ConnectionFlags;
use schedscope_api::summary::counted;
use schedscope_debugger::changes::{ChangeState, ChangeView};
use schedscope_sandbox::edit::diff::{Diff, ObjectChange};

/// Maximum number of commands that are shown. A copy has all.
const MAX_COMMANDS: usize = 20;
/// Maximum number of fields that are shown for one object.
const MAX_FIELDS: usize = 40;

/// Returns the change with its number and, unless it is in effect, its state.
pub(crate) fn title(change: &ChangeView) -> String {
    let state = match change.state {
        ChangeState::On => "",
        ChangeState::Off => " (off)",
        ChangeState::Failed(_) => " (fails)",
    };
    format!("{}{state}: {}", change.number, change.description)
}

/// Returns the first changed field, for a change whose description does not have it.
pub(crate) fn first_field(change: &ChangeView) -> Option<String> {
    if !change.is_from_text {
        return None;
    }

    let mut fields = change.details.diff.fields();
    let first = fields.next()?.1.short();
    Some(match fields.count() {
        0 => first,
        n_more => format!("{first}, and {n_more} more"),
    })
}

/// Adds all but the title.
pub(crate) fn write(out: &mut Document, change: &ChangeView, connection: &ConnectionFlags) {
    let details = &change.details;
    match (&change.state, &details.verdict) {
        (ChangeState::Failed(error), _) => out.answer(format!("It now fails: {error}."), Tone::Failure),
        (ChangeState::Off, _) => out.answer("It is switched off. This is what it did:", Tone::Muted),
        (ChangeState::On, Some(verdict)) => {
            out.answer(&verdict.summary, if verdict.is_positive { Tone::Success } else { Tone::Doubtful });
        }
        (ChangeState::On, None) => {}
    }
    if change.is_recorded {
        return out.paragraph(
            "A recording has only the consequences of a change, and neither its diff nor its command.",
        );
    }

    write_diff(out, &details.diff);

    out.gap();
    if details.commands.is_empty() {
        out.paragraph("No kubectl command makes this change safely.");
    }
    for command in details.commands.iter().take(MAX_COMMANDS) {
        out.command("", 0, command, connection);
    }
    if details.commands.len() > MAX_COMMANDS {
        out.paragraph(format!("and {}", counted(details.commands.len() - MAX_COMMANDS, "more command")));
    }
}

fn write_diff(out: &mut Document, diff: &Diff) {
    let mut lines = Vec::new();
    for object in &diff.objects {
        match &object.change {
            ObjectChange::Created => lines.push(format!("{object}: created")),
            ObjectChange::Deleted => lines.push(format!("{object}: deleted")),
            ObjectChange::Updated { fields, is_recreated } => {
                lines.push(format!("{object}:{}", if *is_recreated { " recreated" } else { "" }));
                lines.extend(fields.iter().take(MAX_FIELDS).map(|field| format!("  {field}")));
                if fields.len() > MAX_FIELDS {
                    lines.push(format!("  and {}", counted(fields.len() - MAX_FIELDS, "more field")));
                }
            }
        }
    }

    let counts = [
        (diff.n_more, "more object", "changed"),
        (diff.n_pods_deleted, "pod", "of controllers deleted"),
        (diff.n_pods_created, "pod", "created by controllers"),
    ];
    lines.extend(
        counts.iter().filter(|(n, ..)| *n > 0).map(|(n, noun, what)| format!("{} {what}", counted(*n, noun))),
    );
    if !lines.is_empty() {
        out.push(Block::Code { indent: 0, lines });
    }
}

/// Adds a section for each change.
pub(crate) fn write_all(out: &mut Document, changes: &[ChangeView]) {
    for change in changes {
        out.heading_at(2, format!("Change {}", title(change)));
        write(out, change, &ConnectionFlags::default());
    }
}
