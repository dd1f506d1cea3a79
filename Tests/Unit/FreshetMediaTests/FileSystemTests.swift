import Testing

@testable import FreshetMedia

@Suite struct FileSystemTests {
    @Test func `a file system in user space is taken for a bucket unless it is known`() {
        let types: [Substring] = [
            "fuse.s3fs", "fuse.rclone", "fuse", "fuse.sshfs", "fuseblk", "ext4", "nfs4",
        ]
        #expect(types.filter(FileSystem.syncsWholeFiles) == ["fuse.s3fs", "fuse.rclone", "fuse"])
    }
}
