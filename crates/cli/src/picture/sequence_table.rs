//! The sequence diagram of a system as HTML: in each row the time, the lanes, and the text beside them.
//!
//! Statements are too long to stand on their arrows, as the labels of `sequence` do. Here the browser wraps
//! them, and readers can copy them.

use std::fmt::Write as _;

use rumormill_diagram::selection::{Arrow, LaneState, Mark, Row, Selection, Shape};
use rumormill_diagram::sequence_diagram::draw::symbol as mark_symbol;

use super::sequence::format_row_target;
use super::svg::escaped;

/// The distance of marks and arrows from the top of their row, in pixels.
const SHAPE_Y: u32 = 11;
/// The width of a character in the name of a lane, in pixels.
const CHAR_WIDTH: usize = 8;

/// Returns the diagram. Each row is a `<div class="row" data-at="NANOSECONDS">`, and that of the wrong
/// outcome also has the class "offending".
pub(super) fn to_html(selection: &Selection) -> String {
    let Selection { names, rows, omitted, .. } = selection;
    let longest = names.iter().map(String::len).max().unwrap_or(0);

    // The policy of a page forbids the attribute `style`, so each row states its width.
    let width = names.len() * (longest + 1) * CHAR_WIDTH;
    let draw_name = |(lane, name): (usize, &String)| {
        format!(
            "<text x=\"{}\" y=\"50%\" text-anchor=\"middle\">{}</text>",
            to_x(selection, lane),
            escaped(name)
        )
    };

    let heads: String = names.iter().enumerate().map(draw_name).collect();
    let mut html = format!(
        "<div class=\"steps\">\n<div class=\"names\"><span></span><svg width=\"{width}\">{heads}</svg></div>\n"
    );

    for row in rows {
        let class = match row.shape {
            _ if row.is_offending => " offending",
            _ if row.is_fatal_line => " fatal",
            Shape::Fault | Shape::Marks(Mark::Becomes(_), _) => " fault",
            Shape::Gap | Shape::Marks(Mark::Log | Mark::Note, _) => " quiet",
            Shape::Arrows(_) | Shape::Marks(Mark::Request, _) => "",
        };

        let remark =
            if row.remark.is_empty() { String::new() } else { format!(" <i>({})</i>", escaped(&row.remark)) };
        _ = writeln!(
            html,
            "<div class=\"row{class}\" {}><span class=\"quiet\">{}</span><svg width=\"{width}\" aria-hidden=\"true\">{}</svg><span>{}{remark}{}</span></div>",
            format_row_target(row),
            row.time,
            draw_lanes(selection, row),
            escaped(&row.label.to_string()),
            if row.is_offending { " ✗" } else { "" }
        );
    }

    html + &format!("</div>\n<p class=\"quiet\">{}</p>\n", escaped(omitted))
}

fn to_x(selection: &Selection, lane: usize) -> String {
    format!("{:.1}%", (lane as f64 + 0.5) * 100.0 / selection.lanes.len() as f64)
}

fn draw_lanes(selection: &Selection, row: &Row) -> String {
    let x = |lane: usize| to_x(selection, lane);
    let sign = |lane: usize, anchor: &str, class: &str, symbol: char| {
        format!(
            "<text x=\"{}\" y=\"{SHAPE_Y}\" text-anchor=\"{anchor}\" class=\"{class}\">{symbol}</text>",
            x(lane)
        )
    };

    let mut svg = String::new();
    for (lane, state) in row.states.iter().enumerate().filter(|(_, state)| **state != LaneState::Down) {
        let class =
            if *state == LaneState::Paused || row.shape == Shape::Gap { "lane dotted" } else { "lane" };
        _ = write!(svg, "<line x1=\"{0}\" x2=\"{0}\" y2=\"100%\" class=\"{class}\"/>", x(lane));
    }

    match &row.shape {
        Shape::Fault | Shape::Gap => {}
        Shape::Marks(mark, nodes) => {
            svg.extend(
                nodes.iter().map(|node| sign(selection.lane_of(*node), "middle", "mark", mark_symbol(*mark))),
            );
        }
        Shape::Arrows(arrows) => {
            for Arrow { src, dst, is_dropped, .. } in arrows {
                let [from, to] = [src, dst].map(|node| selection.lane_of(*node));
                let class = if *is_dropped { "bad dotted" } else { "arrow" };
                let (anchor, head) = if from < to { ("end", '▶') } else { ("start", '◀') };
                _ = write!(
                    svg,
                    "<line x1=\"{}\" x2=\"{}\" y1=\"{SHAPE_Y}\" y2=\"{SHAPE_Y}\" class=\"{class}\"/>",
                    x(from),
                    x(to)
                );

                svg += &sign(to, anchor, class, if *is_dropped { '✕' } else { head });
            }
        }
    }
    svg
}
