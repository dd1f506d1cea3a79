import FreshetCore
import Glibc

/// Deletes complete files of a recording, with their sidecars and with the folders that this leaves empty.
struct FileRemover {
    /// The recording's folder, which stays: "" or a path that ends with a slash.
    let folder: String
    let rule: FileRule

    /// The ``FileTime/lag(in:)`` of the folder.
    var timeLag: Int64 { rule.allows(folder + ".", for: .folder) ? FileTime.lag(in: folder) : 0 }

    /// Deletes `file`, unless it is gone. Throws if it stays, such as when it has another size now.
    func remove(_ file: RecordedFile) throws(StageError) {
        do { try rule.check(file.path, for: .output) } catch {
            throw .failure("cannot delete a listed file: \(error.message)")
        }
        if file.modificationTime == nil {
            if stat.of(file.path) != nil { throw .failure("\(file.path) was changed, so it is not deleted") }
        } else if unlink(file.path) == 0 {
            Sidecar.remove(of: file.path)
            removeEmptyFolders(above: file.path)
        } else if errno != ENOENT {
            let reason = FileBytes.errorText()
            throw .failure("cannot delete \(file.path): \(reason)")
        }
    }

    /// Folders that the name's fields made, such as one for each day.
    private func removeEmptyFolders(above path: String) {
        let parent = Folder.containing(path)
        if parent != ".", parent.count > folder.count, rule.allows(parent, for: .folder), rmdir(parent) == 0 {
            removeEmptyFolders(above: parent)
        }
    }
}
