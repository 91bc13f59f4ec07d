//! Decides which page of a listing comes next, and collects the pages. It sends nothing.

use rumormill_node::base::hash::IndexSet;
use serde_json::Value;

use super::Kept;
use super::links::{find_next_link, resolve_link};
use super::response::Response;
use crate::deployment::http::selector::to_text;
use crate::deployment::http::{
    Cause, Gap, HttpRequest, HttpResponse, Layout, MAX_LISTING_BYTES, MAX_PAGES, Selector, Stage,
};
use crate::deployment::templates::{COUNTERS, NEXT, NamedValue, OFFSET, PAGE, PAGE0, TextTemplate};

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
    /// The records that `ids` selects in each page.
    records: Vec<Vec<Value>>,
    byte_count: usize,
}

/// How a request names a page.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Paging {
    Links,
    /// With `$NEXT`.
    Cursor,
    /// With `$PAGE`, `$PAGE0` or `$OFFSET`.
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
        } else if COUNTERS.into_iter().any(has) {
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

        let is_typed = self.layout.next.as_ref().is_some_and(Selector::is_json);
        let values = [
            (NEXT, NamedValue { is_typed, ..NamedValue::new(self.next.clone()) }),
            (PAGE, NamedValue::new(self.page_count() + 1)),
            (PAGE0, NamedValue::new(self.page_count())),
            (OFFSET, NamedValue::new(self.records.iter().map(Vec::len).sum::<usize>())),
        ];

        (request, values.into_iter().map(|(name, value)| (name.to_owned(), value)).collect())
    }

    /// Returns whether an error only says that there is no page with this number.
    pub(super) fn is_end(&self, cause: &Cause) -> bool {
        self.paging == Paging::Numbers && self.response.is_some() && matches!(cause.status(), Some(404 | 416))
    }

    pub(super) fn add_page(&mut self, page: Response) -> Turn {
        let records = self.layout.ids.as_ref().map_or_default(|ids| ids.select_records(&page.body));
        // Some servers answer with the last page for each number beyond it.
        if self.paging == Paging::Numbers && self.records.last() == Some(&records) {
            return Turn::End;
        }

        self.records.push(records);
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
        let is_empty = self.layout.ids.is_some() && self.records.last().is_some_and(Vec::is_empty);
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
            None => {
                let mut headers = page.list_headers("link");
                headers.find_map(|header| find_next_link(header, &page.path)).map(Value::from)
            }
        };
        let Some(next) = next else { return Ok(None) };
        if self.paging == Paging::Cursor {
            return Ok(Some(next));
        }

        // A bare word would be a valid link, but as a value of `next` it is a cursor.
        let is_link = |text: &&str| self.layout.next.is_none() || text.contains(['/', '?']);
        let path = next.as_str().filter(is_link).and_then(|link| resolve_link(&page.path, link));
        path.map(|path| Some(path.into())).ok_or_else(|| Gap::NoLink(to_text(&next)))
    }

    /// Returns whether it is whole, but has several pages, between which a record may have moved.
    pub(super) fn needs_confirmation(&self) -> bool {
        self.response.as_ref().is_some_and(|response| !response.pages.is_empty() && response.gap.is_none())
    }

    pub(super) fn into_response(self) -> HttpResponse {
        self.response.unwrap_or_default()
    }

    /// Returns the response of a second reading. It also has the pages of the first, if those differ.
    /// Only the check knows whether the difference matters.
    pub(super) fn into_confirmation(self, first: Pager<'_>) -> HttpResponse {
        let has_same_records = self.layout.ids.is_some() && self.records == first.records;
        let byte_count = self.byte_count + first.byte_count;
        let first = first.into_response();

        let mut second = self.into_response();
        if has_same_records || (first.body == second.body && first.pages == second.pages) {
            return second;
        }

        if byte_count > MAX_LISTING_BYTES {
            second.gap = Some(Gap::TooLong);
        } else {
            second.earlier_pages = [vec![first.body], first.pages].concat();
        }
        second
    }
}

fn has_name(text: &str, name: &str) -> bool {
    TextTemplate::try_from(text.to_owned()).is_ok_and(|text| text.names().any(|other| other == name))
}

/// Removes the parameters with `$NEXT` from a path, because servers refuse an empty cursor.
fn without_cursor(path: &str) -> String {
    let Some((start, query)) = path.split_once('?') else { return path.to_owned() };
    let others: Vec<_> = query.split('&').filter(|parameter| !has_name(parameter, NEXT)).collect();
    if others.is_empty() { start.to_owned() } else { format!("{start}?{}", others.join("&")) }
}
