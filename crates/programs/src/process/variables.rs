//! The environment variables of a program in virtual time.
//!
//! Runtimes copy all variables to their heap, so each one shifts addresses and the moment of a garbage
//! collection. By default a program gets the user's variables, on which it may rely, but none that only
//! describes the shell, the terminal, the locale or the session. A clean environment has the same names and
//! lengths in every shell.

use std::collections::BTreeSet;
use std::ffi::{OsStr, OsString};
use std::path::{Path, PathBuf};

use rumormill_harness::secret_variables::is_listed;

use super::process_handle::Environment;

/// Returns where a program sees a path of the machine, or `None` if that is the path itself.
type PathMap<'a> = &'a dyn Fn(&Path) -> Option<PathBuf>;

/// Names of the variables that are removed. A `*` at the end stands for any text.
///
/// Many containers set PYTHONUNBUFFERED.
/// It changes how often `print` reads the clock, and lets another thread write before the newline.
const SESSION_VARIABLES: &str = "_ SHLVL OLDPWD PS1 PS2 PS4 PROMPT_COMMAND HISTSIZE HISTFILE HISTFILESIZE HISTCONTROL MAIL \
    MOTD_SHOWN EDITOR VISUAL PAGER LESS LESSOPEN LESSCLOSE LS_COLORS LSCOLORS ZSH STARSHIP_* ATUIN_* DIRENV_* \
    TERM_PROGRAM TERM_PROGRAM_VERSION TERM_SESSION_ID TERMCAP COLORTERM COLORFGBG COLUMNS LINES GPG_TTY TMUX TMUX_PANE STY WINDOWID \
    VTE_VERSION GNOME_* KDE_* KONSOLE_* KITTY_* ALACRITTY_* WEZTERM_* GHOSTTY_* ITERM_* ZELLIJ* WT_SESSION WT_PROFILE_ID WSL_* VSCODE_* \
    DISPLAY WAYLAND_DISPLAY XAUTHORITY SESSION_MANAGER DESKTOP_SESSION DBUS_SESSION_BUS_ADDRESS XDG_SESSION_* XDG_SEAT* XDG_VTNR \
    XDG_CURRENT_DESKTOP XDG_MENU_PREFIX INVOCATION_ID JOURNAL_STREAM SYSTEMD_EXEC_PID \
    SSH_AGENT_PID SSH_AUTH_SOCK SSH_CLIENT SSH_CONNECTION SSH_TTY SUDO_COMMAND SUDO_USER SUDO_UID SUDO_GID SUDO_HOME \
    LC_* LANGUAGE NO_COLOR FORCE_COLOR CLICOLOR* PYTHON_COLORS NODE_DISABLE_COLORS PYTHONUNBUFFERED RUMORMILL_TEST_MODE";

/// Variables of the session that scripts expect to exist, and the values that they always have.
const FIXED_VARIABLES: [(&str, &str); 2] = [("SHELL", "/bin/sh"), ("TERM", "dumb")];

fn describes_session(name: &OsStr) -> bool {
    is_listed(name, SESSION_VARIABLES)
}

/// The variables that the command line has chosen for its programs.
#[derive(Clone, Debug, Default)]
pub struct ChosenVariables {
    /// Whether programs inherit only `PATH`, `HOME` and the variables in `inherited` and `mentioned`.
    pub is_clean: bool,
    /// Whether programs are started by a shell, which gives them `PWD`.
    pub has_shell: bool,
    /// Words that may be names of variables which the programs need.
    pub mentioned: BTreeSet<String>,
    /// Names of the variables that programs inherit in any case.
    pub inherited: BTreeSet<String>,
    /// Names and values that replace all others.
    pub assigned: Vec<(String, String)>,
}

impl ChosenVariables {
    /// Returns the choice with PYTHONUNBUFFERED, if the user has set that variable and it is removed although
    /// no option asks for that.
    pub(super) fn with_withheld_unbuffered_python(&self) -> Option<ChosenVariables> {
        const NAME: &str = "PYTHONUNBUFFERED";
        let is_named = self.inherited.contains(NAME) || self.assigned.iter().any(|(name, _)| name == NAME);
        let is_set = std::env::var_os(NAME).is_some_and(|value| !value.is_empty());
        let assigned = [&self.assigned[..], &[(NAME.to_owned(), "1".to_owned())]].concat();
        (is_set && !is_named && !self.is_clean).then(|| ChosenVariables { assigned, ..self.clone() })
    }

    fn list_inherited(&self) -> impl Iterator<Item = (OsString, OsString)> {
        std::env::vars_os().filter(|(name, _)| {
            let is_in = |names: &BTreeSet<String>| name.to_str().is_some_and(|name| names.contains(name));
            let is_wanted = !self.is_clean || is_in(&self.mentioned);
            let is_fixed = FIXED_VARIABLES.iter().any(|(fixed, _)| name == fixed);
            is_in(&self.inherited) || (is_wanted && !is_fixed && !describes_session(name))
        })
    }

    /// Returns the names of the variables that a program inherits from this process, apart from those that
    /// every clean environment has.
    pub fn inherited_names(&self) -> BTreeSet<String> {
        self.list_inherited().map(|(name, _)| name.to_string_lossy().into_owned()).collect()
    }

    /// Returns all variables of a program. Those of the simulator, `own`, replace inherited ones.
    pub(super) fn environment(&self, own: &[(&str, &str)]) -> Environment {
        self.environment_with_paths(own, &|_| None)
    }

    /// Like [`environment`](Self::environment), for a program that sees some paths elsewhere.
    /// `to_shown` converts those.
    pub(super) fn environment_with_paths(&self, own: &[(&str, &str)], to_shown: PathMap<'_>) -> Environment {
        let to_owned = |(name, value): &(&str, &str)| (OsString::from(name), OsString::from(value));
        let mut variables: Environment = FIXED_VARIABLES.iter().map(to_owned).collect();
        variables.extend(self.list_inherited().map(|(name, value)| (name, convert_paths(&value, to_shown))));
        if self.is_clean {
            variables.extend(padded_folders(to_shown));
        }

        variables.extend(own.iter().map(to_owned));
        // A shell keeps any value that names its working folder. The fixed path needs no slashes, with which
        // `cd ..` would stay in place in dash.
        if self.has_shell && own.iter().all(|(name, _)| *name != "PWD") {
            let folder = std::env::current_dir().ok();
            variables.extend(folder.map(|folder| ("PWD".into(), with_slashes(folder.into(), 256))));
        }

        variables.extend(self.assigned.iter().map(|(name, value)| (name.into(), value.into())));
        variables
    }
}

/// Converts each path in a value that is one, or a list of them as in `PATH`.
fn convert_paths(value: &OsStr, to_shown: PathMap<'_>) -> OsString {
    let convert = |path: PathBuf| match to_shown(&path) {
        // A program may append a name to such a value.
        Some(shown) if path.as_os_str().as_encoded_bytes().ends_with(b"/") => shown.join(""),
        Some(shown) => shown,
        None => path,
    };
    std::env::join_paths(std::env::split_paths(value).map(convert)).unwrap_or_else(|_| value.to_owned())
}

/// Returns `PATH` and `HOME` with their meaning, but with slashes at the end, so that their lengths are the
/// same for most users.
fn padded_folders(to_shown: PathMap<'_>) -> [(OsString, OsString); 2] {
    let pad = |name: &str, default: &str, suffix: &str, alignment: usize| {
        let mut value = convert_paths(&std::env::var_os(name).unwrap_or_else(|| default.into()), to_shown);
        value.push(suffix);
        (name.into(), with_slashes(value, alignment))
    };
    [pad("PATH", "/usr/local/bin:/usr/bin:/bin", ":/nonexistent", 2_048), pad("HOME", "/nonexistent", "", 40)]
}

/// Appends slashes to a path, until its length is a multiple of `alignment` bytes.
fn with_slashes(mut path: OsString, alignment: usize) -> OsString {
    path.push("/".repeat(path.len().next_multiple_of(alignment) - path.len()));
    path
}

/// Sorts the variables of a command, and pads them, so that they and the arguments have a fixed total size.
///
/// Both are stored on the stack, so their size shifts stack addresses, from which some programs seed random
/// numbers.
pub(super) fn pad_stack(node: &mut std::process::Command) {
    const PADDING: &str = "RUMORMILL_PADDING";
    /// The total size in bytes is rounded up to a multiple of this.
    const ALIGNMENT: usize = 1 << 16;
    let mut variables: Environment = std::env::vars_os().collect();
    variables.extend(node.get_envs().filter_map(|(name, value)| Some((name.to_owned(), value?.to_owned()))));
    variables.remove(OsStr::new(PADDING));

    // Each string takes a NUL terminator and a pointer.
    // The program's path is stored a second time, without a pointer.
    let stack_size = |length: usize| length + 1 + size_of::<usize>();
    let mut length = stack_size(node.get_program().len()) + node.get_program().len();
    for argument in node.get_args() {
        length += stack_size(argument.len());
    }

    for (name, value) in &variables {
        length += stack_size(name.len() + 1 + value.len());
    }

    node.env_clear().envs(variables).env(PADDING, "x".repeat(length.next_multiple_of(ALIGNMENT) - length));
}
