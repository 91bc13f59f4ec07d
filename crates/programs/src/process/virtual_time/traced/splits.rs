//! Tells the observers where a fault `split` has cut the data that a program receives.

use rumormill_linux::DataCut;
use rumormill_node::id::ClientId;
use rumormill_node::node::adapters::log_queue;

use super::TracedProcess;
use crate::process::external_node::NodeContext;
use crate::process::virtual_time::secrets::Secrets;

/// Maximum length of a word at a cut that is shown, in bytes. A longer one may be a password or a token.
const MAX_SHOWN_WORD_BYTES: usize = 3;

impl TracedProcess {
    /// Reports the cuts of the last step. `client` is `None` for the program of a node.
    pub(crate) fn report_splits(
        &mut self,
        client: Option<ClientId>,
        secrets: &Secrets,
        ctx: &NodeContext<'_>,
    ) {
        let cuts = self.tracer.take_cuts();
        let Some(queue) = log_queue(ctx) else { return };
        let prefix = client.map_or_default(|client| format!("{client}: "));
        for cut in cuts {
            // The pieces of a secret would be too short to be recognised and masked.
            let place = if secrets.is_empty() { quote_place(&cut) } else { String::new() };
            let DataCut { early_bytes, late_bytes, .. } = cut;
            let total = early_bytes + late_bytes;
            let text = format!("{prefix}gets only {early_bytes} of {total} bytes at first{place}");
            queue.push_split(ctx.host_time(), ctx.me(), text);
        }
    }
}

/// Returns the data on both sides of a cut, such as `: "..*****: 1" | "2\r\n"`. Longer words are masked.
fn quote_place(cut: &DataCut) -> String {
    let mut data = [&cut.before[..], &cut.after].concat();
    for word in data.split_mut(u8::is_ascii_whitespace).filter(|word| word.len() > MAX_SHOWN_WORD_BYTES) {
        for byte in word.iter_mut().filter(|byte| byte.is_ascii_alphanumeric() || !byte.is_ascii()) {
            *byte = b'*';
        }
    }

    let (before, after) = data.split_at(cut.before.len());
    let start = if before.len() < cut.early_bytes { ".." } else { "" };
    let end = if after.len() < cut.late_bytes { ".." } else { "" };
    format!(": \"{start}{}\" | \"{}{end}\"", before.escape_ascii(), after.escape_ascii())
}
