//! Names that belong to one node, in a table that the real kernel shares between all programs.

use rumormill_node::base::hash::IndexSet;

/// Gives each name of a node a real one that no other node, run or program uses.
#[derive(Debug, Default)]
pub(crate) struct PrivateNames {
    /// The random beginning of all real names. It is drawn with the first of them.
    prefix: String,
    names: IndexSet<Vec<u8>>,
}

impl PrivateNames {
    pub(crate) fn count(&self) -> usize {
        self.names.len()
    }

    /// Returns the real form of a name, which may be new.
    pub(crate) fn add(&mut self, name: &[u8]) -> String {
        if self.prefix.is_empty() {
            self.prefix = format!("rumormill-{:016x}-", random_word());
        }
        let (index, _) = self.names.insert_full(name.to_vec());
        self.real_name_at(index)
    }

    pub(crate) fn to_real(&self, name: &[u8]) -> Option<String> {
        self.names.get_index_of(name).map(|index| self.real_name_at(index))
    }

    /// Returns the node's name for a real one.
    pub(crate) fn to_given(&self, real: &[u8]) -> Option<&[u8]> {
        let index = str::from_utf8(real).ok()?.strip_prefix(&self.prefix)?.parse().ok()?;
        self.names.get_index(index).map(Vec::as_slice)
    }

    pub(crate) fn list_real(&self) -> impl Iterator<Item = String> {
        (0..self.count()).map(|index| self.real_name_at(index))
    }

    fn real_name_at(&self, index: usize) -> String {
        format!("{}{index}", self.prefix)
    }
}

/// Returns a number that differs from run to run, for real names that no program sees.
pub(crate) fn random_word() -> u64 {
    getrandom::u64().unwrap_or_else(|_| std::process::id().into())
}
