//! The environment variables of a traced program.
//!
//! Runtimes copy all variables to their heap, so each one shifts addresses and the moment of a garbage collection. A program gets the
//! user's variables, on which it may rely, but none that only describes the shell, the terminal or the session.

use std::collections::BTreeSet;
use std::ffi::{OsStr, OsString};
use std::process::Command;

use crate::base::hash::IndexMap;

/// Names of the variables that are removed. A `*` at the end stands for any text.
const SESSION_VARIABLES: &str = "_ SHLVL OLDPWD PS1 PS2 PS4 PROMPT_COMMAND HISTSIZE HISTFILE HISTFILESIZE HISTCONTROL MAIL \
    MOTD_SHOWN EDITOR VISUAL PAGER LESS LESSOPEN LESSCLOSE LS_COLORS LSCOLORS ZSH STARSHIP_* ATUIN_* DIRENV_* \
    TERM_PROGRAM TERM_PROGRAM_VERSION TERM_SESSION_ID TERMCAP COLORTERM COLORFGBG COLUMNS LINES GPG_TTY TMUX TMUX_PANE STY WINDOWID \
    VTE_VERSION GNOME_* KDE_* KONSOLE_* KITTY_* ALACRITTY_* WEZTERM_* GHOSTTY_* ITERM_* ZELLIJ* WT_SESSION WT_PROFILE_ID WSL_* VSCODE_* \
    DISPLAY WAYLAND_DISPLAY XAUTHORITY SESSION_MANAGER DESKTOP_SESSION DBUS_SESSION_BUS_ADDRESS XDG_SESSION_* XDG_SEAT* XDG_VTNR \
    XDG_CURRENT_DESKTOP XDG_MENU_PREFIX INVOCATION_ID JOURNAL_STREAM SYSTEMD_EXEC_PID \
    SSH_AGENT_PID SSH_AUTH_SOCK SSH_CLIENT SSH_CONNECTION SSH_TTY SUDO_COMMAND SUDO_USER SUDO_UID SUDO_GID SUDO_HOME LC_TERMINAL*";

/// Variables of the session that scripts expect to exist, and the values that they always have.
const FIXED_VARIABLES: [(&str, &str); 2] = [("SHELL", "/bin/sh"), ("TERM", "dumb")];

fn describes_session(name: &OsStr) -> bool {
    SESSION_VARIABLES.split(' ').any(|pattern| match pattern.strip_suffix('*') {
        Some(prefix) => name.as_encoded_bytes().starts_with(prefix.as_bytes()),
        None => name == pattern,
    })
}

/// Returns the names of the variables that a traced program inherits from this process.
pub(crate) fn inherited_variable_names() -> BTreeSet<String> {
    let is_fixed = |name: &OsStr| FIXED_VARIABLES.iter().any(|(fixed, _)| name == *fixed);
    let names =
        std::env::vars_os().map(|(name, _)| name).filter(|name| !describes_session(name) && !is_fixed(name));
    names.map(|name| name.to_string_lossy().into_owned()).collect()
}

/// Gives a command its own variables and the inherited ones that do not describe the session, sorted by name.
///
/// They are padded, so that they and the arguments have a fixed total size. Both are stored on the stack, so their size shifts stack
/// addresses, from which some programs seed random numbers.
pub(super) fn normalize(node: &mut Command) {
    const PADDING: &str = "RUMORMILL_PADDING";
    /// The total size in bytes is rounded up to a multiple of this.
    const ALIGNMENT: usize = 1 << 16;
    let mut variables: IndexMap<OsString, OsString> =
        std::env::vars_os().filter(|(name, _)| !describes_session(name)).collect();
    variables.extend(FIXED_VARIABLES.map(|(name, value)| (name.into(), value.into())));
    variables.extend(node.get_envs().filter_map(|(name, value)| Some((name.to_owned(), value?.to_owned()))));
    variables.swap_remove(OsStr::new(PADDING));
    // Each string takes a NUL terminator and a pointer. The program's path is stored a second time, without a pointer.
    let stack_size = |length: usize| length + 1 + size_of::<usize>();
    let mut length = stack_size(node.get_program().len()) + node.get_program().len();
    node.get_args().for_each(|argument| length += stack_size(argument.len()));
    variables.iter().for_each(|(name, value)| length += stack_size(name.len() + 1 + value.len()));
    // `Command` sorts the variables.
    node.env_clear().envs(variables).env(PADDING, "x".repeat(length.next_multiple_of(ALIGNMENT) - length));
}
