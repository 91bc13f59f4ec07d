//! Text for a terminal: its width, its colours, and the lines that short reports are made of.
//!
//! This module knows no command. It escapes the text that it is given, so that text of users stays text.

use std::borrow::Cow;

use rumormill_diagram::selection::{Focus, Timeline};
use rumormill_diagram::sequence_diagram::terminal::{Colour, DiagramStyle, draw_diagram};
use rumormill_engine::workload::Verdict;
use rumormill_node::base::text::printable;
use rumormill_search::Summary;
use textwrap::core::Word;
use textwrap::{Options, WordSeparator, WordSplitter, WrapAlgorithm};
use unicode_width::UnicodeWidthStr as _;

use super::ColourMode;

/// Width of output that does not go to a terminal, in columns.
pub(crate) const DEFAULT_WIDTH: usize = 100;
/// Minimum width of the text after a label, in columns.
/// In a narrower terminal, the terminal itself breaks the lines.
const MIN_TEXT_WIDTH: usize = 20;

/// How much a command prints.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Detail {
    /// The verdict, its cause and the next command.
    Short,
    /// Every figure: `--verbose`.
    Verbose,
}

/// How a command prints for people.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Terminal {
    pub(crate) colours: ColourMode,
    /// The width, in columns.
    pub(crate) width: usize,
    pub(crate) detail: Detail,
    /// Whether stdout is a terminal.
    /// Only then may the text depend on real time, because piped output must be repeatable.
    pub(crate) is_interactive: bool,
}

/// What the colour of a text means.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Style {
    /// Green: a pass.
    Good,
    /// Red: a failure, a dropped message, a wrong answer.
    Bad,
    /// Yellow: a warning, an unknown verdict.
    Warning,
    /// Dim: labels, times, hints.
    Dim,
}

impl Terminal {
    /// A pipe or a file.
    pub(crate) const PIPE: Terminal = Terminal {
        colours: ColourMode::Plain,
        width: DEFAULT_WIDTH,
        detail: Detail::Short,
        is_interactive: false,
    };

    pub(crate) fn is_verbose(self) -> bool {
        self.detail == Detail::Verbose
    }

    /// Draws the events that explain the first problem of a run, in about this many lines.
    pub(crate) fn draw_diagram(self, timeline: &Timeline, summary: &Summary, lines: usize) -> String {
        let quoted = summary.programs.failures.first().map_or(&[][..], |failure| &failure.stderr);
        self.draw_diagram_without(quoted, timeline, summary, lines)
    }

    /// Like [`draw_diagram`](Terminal::draw_diagram), without the log lines that the report quotes.
    pub(crate) fn draw_diagram_without(
        self,
        quoted: &[String],
        timeline: &Timeline,
        summary: &Summary,
        lines: usize,
    ) -> String {
        let colour = match self.colours {
            ColourMode::Colour => Colour::Ansi,
            ColourMode::Plain => Colour::Plain,
        };
        let focus = Focus::new(summary.evidence(), &summary.problems).without_lines(quoted);
        draw_diagram(timeline, &focus, DiagramStyle { width: self.width, lines, colour })
    }

    /// Returns `PASS`, `FAIL` or `UNKNOWN` in its colour.
    pub(super) fn paint_verdict(self, verdict: Verdict) -> String {
        let style = match verdict {
            Verdict::Pass => Style::Good,
            Verdict::Unknown => Style::Warning,
            Verdict::Fail => Style::Bad,
        };
        self.paint(style, &verdict.to_string().to_uppercase())
    }

    /// Returns `text` in the colour of `style`, if colours are on.
    pub(crate) fn paint(self, style: Style, text: &str) -> String {
        let code = match style {
            Style::Good => "1;32",
            Style::Bad => "1;31",
            Style::Warning => "1;33",
            Style::Dim => "2",
        };
        match self.colours {
            ColourMode::Colour if !text.is_empty() => format!("\x1b[{code}m{text}\x1b[0m"),
            ColourMode::Colour | ColourMode::Plain => text.to_owned(),
        }
    }
}

/// A short report under construction. Consecutive rows share the column of their labels.
#[derive(Clone, Debug)]
pub(crate) struct Screen {
    terminal: Terminal,
    /// The finished lines, with their colours.
    lines: Vec<String>,
    /// The rows after `lines`. They are laid out when the longest label is known.
    rows: Vec<Row>,
}

/// A text with a label before it.
#[derive(Clone, Debug)]
pub(crate) struct Row {
    label: String,
    style: Style,
    text: String,
    layout: RowLayout,
}

impl Row {
    /// Returns a row with a dim label and a wrapped text.
    pub(crate) fn text(label: &str, text: &str) -> Row {
        Row::marked(Style::Dim, label, text)
    }

    /// Returns a row that is never wrapped, so that users can copy it: a command or a path.
    pub(crate) fn command(label: &str, command: &str) -> Row {
        Row { layout: RowLayout::OneLine, ..Row::text(label, command) }
    }

    /// Returns the row with its label in the colour of `style`.
    pub(crate) fn with_style(self, style: Style) -> Row {
        Row { style, ..self }
    }

    pub(crate) fn warning(text: &str) -> Row {
        Row::marked(Style::Warning, "warning", text)
    }

    /// Returns a row whose label has the colour of `style`.
    pub(crate) fn marked(style: Style, label: &str, text: &str) -> Row {
        Row { label: printable(label), style, text: text.to_owned(), layout: RowLayout::Wrapped }
    }
}

#[derive(Clone, Copy, Debug)]
enum RowLayout {
    Wrapped,
    OneLine,
}

impl Screen {
    pub(crate) fn new(terminal: Terminal) -> Screen {
        Screen { terminal, lines: Vec::new(), rows: Vec::new() }
    }

    /// Adds `PASS`, `FAIL` or `UNKNOWN`, and a text that is wrapped beside it.
    pub(crate) fn verdict(&mut self, verdict: Verdict, text: &str) {
        self.verdict_with_sentence(verdict, "", text, "");
    }

    /// Like [`Screen::verdict`], with a `remark` such as " (as expected)" after the verdict, and a `sentence`
    /// on a line of its own.
    pub(crate) fn verdict_with_sentence(
        &mut self,
        verdict: Verdict,
        remark: &str,
        text: &str,
        sentence: &str,
    ) {
        self.end_rows();
        let word_width = verdict.to_string().len();
        let word = self.terminal.paint_verdict(verdict);
        match remark {
            "" => self.push_wrapped(&format!("{word}  "), word_width + 2, text),
            _ => {
                self.push_wrapped(&format!("{word} "), word_width + 2, &format!("{}  {text}", remark.trim()))
            }
        }

        if !sentence.is_empty() {
            self.paragraph(word_width + 2, sentence);
        }
    }

    /// Adds a wrapped text, whose lines are all indented by `indent` columns.
    pub(crate) fn paragraph(&mut self, indent: usize, text: &str) {
        self.end_rows();
        self.push_wrapped(&" ".repeat(indent), indent, text);
    }

    /// Adds a row with a dim label and a wrapped text.
    pub(crate) fn row(&mut self, label: &str, text: &str) {
        self.rows.push(Row::text(label, text));
    }

    /// Adds a row that is never wrapped, so that users can copy it: a command or a path.
    pub(crate) fn command(&mut self, label: &str, command: &str) {
        self.rows.push(Row::command(label, command));
    }

    /// Adds a row whose label has the colour of `style`, such as a yellow "warning".
    pub(crate) fn marked_row(&mut self, style: Style, label: &str, text: &str) {
        self.rows.push(Row::marked(style, label, text));
    }

    pub(crate) fn add_rows(&mut self, rows: impl IntoIterator<Item = Row>) {
        self.rows.extend(rows);
    }

    /// Adds lines that are already laid out and escaped, such as a diagram or a table.
    pub(crate) fn verbatim(&mut self, text: &str) {
        self.end_rows();
        self.lines.extend(text.lines().map(|line| line.trim_end().to_owned()));
    }

    /// Adds an empty line, unless it would be the first line or follow another empty one.
    pub(crate) fn blank(&mut self) {
        self.end_rows();
        if self.lines.last().is_some_and(|line| !line.is_empty()) {
            self.lines.push(String::new());
        }
    }

    /// Returns the text, without empty lines at its end.
    pub(crate) fn finish(mut self) -> String {
        self.end_rows();
        self.lines.pop_if(|line| line.is_empty());
        self.lines.into_iter().map(|line| line + "\n").collect()
    }

    fn end_rows(&mut self) {
        let label_width = self.rows.iter().map(|row| row.label.width()).max().unwrap_or(0);
        for Row { label, style, text, layout } in std::mem::take(&mut self.rows) {
            let padding = " ".repeat(label_width - label.width());
            let prefix = format!("  {}{padding}  ", self.terminal.paint(style, &label));
            match layout {
                RowLayout::Wrapped => self.push_wrapped(&prefix, label_width + 4, &text),
                RowLayout::OneLine => self.lines.push(prefix + &printable(&text)),
            }
        }
    }

    /// Adds `text` after a `prefix` of `indent` columns. Further lines are indented as far.
    fn push_wrapped(&mut self, prefix: &str, indent: usize, text: &str) {
        let width = self.terminal.width.saturating_sub(indent).max(MIN_TEXT_WIDTH);
        for (index, line) in wrap(&printable(text), width).into_iter().enumerate() {
            let prefix = if index == 0 { prefix.to_owned() } else { " ".repeat(indent) };
            self.lines.push((prefix + &line).trim_end().to_owned());
        }
    }
}

/// Lays out rows that follow a report of another kind.
pub(crate) fn format_rows(terminal: Terminal, rows: &[Row]) -> String {
    let mut screen = Screen::new(terminal);
    screen.add_rows(rows.iter().cloned());
    screen.finish()
}

/// Words that stay on the line of the number before them.
const UNITS: [&str; 12] = ["ns", "us", "µs", "ms", "s", "min", "h", "%", "B", "kB", "MB", "GB"];

/// Breaks a text into lines of at most `width` columns.
/// It never breaks a word, a number from its unit, or a command in backticks.
pub(crate) fn wrap(text: &str, width: usize) -> Vec<Cow<'_, str>> {
    let options = Options::new(width).break_words(false).word_splitter(WordSplitter::NoHyphenation);
    let options = options.wrap_algorithm(WrapAlgorithm::FirstFit);
    textwrap::wrap(text, options.word_separator(WordSeparator::Custom(split_at_breaks)))
}

/// Splits a text at the spaces at which a line may end. Each piece keeps the spaces after it.
fn split_at_breaks(text: &str) -> Box<dyn Iterator<Item = Word<'_>> + '_> {
    let has_paired_backticks = text.matches('`').count().is_multiple_of(2);
    let mut pieces = Vec::new();
    let mut start = 0;
    let mut end = 0;
    let mut is_quoted = false;
    let mut follows_number = false;
    for word in text.split_inclusive(' ') {
        let bare = word.trim_end_matches([' ', ',', '.', ';', ':', ')']);
        if !(end == 0 || is_quoted || word == " " || bare == "·" || (follows_number && UNITS.contains(&bare)))
        {
            pieces.push(&text[start..end]);
            start = end;
        }

        end += word.len();
        is_quoted ^= has_paired_backticks && !word.matches('`').count().is_multiple_of(2);
        follows_number = word.trim_end().ends_with(|c: char| c.is_ascii_digit());
    }

    Box::new(pieces.into_iter().chain([&text[start..]]).map(Word::from))
}

/// Joins the parts of a heading or a row, and skips empty ones: "gossip · broadcast · 5 nodes".
pub(crate) fn join_facts<S: AsRef<str>>(facts: impl IntoIterator<Item = S>) -> String {
    let mut joined = String::new();
    for fact in facts {
        if !joined.is_empty() && !fact.as_ref().is_empty() {
            joined += " · ";
        }
        joined += fact.as_ref();
    }
    joined
}

/// Joins the counts that are not zero, each with the words after it: "3 lost · 1 duplicated".
pub(crate) fn join_counts<const N: usize>(counts: [(u64, &str); N]) -> String {
    join_facts(counts.iter().filter(|(count, _)| *count > 0).map(|(count, words)| format!("{count} {words}")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_never_ends_inside_a_command_or_before_a_unit() {
        assert_eq!(wrap("n1 is cut off for 14 s.", 20), ["n1 is cut off for", "14 s."]);
        assert_eq!(wrap("then try `rumormill run x` again", 12), ["then try", "`rumormill run x`", "again"]);
        assert_eq!(wrap("a lone ` is only text", 8), ["a lone `", "is only", "text"]);
        assert_eq!(wrap("漢字 漢字 漢字", 9), ["漢字 漢字", "漢字"]);
        assert_eq!(wrap("", 9), [""]);
    }

    #[test]
    fn rows_share_the_column_of_their_labels() {
        let mut screen = Screen::new(Terminal { width: 36, ..Terminal::PIPE });
        screen.verdict(Verdict::Fail, "a value is missing on one of the five nodes");
        screen.blank();
        screen.blank();
        screen.row("messages", "\x1b[2J is only text, and it is wrapped");
        screen.command("rerun", "rumormill run a-file-with-a-long-name.json");
        screen.blank();

        let expected = "FAIL  a value is missing on one of\n      the five nodes\n\n  messages  \\u{1b}[2J is only text,\n            \
                        and it is wrapped\n  rerun     rumormill run a-file-with-a-long-name.json\n";
        assert_eq!(screen.finish(), expected);
    }
}
