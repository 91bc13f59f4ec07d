//! Labels a long message by the part of it that is new, in place of the ends of its lists.

use rumormill_engine::base::hash::IndexSet;

use crate::selection::MAX_FOLLOWED_VALUES;
use crate::selection::events::Events;
use crate::selection::events::indices::Position;
use crate::selection::timeline::Event;
use crate::selection::wording::event_kind::{has_digit, words};
use crate::selection::wording::labels::{Label, Labeller};

/// Returns a label for the messages of a row, or `None` if the usual one is as good.
///
/// Its lists keep the items that have changed the same part of the state as a followed write. If it has no
/// visible effect, they keep those that the previous such message on the link did not have.
pub(super) fn label_news(events: &Events<'_>, messages: &[Position]) -> Option<Label> {
    let Events { entries, followed, .. } = events;
    let message = &entries[messages[0]];
    if events.has_mention(messages[0]) || messages.iter().any(|other| entries[*other].body != message.body) {
        return None;
    }

    let related = message.changes.iter().filter(|change| followed.measure_closeness(change) > 0);
    let places: Vec<String> =
        related.filter_map(|change| Some(format!("{} {}", change.path, change.number.as_ref()?))).collect();
    let mut news: IndexSet<&str> = places.iter().flat_map(|place| words(place)).collect();
    if message.changes.is_empty() {
        let old: IndexSet<&str> = words(&entries[find_previous(events, messages[0])?].body).collect();
        news.extend(words(&message.body).filter(|word| !old.contains(word)));
    }

    news.retain(|word| has_digit(word));
    if news.is_empty() || news.len() > MAX_FOLLOWED_VALUES {
        return None;
    }
    let news: Vec<String> = news.into_iter().map(str::to_owned).collect();
    Some(Labeller { followed: &news }.label(&message.body).0)
}

/// Returns the previous message of the same kind on the same link.
fn find_previous(events: &Events<'_>, message: Position) -> Option<Position> {
    let Events { entries, texts, .. } = events;
    let Event::Message(link, _) = entries[message].event else { return None };
    (0..message.0).map(Position).rfind(|other| {
        matches!(entries[*other].event, Event::Message(envelope, _) if envelope.src == link.src && envelope.dst == link.dst)
            && texts.at(*other).outline == texts.at(message).outline
    })
}
