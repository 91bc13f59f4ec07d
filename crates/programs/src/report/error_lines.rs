//! Finds the error in the last lines of a program's log, and chooses the lines that a report quotes.
//!
//! This module knows how runtimes print errors and stack traces, but no program.

/// Words that mark an error, besides those that end in "Error" or "Exception".
const ERROR_WORDS: [&str; 9] =
    ["panic", "panicked", "PANIC", "fatal", "Fatal", "FATAL", "CRITICAL", "Assertion", "ASSERTION"];

/// The beginnings of lines of stack traces.
const FRAME_STARTS: [&str; 5] = [" ", "\t", "frame ", "goroutine ", "created by "];

/// Number of lines of a stack trace that are worth keeping next to its error.
pub const NEAR_FRAMES: usize = 4;

/// Returns whether a line names an error.
pub fn looks_like_error(line: &str) -> bool {
    let is_marker = |word: &str| is_error_type(word) || ERROR_WORDS.contains(&word);
    let has_marker = line.contains("error:") || line.split(|c: char| !c.is_alphanumeric()).any(is_marker);
    // C++ indents the text of an exception.
    (has_marker && !has_shape_of_frame(line)) || line.trim_start().starts_with("what():")
}

/// Returns whether a line belongs to a stack trace.
pub fn is_frame(line: &str) -> bool {
    let has_address = line.starts_with("0x") || line.contains("+0x") || line.contains("[0x");
    (has_shape_of_frame(line) || has_address) && !looks_like_error(line)
}

/// Returns whether a line is indented, is numbered as by a debugger, is a call such as `main.run(0x1)`, or
/// begins as frames do.
fn has_shape_of_frame(line: &str) -> bool {
    let first_word = line.split(' ').next().unwrap_or_default();
    let is_numbered = first_word.strip_prefix('#').is_some_and(|number| number.parse::<u32>().is_ok());
    let function = first_word.split_once('(').map(|(name, _)| name);
    let is_call = function.is_some_and(|name| !name.is_empty() && !is_error_type(name))
        && line.ends_with([')', ']'])
        && !line.contains(": ");
    is_numbered || is_call || FRAME_STARTS.iter().any(|start| line.starts_with(start))
}

fn is_error_type(word: &str) -> bool {
    word.ends_with("Error") || word.ends_with("Exception")
}

/// Returns the index of the last line that names an error.
pub fn find_error(lines: &[String]) -> Option<usize> {
    lines.iter().rposition(|line| looks_like_error(line))
}

/// Returns the index of the last line that is not a frame, or else of the last line.
fn find_last_message(lines: &[String]) -> Option<usize> {
    lines.iter().rposition(|line| !is_frame(line)).or(lines.len().checked_sub(1))
}

/// Returns the words of a log that name the cause of a program's exit.
pub fn exit_cause(lines: &[String]) -> Option<String> {
    let index = find_error(lines).or_else(|| find_last_message(lines))?;
    // Rust prints the panic message on the line after the location.
    let next_line = lines.get(index + 1).filter(|_| lines[index].ends_with(':'));
    Some(next_line.map_or(lines[index].clone(), |next_line| format!("{} {}", lines[index], next_line.trim())))
}

/// Chooses at most `max_lines` lines to quote: the error, the last message, and then the lines that are
/// nearest to the error.
///
/// Returns their indices in order. `None` stands for lines that are left out, and counts as a line.
pub fn choose_quote(lines: &[String], max_lines: usize) -> Vec<Option<usize>> {
    let Some(last_message) = find_last_message(lines) else { return Vec::new() };
    let cause = find_error(lines).unwrap_or(last_message);
    let is_noise = |index: usize| is_frame(&lines[index]) && index.abs_diff(cause) > NEAR_FRAMES;
    let mut ranked: Vec<usize> =
        (0..lines.len()).filter(|index| lines.len() <= max_lines || !is_noise(*index)).collect();

    // Of two lines at the same distance, the later one may continue the error.
    ranked.sort_by_key(|index| {
        (*index != cause, *index != last_message, index.abs_diff(cause), *index < cause)
    });

    let with_gaps = |count: usize| {
        let mut chosen = ranked[..count].to_vec();
        let mut quote = Vec::new();
        chosen.sort_unstable();
        for index in &chosen {
            quote.push(Some(*index));
            if index + 1 < lines.len() && !chosen.contains(&(index + 1)) {
                quote.push(None);
            }
        }
        quote
    };

    let mut quotes = (1..=ranked.len()).rev().map(with_gaps);
    quotes.find(|quote| quote.len() <= max_lines).unwrap_or_else(|| vec![Some(cause)])
}

#[cfg(test)]
mod tests {
    use super::*;

    fn quote(text: &str, max_lines: usize) -> String {
        let lines: Vec<String> = text.lines().map(str::to_owned).collect();
        let chosen = choose_quote(&lines, max_lines).into_iter();
        chosen.map(|index| index.map_or("...", |index| &lines[index])).collect::<Vec<_>>().join("|")
    }

    #[test]
    fn a_quote_has_the_error_the_last_message_and_the_nearest_frames() {
        let frames: String = (1..=20).map(|number| format!(" f{number}\n")).collect();
        assert_eq!(quote(&format!("up\npanic: x\n{frames}"), 12), "up|panic: x| f1| f2| f3| f4|...");
        assert_eq!(quote(&format!("Traceback\n{frames}KeyError: 1"), 4), " f18| f19| f20|KeyError: 1");
        assert_eq!(quote("OldError: x\na\nb\nc\nd\nno space left", 4), "OldError: x|a|...|no space left");
        assert_eq!(quote("a\nb\nc\nd", 2), "c|d");
        assert_eq!(quote(&format!("a\n{frames}"), 1), "a");
        assert_eq!(quote("", 4), "");
    }
}
