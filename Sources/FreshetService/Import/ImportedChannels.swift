import FreshetCore
import FreshetEngine
import FreshetMedia
import FreshetNet

/// The channels that `import` makes of M3U lists.
struct ImportedChannels: Sendable {
    /// So many are channels of the service all the time. The others are so only while they are in use.
    static let residentLimit = 200
    /// The most characters of a title or a label, and the most bytes of the URL of a logo or a guide.
    private static let (textLimit, linkByteLimit) = (256, 2048)

    /// In the order of the lists.
    private(set) var channels: [ImportedChannel] = []
    /// The URLs of the lists' program guides.
    private(set) var guides: [String] = []
    /// What was skipped or left out, each with its place.
    private(set) var notices: [String] = []
    /// The paths of the lists, which may have credentials.
    private(set) var paths: [String] = []
    /// A channel of each kind in each list.
    private(set) var samples: [ChannelDefinition] = []
    /// How many of the channels have `access: "token"`.
    private(set) var closedCount = 0
    /// The groups that the closed lists receive, and those of the single channels that the API has closed.
    private var closedGroups = GroupSet()
    private var closedEntries: [String: (listAccess: Access?, groups: GroupSet)] = [:]
    /// Each list's guides, and the positions of its channels.
    private var lists: [(guides: String, channels: Range<Int>)] = []
    private var indices: [String: Int] = [:]
    private var taken: Set<String> = []
    private var keptNames: KeptNames?
    private var limits: [(files: FileRule.Shared, limits: FileLimits)] = []

    init() {}

    /// Reads the lists that `value` names, in the service file at `path`. That file's own channels are `taken`.
    init(_ value: JSON5Value, ofServiceFile path: String, taken: Set<String>) throws(PipelineError) {
        self.taken = taken
        var names = EntryNames()
        let folder = path.lastIndex(of: "/").map { String(path[...$0]) } ?? ""
        for item in value.items {
            var settings = try ListSettings(item)
            let file = (settings.file.text.hasPrefix("/") ? "" : folder) + settings.file.text
            let list: ChannelList
            do { list = try ChannelList(path: file) } catch {
                throw PipelineError(error, at: settings.file.location)
            }
            guard channels.count + list.entries.count <= ChannelList.entryLimit else {
                throw .usage("a service imports at most \(ChannelList.entryLimit) entries", at: item.location)
            }
            let start = channels.count
            try add(list, at: file, &settings, &names)
            lists.append((ImportedChannels.guides(of: list), start..<channels.count))
            guard settings.access == .token else { continue }
            closedCount += channels.count - start
            closedGroups.formUnion(channels[start...].compactMap { GroupSet.group(in: $0.source) })
            closedGroups.formUnion(settings.samples.flatMap(\.plan.groups))
        }
    }

    /// True when the media or the repair packets of a closed channel go to `group`.
    func isClosed(group: SocketAddress) -> Bool {
        closedGroups.covers(group) || closedEntries.values.contains { $0.groups.covers(group) }
    }

    /// The `access` that the service file gives the list of the channel `name`.
    func listAccess(of name: String) -> Access? {
        closedEntries[name].map(\.listAccess) ?? self[name]?.access
    }

    /// Makes the channel `name` need a token, or gives it the `access` of its list again.
    mutating func setClosed(_ isClosed: Bool, _ name: String) {
        guard let index = indices[name] else { return }
        let access = listAccess(of: name)
        guard access != .token, isClosed != (closedEntries[name] != nil) else { return }
        var groups = GroupSet()
        groups.formUnion((try? channels[index].definition())?.plan.groups ?? [])
        closedEntries[name] = isClosed ? (access, groups) : nil
        channels[index].access = isClosed ? .token : access
        closedCount += isClosed ? 1 : -1
    }

    /// True when each entry keeps its name from one start or reload to the next.
    var keepsNames: Bool { keptNames != nil }

    /// Gives the entries the names that they have had in the service whose state file is at `path` by default. Entries
    /// that `areInUse` keep the names that they have now. A `reserved` name waits for its entry while that is absent.
    mutating func keepNames(
        ofStateFile path: String, areInUse: Bool = false, reserving reserved: Set<String> = []
    ) {
        var kept = KeptNames(path: path + ".names", isOutdated: areInUse)
        indices = [:]
        for (index, name) in kept.assign(channels.map(KeptNames.record), taken: taken, reserved: reserved)
            .enumerated()
        {
            indices[name] = index
            guard name != channels[index].name else { continue }
            channels[index].name = name
            channels[index].playlistLine = channels[index].labels.line(
                name: name, title: channels[index].title)
        }
        keptNames = kept
    }

    /// Keeps the present names for the next start or reload. Returns why it cannot.
    func saveNames() -> String? { keptNames?.save() }

    /// The guides of the lists that have a channel that `isShown`.
    func guides(where isShown: (ImportedChannel) -> Bool) -> [String] {
        guides.filter { text in
            lists.contains { $0.guides == text && channels[$0.channels].contains(where: isShown) }
        }
    }

    private static func guides(of list: ChannelList) -> String {
        list.attributes["url-tvg"] ?? list.attributes["x-tvg-url"] ?? ""
    }

    /// The position of the channel `name`.
    func index(of name: String) -> Int? { indices[name] }

    /// The channel called `name`.
    subscript(name: String) -> ImportedChannel? { indices[name].map { channels[$0] } }

    /// Keeps the channels from the service's secrets, which are those of `service`.
    func protect(secretsOf service: FileLimits) {
        for (files, own) in limits {
            var limits = own
            (limits.secrets, limits.stagedSecrets) = (service.secrets, service.stagedSecrets)
            files.apply(limits)
        }
    }

    private mutating func add(
        _ list: ChannelList, at path: String, _ settings: inout ListSettings, _ names: inout EntryNames
    ) throws(PipelineError) {
        let (files, folder) = (FileRule.Shared(), FileLimits(folders: [list.folder]))
        var found = list.notices + list.problems.map { (line: $0.line, text: "skipped: \($0.reason)") }
        var sources: [EntrySource] = []
        for entry in list.entries {
            let location = SourceLocation(file: path, line: entry.line, column: 1)
            do throws(PipelineError) {
                let source: EntrySource
                do { source = try EntrySource(entry, limits: folder) } catch {
                    throw PipelineError(error, at: nil)
                }
                var channel = ImportedChannel(
                    title: ImportedChannels.title(of: entry) ?? source.title, labels: settings.labels,
                    source: source.text, program: entry.program, location: location, access: settings.access,
                    files: files)
                if !ImportedChannels.readLabels(of: entry, source, into: &channel.labels) {
                    found.append(
                        (entry.line, "its logo is left out: the URL is too long, or has a credential"))
                }
                channel.settings = try settings.members(for: channel, kind: source.kind)
                channel.name = names.name(title: channel.title, group: channel.labels["group"])
                if taken.contains(channel.name) {
                    found.append((entry.line, "skipped: the service file has a channel \(channel.name)"))
                    continue
                }
                channel.playlistLine = channel.labels.line(name: channel.name, title: channel.title)
                indices[channel.name] = channels.count
                channels.append(channel)
                if sources.count < ImportedChannels.residentLimit { sources.append(source) }
            } catch {
                found.append(
                    (
                        entry.line,
                        "skipped: " + Redaction([], locations: [entry.location]).message(error.message)
                    ))
            }
        }
        try ImportedChannels.checkIsList(list, at: path, settings.file.location)
        try settings.check()
        found += settings.refusals.map {
            (
                $0.line,
                "\($0.name) is not applied to entries like this: \($0.error.message.trimmingPrefix("import: "))"
            )
        }
        if !addGuides(of: list, sources) {
            found.append((1, "url-tvg is left out: it is too long, or has a credential"))
        }
        notices += found.sorted { $0.line < $1.line }.map { "\(path):\($0.line): \($0.text)" }
        if list.entries.isEmpty { notices.append("\(path) has no entries") }
        // The files that the service file gives these channels may be anywhere.
        let given = settings.samples.flatMap {
            $0.plan.keyFiles
                + $0.plan.allStages.flatMap { ["ca-file", "backup", "subtitles"].map($0.text(ifAny:)) }
        }
        var allowed = FileLimits(
            folders: [list.folder]
                + Set(given).filter { !$0.isEmpty && !$0.contains("://") }.map { RealPath.of($0) })
        allowed.name = "the list's folder"
        limits.append((files, allowed))
        paths.append(path)
        samples += settings.samples
    }

    /// Throws for what a failed download leaves, such as an error page.
    private static func checkIsList(_ list: ChannelList, at path: String, _ location: SourceLocation)
        throws(PipelineError)
    {
        let isSource = { (text: String) in URLParts.scheme(of: text) != nil || MediaInput.isFile(text) }
        if list.isExtended || list.entries.contains(where: { isSource($0.location) }) { return }
        throw .usage("\(path) is not an M3U list: it has neither #EXTM3U nor a source", at: location)
    }

    /// Returns false if a guide is left out.
    private mutating func addGuides(of list: ChannelList, _ sources: [EntrySource]) -> Bool {
        let text = ImportedChannels.guides(of: list)
        if text.isEmpty || guides.contains(text) { return true }
        guard text.utf8.count <= 8 * ImportedChannels.linkByteLimit, !SafeText.hasSecret(text),
            !text.split(separator: ",").contains(where: { link in
                sources.contains { $0.isExposed(by: String(link), isStrict: true) }
            })
        else { return false }
        guides.append(text)
        return true
    }

    /// Players save the URL as the title of an entry that has none.
    private static func title(of entry: ChannelList.Entry) -> String? {
        [entry.title, entry.attributes["tvg-name"] ?? "", entry.attributes["tvg-id"] ?? ""].lazy.map(plain)
            .first { !$0.isEmpty && !$0.utf8.contains("://".utf8) }
    }

    /// Returns false if the logo is left out.
    private static func readLabels(
        of entry: ChannelList.Entry, _ source: EntrySource, into labels: inout ChannelLabels
    )
        -> Bool
    {
        for (setting, attribute) in ChannelLabels.names where setting != "logo" {
            let text = plain(entry.attributes[attribute] ?? "")
            if !text.isEmpty, !text.utf8.contains("://".utf8) { labels[setting] = text }
        }
        guard let logo = entry.attributes["tvg-logo"], !logo.isEmpty else { return true }
        guard logo.utf8.count <= linkByteLimit, !source.isExposed(by: logo, isStrict: false) else {
            return false
        }
        labels["logo"] = SafeText.escaped(logo)
        return true
    }

    /// `text` on one line, without control characters and bidirectional marks, and cut to the limit.
    private static func plain(_ text: String) -> String {
        var (result, isAfterSpace) = (String.UnicodeScalarView(), false)
        for scalar in text.unicodeScalars.prefix(textLimit) {
            if scalar == " " || scalar == "\t" {
                isAfterSpace = !result.isEmpty
            } else if !SafeText.isControl(scalar) {
                if isAfterSpace { result.append(" ") }
                result.append(scalar)
                isAfterSpace = false
            }
        }
        return String(result)
    }
}
