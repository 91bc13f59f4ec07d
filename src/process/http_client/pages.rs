//! Decides which page of a listing comes next, and collects the pages. It sends nothing.

use serde_json::Value;

use super::Kept;
use super::links::{find_next_link, resolve_link};
use super::response::Response;
use crate::base::hash::IndexSet;
use crate::deployment::http::selector::to_text;
use crate::deployment::http::{
    Cause, Gap, HttpRequest, HttpResponse, Layout, MAX_LISTING_BYTES, MAX_PAGES, Stage,
};
use crate::deployment::templates::{NEXT, OFFSET, PAGE, TextTemplate};

/// A listing that is being read.
pub(super) struct Pager<'a> {
    request: &'a HttpRequest,
    layout: &'a Layout,
    paging: Paging,
    /// `None` before the first page.
    response: Option<HttpResponse>,
    /// The link or the cursor of the next page. It is null for the first.
    next: Value,
    /// The links or the cursors of the pages so far.
    visited: IndexSet<String>,
    /// The records of the latest page.
    records: Vec<Value>,
    record_count: usize,
    byte_count: usize,
}

/// How a request names a page.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Paging {
    Links,
    /// With `$NEXT`.
    Cursor,
    /// With `$PAGE` or `$OFFSET`.
    Numbers,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Turn {
    NextPage,
    End,
}

impl<'a> Pager<'a> {
    pub(super) fn new(request: &'a HttpRequest, layout: &'a Layout) -> Pager<'a> {
        let has = |name| {
            request.is_template && [&request.path, &request.body].iter().any(|text| has_name(text, name))
        };
        let paging = if has(NEXT) {
            Paging::Cursor
        } else if has(PAGE) || has(OFFSET) {
            Paging::Numbers
        } else {
            Paging::Links
        };
        Pager {
            request,
            layout,
            paging,
            response: None,
            next: Value::Null,
            visited: IndexSet::default(),
            records: Vec::new(),
            record_count: 0,
            byte_count: 0,
        }
    }

    fn page_count(&self) -> usize {
        self.response.as_ref().map_or(0, |response| 1 + response.pages.len())
    }

    pub(super) fn stage(&self) -> Stage {
        if self.response.is_none() { Stage::First } else { Stage::Page(self.page_count() + 1) }
    }

    /// Returns the request for the next page, and the values of its names.
    pub(super) fn next_request(&self) -> (HttpRequest, Kept) {
        let mut request = self.request.clone();
        match (self.paging, &self.next) {
            (Paging::Links, Value::String(path)) if request.is_template => {
                request.path = path.replace('$', "$$")
            }
            (Paging::Links, Value::String(path)) => request.path = path.clone(),
            (Paging::Cursor, Value::Null) => request.path = without_cursor(&request.path),
            (Paging::Links | Paging::Cursor | Paging::Numbers, _) => {}
        }
        let values = [
            (NEXT, self.next.clone()),
            (PAGE, (self.page_count() + 1).into()),
            (OFFSET, self.record_count.into()),
        ];
        (request, values.into_iter().map(|(name, value)| (name.to_owned(), value)).collect())
    }

    /// Returns whether an error only says that there is no page with this number.
    pub(super) fn is_end(&self, cause: &Cause) -> bool {
        self.paging == Paging::Numbers && self.response.is_some() && matches!(cause.status(), Some(404 | 416))
    }

    pub(super) fn add_page(&mut self, page: Response) -> Turn {
        let records = self.layout.ids.as_ref().map(|ids| ids.select_records(&page.body)).unwrap_or_default();
        // Some servers answer with the last page for each number beyond it.
        if self.paging == Paging::Numbers && self.response.is_some() && records == self.records {
            return Turn::End;
        }
        self.record_count += records.len();
        self.records = records;
        self.byte_count += serde_json::to_string(&page.body).map_or(0, |json| json.len());

        let turn = self.turn(&page);
        let response = match &mut self.response {
            None => self.response.insert(page.into()),
            Some(response) if page.is_truncated || self.byte_count > MAX_LISTING_BYTES => {
                response.gap = Some(Gap::TooLong);
                response
            }
            Some(response) => {
                response.gap = page.coding.map(Gap::Encoded);
                response.pages.push(page.body);
                response
            }
        };
        if response.gap.is_none() {
            response.gap = turn.clone().err();
        }
        if response.gap.is_some() || response.is_truncated { Turn::End } else { turn.unwrap_or(Turn::End) }
    }

    /// Finds the page after this one.
    fn turn(&mut self, page: &Response) -> Result<Turn, Gap> {
        let is_empty = self.layout.ids.is_some() && self.records.is_empty();
        if self.paging == Paging::Numbers {
            if is_empty {
                return Ok(Turn::End);
            }
        } else {
            let current = if self.paging == Paging::Links { page.path.clone() } else { to_text(&self.next) };
            let Some(next) = self.find_next(page)? else { return Ok(Turn::End) };
            // A feed answers with the same cursor as long as there is nothing new.
            if is_empty && to_text(&next) == current {
                return Ok(Turn::End);
            }
            self.visited.insert(current);
            if self.visited.contains(&to_text(&next)) {
                return Err(Gap::Cycle);
            }
            self.next = next;
        }
        if self.page_count() + 1 < MAX_PAGES { Ok(Turn::NextPage) } else { Err(Gap::TooManyPages) }
    }

    fn find_next(&self, page: &Response) -> Result<Option<Value>, Gap> {
        let next = match &self.layout.next {
            Some(selector) => page.select_all(selector).into_iter().find(|value| *value != false),
            None => page.list_headers("link").find_map(find_next_link).map(Value::from),
        };
        let Some(next) = next else { return Ok(None) };
        if self.paging == Paging::Cursor {
            return Ok(Some(next));
        }
        let path = next.as_str().and_then(|link| resolve_link(&page.path, link));
        path.map(|path| Some(path.into())).ok_or_else(|| Gap::NoLink(to_text(&next)))
    }

    pub(super) fn into_response(self) -> HttpResponse {
        self.response.unwrap_or_default()
    }
}

fn has_name(text: &str, name: &str) -> bool {
    TextTemplate::try_from(text.to_owned()).is_ok_and(|text| text.names().any(|other| other == name))
}

/// Removes the parameters with `$NEXT` from a path, because servers refuse an empty cursor.
fn without_cursor(path: &str) -> String {
    let Some((start, query)) = path.split_once('?') else { return path.to_owned() };
    let others = Vec::from_iter(query.split('&').filter(|parameter| !has_name(parameter, NEXT)));
    if others.is_empty() { start.to_owned() } else { format!("{start}?{}", others.join("&")) }
}
