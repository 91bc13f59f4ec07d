//! Finds the files of the running node. A thread-local variable has them, because libraries get no context.

use std::cell::RefCell;
use std::ffi::OsString;
use std::io::{self, ErrorKind};
use std::marker::PhantomData;
use std::path::{Component, Path};
use std::sync::{Mutex, PoisonError};
use std::{fmt, thread};

use super::memory::{SharedView, View};
use super::real::RealFolder;
use super::settings::Settings;
use super::{File, FileType, Metadata, OpenOptions};
use crate::node::Node;
use crate::node::data_folder::{DataError, DataFolder};
use crate::node::machine_settings::DiskModel;

const NO_ROOT: &str = "this code has no files. A node needs `const FILES: Files = Files::STRICT;`, and has its \
    files only in its handlers and tasks. Start a `Driver`, and call any other code, within `fs::Root::run`. \
    That covers only the calling thread, so a server with further threads, such as the workers of tokio, \
    calls `fs::Root::set_default` in its `main` instead";

thread_local! {
    static CURRENT: RefCell<Option<Root>> = const { RefCell::new(None) };
}

static DEFAULT: Mutex<Option<Root>> = Mutex::new(None);

/// The calls on paths. These are relative, and never lead above the root.
pub(super) trait Backend {
    fn open(&self, path: &Path, options: &OpenOptions) -> io::Result<File>;
    fn metadata(&self, path: &Path) -> io::Result<Metadata>;
    fn list(&self, path: &Path) -> io::Result<Vec<(OsString, FileType)>>;
    fn rename(&self, from: &Path, to: &Path) -> io::Result<()>;
    fn remove_file(&self, path: &Path) -> io::Result<()>;
    fn create_dir(&self, path: &Path) -> io::Result<()>;
    fn remove_dir(&self, path: &Path) -> io::Result<()>;
}

/// The folder in which paths begin. Clones are cheap, and have the same files.
///
/// Simulations and `serve` choose it for their nodes. A [`Driver`](crate::driver::Driver) keeps the one with
/// which it is started: `root.run(|| Driver::start(..))`.
#[derive(Clone)]
#[non_exhaustive]
pub struct Root(Storage);

#[derive(Clone)]
enum Storage {
    Real(RealFolder),
    Memory(SharedView),
}

impl Root {
    /// Opens a real folder. It is created if necessary, and the path to it is synced.
    ///
    /// # Errors
    /// If the folder cannot be created or synced.
    pub fn open(path: impl AsRef<Path>) -> io::Result<Root> {
        Ok(Root(Storage::Real(RealFolder::create(path.as_ref())?)))
    }

    /// Creates an empty folder in memory, which never loses power. It suits the unit tests of a store.
    pub fn in_memory() -> Root {
        Root::of_view(View::without_disk(Settings::of(DiskModel::Strict)).into_shared())
    }

    /// Returns the root of the calling thread, which a real node can pass to a thread that it spawns.
    pub fn current() -> Option<Root> {
        let own = CURRENT.try_with(|current| current.borrow().clone()).ok().flatten();
        own.or_else(|| DEFAULT.lock().unwrap_or_else(PoisonError::into_inner).clone())
    }

    /// Calls `work` with this as the root of the calling thread.
    pub fn run<T>(&self, work: impl FnOnce() -> T) -> T {
        let _scope = enter(self);
        work()
    }

    /// Makes this the root of all threads that have no other one. Call it in the `main` of a real server.
    ///
    /// A server on tokio needs this, because [`run`](Root::run) sets the root only for the calling thread,
    /// whereas tasks run on the workers of tokio, and `spawn_blocking` on further threads. Keep this call out
    /// of the code that a test starts, because each simulated node already has its own folder.
    pub fn set_default(self) {
        *DEFAULT.lock().unwrap_or_else(PoisonError::into_inner) = Some(self);
    }

    pub(super) fn of_view(view: SharedView) -> Root {
        Root(Storage::Memory(view))
    }

    /// Returns the root of a served node with files. Without a folder they are in memory, like its state.
    pub(crate) fn of_served<N: Node>(folder: Option<&DataFolder>) -> Result<Option<Root>, DataError> {
        let Some(settings) = N::FILES.0 else { return Ok(None) };
        match folder {
            Some(folder) => folder.files().map(Some),
            None => Ok(Some(Root::of_view(View::without_disk(settings).into_shared()))),
        }
    }
}

impl fmt::Debug for Root {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Root").finish_non_exhaustive()
    }
}

/// A guard during which its thread has another root.
#[derive(Debug)]
pub struct Scope {
    outer: Option<Root>,
    thread: PhantomData<*const ()>,
}

impl Drop for Scope {
    fn drop(&mut self) {
        _ = CURRENT.try_with(|current| current.replace(self.outer.take()));
    }
}

/// Gives the calling thread a root, while the result lives.
pub fn enter(root: &Root) -> Scope {
    let outer = CURRENT.try_with(|current| current.replace(Some(root.clone()))).ok().flatten();
    Scope { outer, thread: PhantomData }
}

/// Calls `access` with the files of the calling thread, if they are in memory.
pub(super) fn with_view<T>(access: impl FnOnce(&mut View) -> T) -> Option<T> {
    let result = CURRENT.try_with(|current| match &*current.borrow() {
        Some(Root(Storage::Memory(view))) => Some(access(&mut view.lock())),
        Some(Root(Storage::Real(_))) | None => None,
    });
    result.ok()?
}

/// Returns the files of the calling thread, if all these paths stay within them.
#[track_caller]
pub(super) fn find_backend(paths: &[&Path]) -> io::Result<Box<dyn Backend>> {
    let Some(Root(storage)) = Root::current() else {
        // A store may take an error for a missing file. But a second panic would abort the process.
        assert!(thread::panicking(), "{NO_ROOT}");
        return Err(io::Error::other(NO_ROOT));
    };

    if let Some(path) = paths.iter().find(|path| !is_below_root(path)) {
        let text = format!("{path:?} leads out of the node's folder; use a relative path within it");
        return Err(io::Error::new(ErrorKind::PermissionDenied, text));
    }

    Ok(match storage {
        Storage::Real(folder) => Box::new(folder),
        Storage::Memory(view) => Box::new(view),
    })
}

fn is_below_root(path: &Path) -> bool {
    let depth = path.components().try_fold(0_usize, |depth, component| match component {
        Component::Normal(_) => Some(depth + 1),
        Component::CurDir => Some(depth),
        Component::ParentDir => depth.checked_sub(1),
        Component::RootDir | Component::Prefix(_) => None,
    });
    depth.is_some()
}
