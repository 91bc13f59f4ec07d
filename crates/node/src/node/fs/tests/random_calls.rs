//! The same random calls for `std::fs` and for our module. Only the import differs.

use std::collections::BTreeSet;
use std::io::{self, ErrorKind, Read as _, Seek as _, SeekFrom, Write as _};
#[cfg(unix)]
use std::os::unix::fs::FileExt as _;
use std::path::Path;

use crate::base::hash::hash_of;
use crate::base::rng::{Key, Stream};

const CALL_COUNT: usize = 150;

fn draw_path(rng: &mut Stream) -> &'static str {
    match rng.below(8) {
        0 => {
            rng.pick_one(&["a/", "d/", "d/.", "a/.", "d/..", "d/../b", "./a", "d//a", "d/e/../a", "a/b", "."])
        }
        _ => rng.pick_one(&["a", "a", "b", "d", "d", "d/a", "d/e", "d/e/a"]),
    }
}

fn draw_length(rng: &mut Stream) -> u64 {
    rng.pick_one(&[0, 1, 7, 100, 4_095, 4_096, 4_097, 9_000])
}

/// Returns the source text of one of the calls, and its result.
macro_rules! make_one {
    ($rng:ident: $($call:expr),+ $(,)?) => {{
        let name = $rng.pick_one(&[$(stringify!($call)),+]);
        $(if name == stringify!($call) { (name, $call.map(|value| hash_of(&value))) } else)+ { unreachable!() }
    }};
}

macro_rules! define_calls {
    ($name:ident, $($module:ident)::+) => {
        /// Returns each call with a hash of its value, or with the kind of its error.
        pub(super) fn $name(folder: &Path, seed: u64) -> Vec<(String, Result<u64, ErrorKind>)> {
            use $($module)::+::{self, File};

            let rng = &mut Key::new(seed, "calls").stream();
            let mut files: Vec<File> = Vec::new();
            let mut results = Vec::new();
            for number in 0..CALL_COUNT {
                let names = [draw_path(rng), draw_path(rng)];
                let [path, other] = names.map(|name| folder.join(name));
                let offset = draw_length(rng);
                let length = draw_length(rng) as usize;
                let mut bytes = vec![number as u8; length];
                let flags = [2, 2, 4, 4, 2, 6].map(|share| rng.below(share) == 0);
                let mut options = File::options();
                options.read(flags[0]).write(flags[1]).append(flags[2]);
                options.truncate(flags[3]).create(flags[4]).create_new(flags[5]);

                // File systems disagree about the length of a folder, and about positions in it.
                files.retain(|file| file.metadata().unwrap().is_file());
                let index = rng.below(2 * files.len() as u64 + 1) as usize;
                let (call, result) = match files.get(index) {
                    #[cfg(unix)]
                    Some(file) if rng.below(5) == 0 => make_one!(rng:
                        file.write_at(&bytes, offset),
                        file.read_at(&mut bytes, offset).map(|count| &bytes[..count]),
                    ),
                    Some(mut file) => make_one!(rng:
                        file.write(&bytes),
                        file.write_all(&bytes),
                        file.read(&mut bytes).map(|count| &bytes[..count]),
                        file.seek(SeekFrom::Start(offset)),
                        file.seek(SeekFrom::End(100 - offset as i64)),
                        file.seek(SeekFrom::Current(100 - offset as i64)),
                        file.set_len(offset),
                        file.metadata().map(|found| found.len()),
                        file.sync_data(),
                        file.try_lock().map_err(io::Error::from),
                        file.try_lock_shared().map_err(io::Error::from),
                        file.unlock(),
                        file.try_clone().map(|clone| files.push(clone)),
                        files.remove(index).flush(),
                    ),
                    None if rng.below(3) == 0 => make_one!(rng: options.open(&path).map(|file| files.push(file))),
                    None => make_one!(rng:
                        fs::write(&path, &bytes),
                        fs::read(&path),
                        fs::read_to_string(&path),
                        fs::copy(&path, &other),
                        fs::rename(&path, &other),
                        fs::rename(&other, &path),
                        fs::remove_file(&path),
                        fs::create_dir(&path),
                        fs::create_dir_all(&path),
                        fs::remove_dir(&path),
                        fs::remove_dir_all(folder.join("d/e")),
                        fs::exists(&path),
                        fs::metadata(&path).map(|found| found.is_file().then_some(found.len())),
                        fs::read_dir(&path).map(|all| all.map(|it| it.unwrap().file_name()).collect::<BTreeSet<_>>()),
                        File::open(&path).and_then(|file| file.sync_all()),
                    ),
                };

                let call = format!("{call} with {names:?}, file {index}, {length} bytes at {offset}, {flags:?}");
                results.push((call, result.map_err(|error| error.kind())));
            }
            results
        }
    };
}

#[cfg(target_os = "linux")]
define_calls!(on_std, std::fs);
define_calls!(on_ours, crate::fs);
