//! Draws which unsynced data of one file survives a power loss, and makes the cached file hold the result.
//!
//! The kernel may have written any dirty page at any time.
//! In a block that was durable, that is enough; a new block also needs a commit.

use std::collections::{BTreeMap, BTreeSet};
use std::io;

use super::CachedFile;
use super::content::{Content, Update, Version, WHOLE_FILE};
use super::image::{Image, PAGE, share, to_pages, to_whole_pages};
use crate::base::rng::Stream;
use crate::node::machine_settings::DiskModel;

/// Number of bytes in the sector of a usual disk.
const SECTOR: usize = 512;

/// The units in which the strict model keeps unsynced data.
#[derive(Clone, Copy, Debug)]
pub struct Tearing {
    /// Number of bytes that are written atomically. It divides a page.
    pub sector_bytes: usize,
    /// A file that keeps a part of its growth ends at a multiple of so many bytes.
    pub size_unit: u64,
}

impl Tearing {
    pub(super) const USUAL: Tearing = Tearing { sector_bytes: SECTOR, size_unit: 1 };
}

type Versions = BTreeMap<u64, Vec<Version>>;

/// The changes of the journal that a power loss has undone.
pub(super) struct LostChanges<'a> {
    /// The step of the first one. The disk has recorded no block and no size that is newer.
    pub(super) first_step: u64,
    /// Those of this file, with their steps.
    pub(super) updates: &'a [(u64, &'a Update)],
}

impl Content {
    /// Makes a random part of the unsynced versions of pages durable.
    pub(super) fn keep_random_writes(
        &mut self,
        model: DiskModel,
        tearing: Tearing,
        lost: &LostChanges<'_>,
        stream: &mut Stream,
    ) {
        let mut versions = std::mem::take(&mut self.versions);
        if versions.is_empty() || stream.below(3) == 0 {
            return;
        }

        let steps: Vec<_> = versions
            .values()
            .flatten()
            .map(|version| version.step)
            .collect::<BTreeSet<_>>()
            .into_iter()
            .collect();

        let last_step = if stream.below(2) == 0 { u64::MAX } else { *pick(&steps, stream) };
        versions.retain(|number, versions| {
            let limit = if model == DiskModel::Strict { u64::MAX } else { self.find_limit(*number, lost) };
            versions.retain(|version| version.step <= last_step && version.step < limit);
            !versions.is_empty()
        });

        match model {
            DiskModel::Ordered => keep_pages(&mut self.durable, &versions, lost.first_step, stream),
            DiskModel::Strict => keep_sectors(&mut self.durable, &versions, tearing, stream),
        }
    }

    /// Returns the step from which on the versions of a page cannot have reached its durable block.
    fn find_limit(&self, number: u64, lost: &LostChanges<'_>) -> u64 {
        if !self.durable.has_page(number) {
            return lost.first_step;
        }
        let freeing = lost.updates.iter().find(|(_, update)| to_whole_pages(&update.freed).contains(&number));
        freeing.map_or(u64::MAX, |(step, _)| *step)
    }

    /// Makes the cached file hold what is durable.
    /// Returns the number of bytes that are lost, without zeros that only fill up the file.
    pub(super) fn restore(&mut self, file: &mut dyn CachedFile) -> io::Result<u64> {
        let durable = &self.durable;
        let written_size = file.size()?;
        let mut numbers: BTreeSet<_> = durable.list_pages().collect();
        file.visit_pages(&to_pages(&WHOLE_FILE), &mut |number, page| {
            _ = if page == durable.page(number) { numbers.remove(&number) } else { numbers.insert(number) };
            Ok(())
        })?;

        let mut lost_bytes = 0;
        for number in numbers {
            let offset = number * PAGE;
            let old = durable.page(number);
            let new = file.read_page(number)?;
            if *old == *new {
                continue;
            }

            let [written, kept] =
                [written_size, durable.size].map(|end| end.saturating_sub(offset).min(PAGE) as usize);
            let compared = written.min(kept);
            lost_bytes += written.saturating_sub(kept) + (0..compared).filter(|i| old[*i] != new[*i]).count();
            file.write_at(&old[..kept], offset)?;
        }

        file.resize(durable.size)?;
        self.restart();
        Ok(lost_bytes as u64)
    }
}

fn pick<'a, T>(items: &'a [T], stream: &mut Stream) -> &'a T {
    &items[stream.below(items.len() as u64) as usize]
}

/// Keeps whole pages, as ext4 does.
/// The size grows only by versions from before `first_lost_step`, and only with their data.
fn keep_pages(image: &mut Image, versions: &Versions, first_lost_step: u64, stream: &mut Stream) {
    let committed = versions.values().flatten().filter(|version| version.step < first_lost_step);
    let ends = committed.map(|version| version.end).filter(|end| *end > image.size);
    let sizes: Vec<_> = ends.chain([image.size]).collect::<BTreeSet<_>>().into_iter().collect();
    let choices = [image.size, *pick(&sizes, stream), sizes[sizes.len() - 1]];
    let size = *pick(&choices, stream);
    let is_torn = stream.below(2) == 0;

    for (number, versions) in versions {
        let end = (number + 1) * PAGE;
        let is_appended = size > image.size && end > image.size;
        if !is_torn || (is_appended && end < size) {
            image.set_page(*number, versions[versions.len() - 1].bytes.clone());
        } else if is_appended || stream.below(2) == 0 {
            image.set_page(*number, pick(versions, stream).bytes.clone());
        }
    }

    image.resize(size);
}

/// Keeps any sectors of any versions, and any part of the size.
fn keep_sectors(image: &mut Image, versions: &Versions, tearing: Tearing, stream: &mut Stream) {
    let full_size = versions.values().flatten().map(|version| version.end).fold(image.size, u64::max);
    let mut size = full_size;
    if stream.below(2) == 1 {
        size = image.size + stream.below(full_size - image.size + 1);
    }
    if size < full_size {
        size = image.size.max(size - size % tearing.size_unit);
    }
    let Tearing { sector_bytes, .. } = tearing;
    let is_torn = stream.below(3) > 0;

    for (number, versions) in versions {
        let mut page = *versions[versions.len() - 1].bytes;
        // A page has many tiny sectors, and those beyond the end need no draw.
        let end = if sector_bytes < SECTOR { size.saturating_sub(number * PAGE).min(PAGE) } else { PAGE };
        let torn_count = if is_torn { (end as usize).div_ceil(sector_bytes) } else { 0 };
        for (index, sector) in page.chunks_mut(sector_bytes).enumerate().take(torn_count) {
            let source =
                if stream.below(2) == 0 { image.page(*number) } else { &pick(versions, stream).bytes };
            sector.copy_from_slice(&source[index * sector_bytes..][..sector_bytes]);
        }
        image.set_page(*number, share(&page));
    }

    image.resize(size);
}
