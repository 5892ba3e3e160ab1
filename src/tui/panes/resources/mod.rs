//! The resources pane: the objects of one kind, as in `kubectl get` and k9s. A workload or a namespace leads to its pods.

mod containers;
mod listing;

use std::sync::Arc;

use ratatui::buffer::Buffer;
use ratatui::layout::{Position, Rect};
use ratatui::text::Line;

use schedscope_api::{Kind, NamespacedName};
use schedscope_recording::SavedPane;
use schedscope_session::Need;

use super::informers::put_details_below;
use super::{Cx, Outcome, Pane, PaneId, Request, Subject};
use crate::action::{Action, Context};
use crate::input;
use crate::prepared::{Freshness, JobRequest, Prepared, ViewStamp};
use crate::resource_list::{ResourceKind, ResourceList};
use crate::theme::Role;
use crate::widgets::table::{Query, Rows, Table};
use crate::widgets::{frame, text};
use listing::{Listing, Resource, Unwatched};

/// The resources pane.
#[derive(Debug, Default)]
pub struct ResourcesPane {
    list: ResourceList,
    table: Table<NamespacedName>,
    /// The list from which this one was opened.
    parent: Option<(ResourceList, Table<NamespacedName>)>,
    /// A message that explains why the list is incomplete.
    gap: Option<String>,
    rows: Prepared<Query, (Arc<Listing>, Rows<Resource>)>,
}

impl ResourcesPane {
    fn sync(&mut self, freshness: Freshness, cx: &Cx<'_>) -> Option<Arc<(Arc<Listing>, Rows<Resource>)>> {
        let unwatched = Unwatched::of(&self.list, cx.view);
        if self.gap.is_some() && unwatched.gap.is_none() {
            self.rows = Prepared::default();
        }
        self.gap.clone_from(&unwatched.gap);

        // The diagnoser's copy of the cluster changes at most once a second, which limits the work for many pods.
        let is_from_view = match self.list.kind {
            ResourceKind::Events => cx.view.reads.is_none(),
            kind => kind == ResourceKind::PodDisruptionBudgets,
        };
        let stamp = match &cx.view.diagnoser {
            Some(diagnoser) if !is_from_view => ViewStamp::of_diagnoser(diagnoser),
            _ => ViewStamp::of(cx.view),
        };
        let request = JobRequest { stamp, ..cx.job_request(freshness) };

        let prepared = self.rows.update_quickly(&self.table.query, request, |before, reuses_view| {
            let list = self.list.clone();
            let query = self.table.query.clone();
            let listing = match before {
                Some(before) if reuses_view => Some(Arc::clone(&before.0)),
                _ => None,
            };
            cx.job(move |cx| {
                let listing = listing.unwrap_or_else(|| Arc::new(Listing::new(&list, &unwatched, cx)));
                let rows = query.rows(listing.resources.iter().cloned(), cx);
                (listing, rows)
            })
        })?;

        self.table.sync(&prepared.1);
        Some(prepared)
    }

    /// Returns why the list may be empty.
    fn empty_message(&self, cx: &Cx<'_>) -> String {
        let kind = Kind::ALL.iter().find(|kind| kind.resource() == self.list.kind.plural());
        let scope = self.list.namespace.as_ref().map(|it| format!(" in namespace {it}")).unwrap_or_default();
        let unknown = kind.and_then(|kind| input::why_unknown(cx.view, *kind));
        let verb = if self.gap.is_some() { "known" } else { "found" };
        unknown.unwrap_or_else(|| format!("No {} {verb}{scope}.", self.list.kind.plural()))
    }
}

impl Pane for ResourcesPane {
    fn id(&self) -> PaneId {
        PaneId::Resources
    }

    fn needs(&self, _cx: &Cx<'_>) -> Vec<Need> {
        let namespace = self.list.namespace.clone();
        match self.list.kind {
            ResourceKind::Pods => vec![Need::Pods(namespace)],
            ResourceKind::Events => vec![Need::Events(namespace)],
            ResourceKind::Workloads(_) => vec![Need::Supplement],
            ResourceKind::PersistentVolumeClaims
            | ResourceKind::PodDisruptionBudgets
            | ResourceKind::Namespaces => Vec::new(),
        }
    }

    fn title(&self, cx: &Cx<'_>) -> Line<'static> {
        let scope = match (&self.list.namespace, &self.list.owner) {
            (Some(namespace), Some((kind, name))) => {
                format!(" of {} {namespace}/{name}", kind.as_str().to_lowercase())
            }
            (Some(namespace), None) => format!(" in {namespace}"),
            _ => String::new(),
        };
        let mut title = Line::from(text::clean(&format!("{}{scope}", self.list.kind.plural())).into_owned());
        let count = self.rows.get().map(|prepared| format!(" {}", prepared.1.count()));
        title.extend(count.map(|count| text::span(count, cx.theme.style(Role::Strong))));
        title
    }

    fn contexts(&self) -> &'static [Context] {
        &[Context::List]
    }

    fn handle(&mut self, action: Action, cx: &Cx<'_>) -> Outcome {
        if action == Action::Back
            && !self.table.query.find.is_on()
            && let Some(parent) = self.parent.take()
        {
            (self.list, self.table) = parent;
            self.rows = Prepared::default();
            return Outcome::Changed;
        }

        let Some(prepared) = self.sync(Freshness::SameQuery, cx) else { return Outcome::Ignored };
        if action != Action::Open {
            return Outcome::changed_if(self.table.handle(action, &prepared.1));
        }

        let (namespace, owner) = match self.selected(cx) {
            Some(Subject::Workload(kind, key)) => (key.namespace, Some((kind, key.name))),
            Some(Subject::Object(Kind::Namespace, key)) => (key.name, None),
            subject => return Outcome::open(subject),
        };

        let list = ResourceList { kind: ResourceKind::Pods, namespace: Some(namespace), owner };
        let mut table = std::mem::take(&mut self.table);
        table.query.find.set(None);
        self.parent = Some((std::mem::replace(&mut self.list, list.clone()), table));
        self.rows = Prepared::default();
        Outcome::Request(Request::List(list))
    }

    fn render(&mut self, area: Rect, buf: &mut Buffer, cx: &Cx<'_>) {
        let mut area = area.intersection(buf.area);
        let Some(prepared) = self.sync(Freshness::Any, cx) else {
            return frame::empty(area, buf, &format!("Listing the {}...", self.list.kind.plural()), cx);
        };

        let (listing, rows) = &*prepared;
        let (title, notes) = &listing.notes;
        if !notes.is_empty() {
            area = put_details_below(area, buf, rows.len() + 1, title, notes, cx);
        }

        let width = area.width.saturating_sub(2);
        for line in
            self.gap.iter().flat_map(|gap| text::wrap(gap, width.into())).take(usize::from(area.height / 2))
        {
            cx.put(buf, area.x + 1, area.y, width, &line, Role::Warning);
            area = frame::below(area, 1);
        }

        let if_empty = self.empty_message(cx);
        self.table.render(area, buf, (&listing::columns(self.list.kind), rows), &if_empty, cx);
    }

    fn on_hide(&mut self) {
        self.rows = Prepared::default();
    }

    fn hit(&mut self, position: Position, _cx: &Cx<'_>) -> Outcome {
        Outcome::changed_if(self.rows.get().is_some_and(|prepared| self.table.hit(position, &prepared.1)))
    }

    fn save(&self, _cx: &Cx<'_>) -> SavedPane {
        SavedPane::in_mode(&self.list.path())
    }

    fn restore(&mut self, saved: &SavedPane, _cx: &Cx<'_>) {
        self.list = ResourceList::from_path(&saved.mode).unwrap_or_default();
    }

    fn reveal(&mut self, subject: &Subject, cx: &Cx<'_>) -> bool {
        let Some(prepared) = self.sync(Freshness::Any, cx) else { return false };
        self.table.reveal_matching(&prepared.1, |row| row.record().subject.as_ref() == Some(subject))
    }

    fn set_filter(&mut self, filter: Option<&str>) {
        self.table.query.find.set(filter);
    }

    fn sort_by_initial(&mut self, initial: char) -> bool {
        self.table.sort_by_initial(initial)
    }

    fn open_list(&mut self, list: &ResourceList) {
        if *list != self.list {
            *self = Self { list: list.clone(), ..Self::default() };
        }
    }

    fn has_no_row(&self) -> bool {
        self.table.cursor.index().is_none()
    }

    fn selected(&self, _cx: &Cx<'_>) -> Option<Subject> {
        self.table.selected(&self.rows.get()?.1)?.record().subject.clone()
    }
}
