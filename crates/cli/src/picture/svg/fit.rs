//! Finds room for the labels of a drawing with a fixed width, and writes the drawing.
//!
//! The important labels are placed first. A label that would overlap another one, or a dot, is left out. This
//! module estimates the size of each text. `labels.js` applies the same rules to pages, with the measured
//! sizes.

use std::fmt::Write as _;

use super::{Anchor, Label, PercentOfWidth, SvgElement, WIDTH, class_attribute, escaped};

/// Vertical shifts in pixels, tried in this order for the label of a dot (CSS class "name").
const NAME_SHIFTS: [i32; 5] = [0, 26, -13, 39, 52];

/// A rectangle in pixels.
#[derive(Clone, Copy, Debug)]
struct Rect {
    left: f64,
    right: f64,
    top: f64,
    bottom: f64,
}

impl Rect {
    /// Returns whether the rectangles overlap by more than one pixel.
    fn overlaps(&self, other: &Rect) -> bool {
        self.left < other.right - 1.0
            && other.left < self.right - 1.0
            && self.top < other.bottom - 1.0
            && other.top < self.bottom - 1.0
    }

    fn moved(&self, dx: f64, dy: f64) -> Rect {
        Rect { left: self.left + dx, right: self.right + dx, top: self.top + dy, bottom: self.bottom + dy }
    }
}

/// The shift (dx, dy) of a label in pixels, or `None` if the label is hidden for lack of room.
type LabelOffset = Option<(f64, i32)>;

/// Returns the markup of the elements. With a width in pixels, labels that do not fit are left out.
pub(super) fn to_markup(elements: &[SvgElement], width: Option<u32>, height: u32) -> String {
    let offsets = width.map(|width| {
        let mut labels = Vec::new();
        let mut obstacles = Vec::new();
        collect_boxes(elements, width, 0.0, &mut labels, &mut obstacles);
        place_labels(&labels, &obstacles, [width, height])
    });

    let mut offsets = offsets.map(Vec::into_iter);
    let mut markup = String::new();
    write_elements(&mut markup, elements, &mut || {
        offsets.as_mut().map_or(Some((0.0, 0)), |offsets| offsets.next().flatten())
    });
    markup
}

/// Collects the boxes of the labels and of the obstacles (dots, crosses, limit lines).
/// `top` is the y offset of `elements` in pixels.
fn collect_boxes<'a>(
    elements: &'a [SvgElement],
    width: u32,
    top: f64,
    labels: &mut Vec<(&'a Label, Rect)>,
    obstacles: &mut Vec<Rect>,
) {
    let pixels = |x: u32| f64::from(x) * f64::from(width) / f64::from(WIDTH);
    for element in elements {
        match element {
            SvgElement::Markup(_) => {}
            SvgElement::Obstacle { x, y, .. } => {
                let y = top + f64::from(*y);
                // An obstacle without `x` is a horizontal line across the drawing.
                obstacles.push(match x.map(pixels) {
                    Some(x) => Rect { left: x - 5.0, right: x + 5.0, top: y - 5.0, bottom: y + 5.0 },
                    None => Rect { left: 0.0, right: f64::from(width), top: y - 1.5, bottom: y + 1.5 },
                });
            }
            SvgElement::Text(label) => labels.push((label, bounding_box(label, pixels(label.x), top))),
            SvgElement::Nested { top: nested_top, elements, .. } => {
                collect_boxes(elements, width, top + f64::from(*nested_top), labels, obstacles);
            }
        }
    }
}

/// Estimates a label's bounding box from its number of characters. `x` and `top` are in pixels.
fn bounding_box(label: &Label, x: f64, top: f64) -> Rect {
    let (char_width, height) = match label.class.split(' ').next() {
        Some("large") => (8.8, 14.0),
        Some("strong") => (6.9, 10.0),
        _ => (6.3, 10.0),
    };
    let length = char_width * label.text.chars().count() as f64;
    let left = match label.anchor {
        Anchor::Start => x,
        Anchor::Middle => x - length / 2.0,
        Anchor::End => x - length,
    };

    let baseline = top + f64::from(label.baseline);
    Rect { left, right: left + length, top: baseline - height, bottom: baseline + 3.0 }
}

/// Returns the placement priority for a label's CSS classes; 0 is the highest.
fn priority(class: &str) -> usize {
    const PLAIN_TEXT_PRIORITY: usize = 6;
    let classes_by_priority = ["large", "title", "tick", "strong", "bad", "name", "", "quiet"];
    let words: Vec<&str> = class.split(' ').collect();
    classes_by_priority.iter().position(|class| words.contains(class)).unwrap_or(PLAIN_TEXT_PRIORITY)
}

/// Places the labels greedily by priority, each at its first shift without an overlap.
/// Returns the offsets in the order of `labels`.
fn place_labels(
    labels: &[(&Label, Rect)],
    obstacles: &[Rect],
    [width, height]: [u32; 2],
) -> Vec<LabelOffset> {
    let mut order: Vec<usize> = (0..labels.len()).collect();
    order.sort_by_key(|index| priority(&labels[*index].0.class));
    let mut offsets: Vec<LabelOffset> = vec![None; labels.len()];
    let mut occupied: Vec<Rect> = Vec::new();
    for index in order {
        let (label, rect) = labels[index];
        // Move the label inside the drawing. If it is too wide, its start stays visible.
        let dx = (f64::from(width) - rect.right).min(0.0).max(-rect.left);
        let is_name = label.class.split(' ').any(|word| word == "name");
        let shifts = if is_name { &NAME_SHIFTS[..] } else { &NAME_SHIFTS[..1] };
        let is_free = |rect: &Rect| {
            let obstacles = if is_name { obstacles } else { &[] };
            let is_outside = is_name && rect.bottom > f64::from(height);
            let is_taken = || occupied.iter().chain(obstacles).any(|obstacle| rect.overlaps(obstacle));
            !is_outside && !is_taken()
        };

        let mut candidates = shifts.iter().map(|dy| (*dy, rect.moved(dx, f64::from(*dy))));
        if let Some((dy, rect)) = candidates.find(|(_, rect)| is_free(rect)) {
            offsets[index] = Some((dx, dy));
            occupied.push(rect);
        }
    }
    offsets
}

/// Writes the elements. `next_offset` returns the offset of each label in turn.
fn write_elements(
    markup: &mut String,
    elements: &[SvgElement],
    next_offset: &mut dyn FnMut() -> LabelOffset,
) {
    for element in elements {
        match element {
            SvgElement::Markup(text) | SvgElement::Obstacle { markup: text, .. } => markup.push_str(text),
            SvgElement::Text(label) => {
                let Some((dx, dy)) = next_offset() else { continue };
                let Label { x, baseline, anchor, class, text } = label;
                let anchor = match anchor {
                    Anchor::Start => "",
                    Anchor::Middle => " text-anchor=\"middle\"",
                    Anchor::End => " text-anchor=\"end\"",
                };

                let dx = if dx == 0.0 { String::new() } else { format!(" dx=\"{dx:.0}\"") };
                _ = writeln!(
                    markup,
                    "<text x=\"{}\" y=\"{}\"{dx}{anchor}{}>{}</text>",
                    PercentOfWidth(*x),
                    i64::from(*baseline) + i64::from(dy),
                    class_attribute(class),
                    escaped(text)
                );
            }
            SvgElement::Nested { top, height, elements } => {
                _ = writeln!(markup, "<svg y=\"{top}\" width=\"100%\" height=\"{height}\">");
                write_elements(markup, elements, next_offset);
                markup.push_str("</svg>\n");
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::Drawing;
    use super::*;

    fn texts(drawing: &Drawing, width: u32) -> Vec<String> {
        let file = drawing.file(width, "");
        let texts = file.split("<text ").skip(1);
        texts.map(|text| text.split('>').nth(1).unwrap().split('<').next().unwrap().to_owned()).collect()
    }

    #[test]
    fn the_more_important_of_two_labels_stays() {
        let mut drawing = Drawing::default();
        drawing.text(0, 20, Anchor::Start, "quiet", "a quiet label");
        drawing.text(500, 20, Anchor::Start, "strong", "a strong one");
        assert_eq!(texts(&drawing, 400), ["a strong one"]);
        assert_eq!(texts(&drawing, 4_000), ["a quiet label", "a strong one"]);
    }

    #[test]
    fn labels_stay_inside_and_names_avoid_dots() {
        let mut drawing = Drawing::default();
        drawing.text(9_900, 20, Anchor::Start, "", "at the edge");
        assert!(drawing.file(400, "").contains(" dx=\"-66\""), "{}", drawing.file(400, ""));
        let mut drawing = Drawing::default();
        drawing.dot(5_000, 50, "", "", "");
        drawing.text(5_000, 52, Anchor::Start, "name", "a name");
        drawing.add_space(40);
        assert!(drawing.file(400, "").contains("y=\"78\""));
    }
}
