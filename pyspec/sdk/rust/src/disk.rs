//! Files in memory. Each change is also reported to the simulator, which decides what survives a crash.

use std::collections::BTreeMap;
use std::io::{Error, ErrorKind, Result};

use base64::prelude::{BASE64_STANDARD, Engine};
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::effect::{Effect, Effects, Shared, to_sorted_json};

const MAX_NAME_BYTES: usize = 255;

/// A folder of files that can lose power: what was not synced may then be lost or torn.
///
/// A crash can fall before any call that changes or syncs a file. There are no subfolders. Errors have the kind
/// `NotFound` for a missing file, and `InvalidInput` for a bad name. Clones share the files.
#[derive(Clone, Debug)]
pub struct Disk {
    files: Shared<BTreeMap<String, Vec<u8>>>,
    effects: Effects,
}

impl Disk {
    pub(crate) fn decode(encoded: BTreeMap<String, String>, effects: Effects) -> crate::Result<Self> {
        let mut files = BTreeMap::new();
        for (name, content) in encoded {
            files.insert(name, BASE64_STANDARD.decode(content)?);
        }
        Ok(Self { files: Shared::new(files), effects })
    }

    /// The names of the files, sorted.
    pub fn names(&self) -> Vec<String> {
        self.files.lock().keys().cloned().collect()
    }

    /// Whether there is a file of this name.
    pub fn exists(&self, name: &str) -> bool {
        self.files.lock().contains_key(name)
    }

    /// Returns the content of a file.
    pub fn read(&self, name: &str) -> Result<Vec<u8>> {
        self.files.lock().get(name).cloned().ok_or_else(|| not_found(name))
    }

    /// Empties or creates a file and then writes to it. Like `std::fs::write`, it is not atomic and does not sync.
    pub fn write(&self, name: &str, data: impl AsRef<[u8]>) -> Result<()> {
        self.truncate(name, 0)?;
        self.append(name, data)
    }

    /// Gives a file new content, atomically and durably: writes and syncs `NAME.tmp`, renames it, and syncs the folder.
    pub fn replace(&self, name: &str, data: impl AsRef<[u8]>) -> Result<()> {
        require_valid(name)?;
        let temporary = format!("{name}.tmp");
        self.write(&temporary, data)?;
        self.sync(&temporary)?;
        self.rename(&temporary, name)?;
        self.sync_dir();
        Ok(())
    }

    /// Writes at the end of a file, which it creates if necessary.
    pub fn append(&self, name: &str, data: impl AsRef<[u8]>) -> Result<()> {
        let data = data.as_ref();
        self.change(name, |content| content.extend_from_slice(data))?;
        self.record(Effect::Write { file: name.into(), offset: None, data: BASE64_STANDARD.encode(data) });
        Ok(())
    }

    /// Writes at an offset of a file, which it creates if necessary. A gap is filled with zeros.
    pub fn write_at(&self, name: &str, data: impl AsRef<[u8]>, offset: usize) -> Result<()> {
        let data = data.as_ref();
        if data.is_empty() {
            return self.append(name, data); // as with pwrite, the file does not grow
        }
        let end = offset + data.len();
        self.change(name, |content| {
            content.resize(content.len().max(end), 0);
            content[offset..end].copy_from_slice(data);
        })?;
        self.record(Effect::Write { file: name.into(), offset: Some(offset), data: BASE64_STANDARD.encode(data) });
        Ok(())
    }

    /// Sets the size of a file, which it creates if necessary.
    pub fn truncate(&self, name: &str, size: usize) -> Result<()> {
        self.change(name, |content| content.resize(size, 0))?;
        self.record(Effect::Truncate { file: name.into(), size });
        Ok(())
    }

    /// Makes the content and the name of a file durable.
    pub fn sync(&self, name: &str) -> Result<()> {
        if !self.exists(name) {
            return Err(not_found(name));
        }
        self.record(Effect::Sync { file: Some(name.into()) });
        Ok(())
    }

    /// Makes all creations, renamings and removals durable, but not the content of files.
    pub fn sync_dir(&self) {
        self.record(Effect::Sync { file: None });
    }

    /// Renames a file atomically, and replaces any file that has the new name.
    pub fn rename(&self, name: &str, to: &str) -> Result<()> {
        require_valid(to)?;
        let mut files = self.files.lock();
        let content = files.remove(name).ok_or_else(|| not_found(name))?;
        files.insert(to.into(), content);
        self.record(Effect::Rename { file: name.into(), to: to.into() });
        Ok(())
    }

    /// Removes a file.
    pub fn remove(&self, name: &str) -> Result<()> {
        self.files.lock().remove(name).ok_or_else(|| not_found(name))?;
        self.record(Effect::Remove { file: name.into() });
        Ok(())
    }

    /// Appends a value to a write-ahead log, as one line of JSON in one write. It does not sync.
    pub fn append_record(&self, name: &str, record: impl Serialize) -> Result<()> {
        self.append(name, format!("{}\n", to_sorted_json(record)?))
    }

    /// Returns the values that [`Disk::append_record`] wrote to a file, oldest first. A missing file has none.
    ///
    /// It removes a last record that a power loss has torn.
    pub fn read_records<T: DeserializeOwned>(&self, name: &str) -> Result<Vec<T>> {
        let content = self.read(name).unwrap_or_default();
        let whole = content.iter().rposition(|&byte| byte == b'\n').map_or(0, |end| end + 1);
        if whole < content.len() {
            self.truncate(name, whole)?;
        }
        let records = serde_json::Deserializer::from_slice(&content[..whole]).into_iter();
        records.collect::<serde_json::Result<_>>().map_err(|error| {
            Error::new(ErrorKind::InvalidData, format!("cannot read a record of the file {name:?}: {error}"))
        })
    }

    fn change(&self, name: &str, edit: impl FnOnce(&mut Vec<u8>)) -> Result<()> {
        require_valid(name)?;
        edit(self.files.lock().entry(name.into()).or_default());
        Ok(())
    }

    fn record(&self, effect: Effect) {
        self.effects.lock().push(effect);
    }
}

fn not_found(name: &str) -> Error {
    Error::new(ErrorKind::NotFound, format!("there is no file {name:?}"))
}

fn require_valid(name: &str) -> Result<()> {
    if matches!(name, "" | "." | "..") || name.contains(['/', '\0']) || name.len() > MAX_NAME_BYTES {
        return Err(Error::new(ErrorKind::InvalidInput, format!("{name:?} is not the name of a file in a folder")));
    }
    Ok(())
}
