//! HTML pages in a single file.
//! They load nothing from the network, and text from a run can never act as markup or as a script.

use std::fmt::Write as _;

use rumormill_node::base::hash::hash_of;
use serde::Serialize;

use crate::picture::svg::{self, escaped};

/// An HTML page under construction.
#[derive(Debug)]
pub(super) struct Page<'a> {
    pub(super) title: &'a str,
    /// The body, as HTML.
    pub(super) body: String,
    /// Data for the scripts, as (element id, text). The texts must not contain markup.
    pub(super) data: Vec<(&'static str, String)>,
    /// The scripts, in the order in which they run. They share their top-level names.
    pub(super) scripts: &'a [&'static str],
    /// CSS for this page only, in addition to the rules that all pages share.
    pub(super) style: &'static str,
}

const STYLE: &str = include_str!("page.css");

/// The scripts of a run's page.
pub(super) const RUN_SCRIPTS: &[&str] = &[
    include_str!("script/lists.js"),
    include_str!("script/recording.js"),
    include_str!("script/state.js"),
    include_str!("script/text.js"),
    include_str!("script/canvas.js"),
    include_str!("script/sides.js"),
    include_str!("script/layout.js"),
    include_str!("script/cluster.js"),
    include_str!("script/timeline.js"),
    include_str!("script/playback.js"),
    include_str!("script/details.js"),
    include_str!("script/causes.js"),
    include_str!("script/obstacles.js"),
    include_str!("script/detection.js"),
    include_str!("script/regions.js"),
    include_str!("script/value.js"),
    include_str!("script/input.js"),
    include_str!("script/address.js"),
    include_str!("script/page.js"),
];

impl Page<'_> {
    /// Returns the page as an HTML document.
    pub(super) fn html(&self) -> String {
        self.html_with_policy("")
    }

    /// Like [`html`](Page::html), with more directives for the content security policy, such as
    /// `"connect-src 'self'; "`.
    pub(super) fn html_with_policy(&self, directives: &str) -> String {
        let Page { title, body, data, scripts, style } = self;
        // The content security policy only allows scripts and styles with this nonce.
        // The nonce is a hash of the content, so that the output is deterministic.
        let nonce = format!("{:016x}", hash_of(&(body, data)));
        let title = escaped(title);

        let mut html = format!(
            "<!doctype html>\n<html lang=\"en\">\n<head>\n<meta charset=\"utf-8\">\n\
             <meta http-equiv=\"Content-Security-Policy\" content=\"default-src 'none'; img-src data:; {directives}\
             script-src 'nonce-{nonce}'; style-src 'nonce-{nonce}'\">\n\
             <meta name=\"viewport\" content=\"width=device-width, initial-scale=1\">\n<link rel=\"icon\" href=\"data:,\">\n\
             <title>{title}</title>\n<style nonce=\"{nonce}\">\n{}{STYLE}{style}</style>\n</head>\n<body>\n{body}",
            svg::STYLE
        );

        for (name, text) in data {
            _ = writeln!(html, "<script type=\"text/plain\" id=\"{name}\">{text}</script>");
        }

        for script in scripts.iter().chain([&include_str!("labels.js")]) {
            let script = strip_comments(script);
            _ = writeln!(html, "<script nonce=\"{nonce}\">\n\"use strict\";\n{script}</script>");
        }

        html.push_str("</body>\n</html>\n");
        html
    }
}

/// Removes indentation, blank lines and comment lines from a script.
/// The script must not contain multi-line string literals, and no line of code may begin like a line of a
/// comment.
fn strip_comments(script: &str) -> String {
    let is_code =
        |line: &&str| !line.is_empty() && !["//", "/**", "*"].iter().any(|start| line.starts_with(start));
    script.lines().map(str::trim_start).filter(is_code).map(|line| line.to_owned() + "\n").collect()
}

/// Escapes a sentence of a report, and marks as code what it has between backticks.
/// A backtick without a partner stays as it is.
pub(super) fn prose_html(text: &str) -> String {
    let mut html = String::new();
    let mut rest = text;
    while let Some((before, after_opening)) = rest.split_once('`')
        && let Some((code, after)) = after_opening.split_once('`')
    {
        _ = write!(html, "{}<code>{}</code>", escaped(before), escaped(code));
        rest = after;
    }
    html + &escaped(rest)
}

/// Serializes data as JSON that is safe inside a `<script>` element.
pub(super) fn json(data: &impl Serialize) -> String {
    // In JSON, these characters can only occur inside strings, where the escapes are equivalent.
    let json = serde_json::to_string(data).expect("data can be written as JSON");
    json.replace('<', "\\u003c").replace('\u{fffe}', "\\ufffe").replace('\u{ffff}', "\\uffff")
}

#[cfg(test)]
mod tests {
    use super::prose_html;

    #[test]
    fn text_between_backticks_is_code_and_never_markup() {
        assert_eq!(
            prose_html("`a < b` and `<i>` fail"),
            "<code>a &lt; b</code> and <code>&lt;i&gt;</code> fail"
        );
        assert_eq!(prose_html("`a` has one ` <b>"), "<code>a</code> has one ` &lt;b&gt;");
    }
}
