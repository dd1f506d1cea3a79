/// Which module may see which, and what pure modules must not do.
enum ModuleRules {
    /// Freshet's own modules that each module may import. A module that is not here is a finding, so that a new one is
    /// placed by somebody who thought about it.
    static let mayImport: [String: Set<String>] = [
        // Synchronization for InPlace alone, which needs a type that cannot be loaded; nothing here is shared by threads.
        "FreshetCore": ["Synchronization", "CPrefetch"],
        "FreshetWire": ["FreshetCore"],
        "FreshetRTMP": [],
        "FreshetHTTP": ["FreshetCore", "CHTTP"],
        "FreshetCoding": ["FreshetCore", "FreshetWire", "CISAL"],
        "FreshetStages": ["FreshetCore", "FreshetWire"],
        "FreshetOverlay": ["FreshetCore", "FreshetWire", "FreshetCoding"],
        "FreshetCoordinator": ["FreshetCore", "FreshetWire"],
        "FreshetGossip": ["FreshetCore", "FreshetWire", "FreshetOverlay"],
        "FreshetTrust": ["FreshetCore", "FreshetWire", "CSodium"],
        "FreshetThreads": ["FreshetCore", "CLinux"],
        "FreshetNet": [
            "FreshetCore", "FreshetWire", "FreshetThreads", "CLinux", "FreshetHTTP", "CTLS", "CCurl",
        ],
        "FreshetMedia": [
            "FreshetCore", "FreshetWire", "FreshetThreads", "CFFmpeg", "CHEIF", "CSubtitles", "CLinux",
        ],
        "FreshetSimulator": [
            "FreshetCore", "FreshetWire", "FreshetCoding", "FreshetStages", "FreshetOverlay", "FreshetTrust",
            "FreshetCoordinator", "FreshetGossip",
        ],
        "FreshetEmulator": ["FreshetCore", "FreshetWire", "FreshetStages", "FreshetNet"],
        "FreshetPipelines": [],
        "FreshetWeb": [],
        "EmbedFiles": [],
        "FreshetGateway": [
            "FreshetCore", "FreshetWire", "FreshetCoordinator", "FreshetTrust",
            "FreshetThreads", "FreshetNet", "FreshetMedia", "FreshetWeb",
        ],
        "FreshetTools": [
            "FreshetCore", "FreshetWire", "FreshetStages", "FreshetOverlay", "FreshetGossip", "FreshetTrust",
            "FreshetNet", "FreshetEngine",
        ],
        "FreshetEngine": [
            "FreshetCore", "FreshetWire", "FreshetCoding", "FreshetStages", "FreshetOverlay", "FreshetTrust",
            "FreshetCoordinator", "FreshetGossip",
            "FreshetThreads", "FreshetNet", "FreshetMedia", "FreshetPipelines", "FreshetGateway", "CLinux",
            "FreshetRTMP", "FreshetEmulator",
        ],
        "FreshetService": [
            "FreshetCore", "FreshetWire", "FreshetStages", "FreshetNet", "FreshetMedia",
            "FreshetCoordinator", "FreshetTrust", "FreshetEngine", "FreshetWeb", "FreshetGateway", "CLinux",
        ],
        "freshet": ["FreshetProgram"],
        "FreshetProgram": [
            "FreshetCore", "FreshetWire", "FreshetCoding", "FreshetStages", "FreshetOverlay", "FreshetTrust",
            "FreshetCoordinator", "FreshetGossip",
            "FreshetNet",
            "FreshetMedia", "FreshetEngine", "FreshetService", "FreshetPipelines", "FreshetSimulator",
            "FreshetGateway", "FreshetTools",
            "CLinux",
        ],
    ]

    /// Modules that know bytes, packets and instants and nothing else.
    static let pure: Set<String> = [
        "FreshetCore", "FreshetWire", "FreshetCoding", "FreshetStages", "FreshetOverlay", "FreshetRTMP",
        "FreshetHTTP",
        "FreshetCoordinator", "FreshetGossip",
    ]

    /// Words that mean a clock, a thread, randomness or printing. Pure modules are given all of these as arguments.
    static let bannedWords: Set<Substring> = [
        "print", "debugPrint", "readLine", "Task", "TaskGroup", "Thread", "DispatchQueue", "actor", "async",
        "await",
        "ContinuousClock", "SuspendingClock", "SystemRandomNumberGenerator", "randomElement", "Date",
        "clock_gettime",
        "gettimeofday", "getenv", "ProcessInfo", "FileManager", "FileHandle",
    ]

    /// What every module must not import outside the I/O modules and the command line.
    static let neverImported: Set<String> = ["Foundation", "FoundationEssentials", "Dispatch"]

    /// Findings in one source file of `module`.
    static func findings(in text: SwiftText, module: String) -> [Finding] {
        guard let allowed = mayImport[module] else {
            return [
                Finding(
                    path: text.path, line: 0, message: "module \(module) has no line in ModuleRules.mayImport"
                )
            ]
        }
        var found: [Finding] = []
        for (index, line) in text.code.enumerated() {
            let words = SwiftText.words(line)
            if let name = imported(by: words) {
                let isOwn =
                    name.hasPrefix("Freshet") || mayImport[name] != nil || name.hasPrefix("C") && name != "C"
                if neverImported.contains(name) {
                    found.append(
                        Finding(path: text.path, line: index + 1, message: "\(name) stays out of Sources"))
                } else if !allowed.contains(name), isOwn || pure.contains(module) {
                    found.append(
                        Finding(
                            path: text.path, line: index + 1, message: "\(module) must not import \(name)"))
                }
                continue
            }
            guard pure.contains(module) else { continue }
            for (place, word) in words.enumerated() where bannedWords.contains(word) {
                // A name of one's own that is declared or reached through a value is not the banned thing.
                if place > 0, [".", "func", "var", "let", "case"].contains(words[place - 1]) { continue }
                if place + 1 < words.count, words[place + 1] == ":" { continue }
                found.append(
                    Finding(
                        path: text.path, line: index + 1,
                        message: "\(word) has no place in pure module \(module)"
                    ))
            }
            for (place, word) in words.enumerated() where word == "random" || word == "shuffled" {
                let isCalled = place + 1 < words.count && words[place + 1] == "("
                if isCalled, place > 0, words[place - 1] == ".", !words.contains("using") {
                    found.append(
                        Finding(
                            path: text.path, line: index + 1,
                            message: "randomness without a seed in \(module)")
                    )
                }
            }
        }
        return found
    }

    /// The module that an import line names.
    private static func imported(by words: [Substring]) -> String? {
        guard let place = words.firstIndex(of: "import"), place + 1 < words.count else { return nil }
        let before = words[..<place].filter { $0.allSatisfy(\.isLetter) }
        guard before.allSatisfy({ modifiers.contains($0) }) else { return nil }
        let kinds: Set<Substring> = [
            "struct", "class", "enum", "func", "var", "let", "typealias", "protocol",
        ]
        let name =
            kinds.contains(words[place + 1]) && place + 2 < words.count ? words[place + 2] : words[place + 1]
        return String(name)
    }

    private static let modifiers: Set<Substring> = [
        "public", "package", "internal", "fileprivate", "private", "testable", "preconcurrency", "_exported",
        "implementationOnly", "_spi",
    ]
}
