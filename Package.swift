// swift-tools-version: 6.2
import Glibc
import PackageDescription

/// Warnings are errors when `FRESHET_STRICT` is 1, as in `scripts/test`. Otherwise a newer compiler or library could
/// stop the build of a user or a dependent package. Release builds are the same either way, so they are made once.
let warnings: [SwiftSetting] =
    Context.environment["FRESHET_STRICT"] == "1"
    ? [.treatAllWarnings(as: .error, .when(configuration: .debug))] : []

/// One set of compiler settings for every Swift target. `Lifetimes` lets a type hand out a span of its own storage
/// (`@_lifetime(borrow self)`); it is the flag that the toolchain's own libraries build with.
let common: [SwiftSetting] =
    [.swiftLanguageMode(.v6)] + warnings + [
        .enableUpcomingFeature("ExistentialAny"),
        .enableUpcomingFeature("InternalImportsByDefault"),
        .enableUpcomingFeature("MemberImportVisibility"),
        .enableExperimentalFeature("Lifetimes"),
    ]

/// Pure modules hold no pointers of their own: every one lives in FreshetCore's buffers.
let pure: [SwiftSetting] = common + [.strictMemorySafety()]

let package = Package(
    name: "freshet",
    products: [
        .executable(name: "freshet", targets: ["freshet"]),
        .library(name: "FreshetEngine", targets: ["FreshetEngine", "FreshetCore"]),
        .library(name: "FreshetProgram", targets: ["FreshetProgram"]),
    ],
    targets: [
        // System: C shims. They know Linux and FFmpeg, and nothing of Freshet.
        .target(name: "CLinux", path: "Sources/System/CLinux"),
        .target(name: "CLoader", path: "Sources/System/CLoader"),
        .target(
            name: "CFFmpeg", dependencies: ["CLoader"], path: "Sources/System/CFFmpeg",
            // csrt_cleanup.c says why.
            linkerSettings: [.unsafeFlags(["-Xlinker", "--export-dynamic-symbol=srt_cleanup"])]),
        .target(name: "CTLS", dependencies: ["CLoader"], path: "Sources/System/CTLS"),
        .target(name: "CHTTP", dependencies: ["CLoader"], path: "Sources/System/CHTTP"),
        .target(name: "CHEIF", dependencies: ["CLoader"], path: "Sources/System/CHEIF"),
        .target(name: "CSubtitles", dependencies: ["CLoader"], path: "Sources/System/CSubtitles"),
        .target(name: "CISAL", dependencies: ["CLoader"], path: "Sources/System/CISAL"),
        .target(name: "CCurl", dependencies: ["CLoader"], path: "Sources/System/CCurl"),
        .target(name: "CSodium", dependencies: ["CLoader"], path: "Sources/System/CSodium"),
        .systemLibrary(name: "CPrefetch", path: "Sources/System/CPrefetch"),

        // Builds the pipelines, scenarios and pages in a target's folder into the program.
        .plugin(
            name: "EmbedFiles", capability: .buildTool(), path: "Sources/EmbedFiles",
            exclude: ["bundle.sh", "embed.sh"]),

        // Pure modules: bytes, packets and instants; no clock, socket, thread, file or randomness of their own.
        .target(name: "FreshetCore", dependencies: ["CPrefetch"], swiftSettings: common),
        .target(name: "FreshetWire", dependencies: ["FreshetCore"], swiftSettings: pure),
        .target(name: "FreshetStages", dependencies: ["FreshetCore", "FreshetWire"], swiftSettings: pure),

        .target(name: "FreshetRTMP", swiftSettings: pure),
        .target(name: "FreshetHTTP", dependencies: ["FreshetCore", "CHTTP"], swiftSettings: common),

        .target(
            name: "FreshetCoding", dependencies: ["FreshetCore", "FreshetWire", "CISAL"],
            swiftSettings: common
        ),
        .target(
            name: "FreshetOverlay", dependencies: ["FreshetCore", "FreshetWire", "FreshetCoding"],
            swiftSettings: pure),

        .target(
            name: "FreshetCoordinator", dependencies: ["FreshetCore", "FreshetWire"], swiftSettings: pure),
        .target(
            name: "FreshetGossip", dependencies: ["FreshetCore", "FreshetWire", "FreshetOverlay"],
            swiftSettings: pure),

        // Keys, signatures, encryption and tokens.
        .target(
            name: "FreshetTrust", dependencies: ["FreshetCore", "FreshetWire", "CSodium"],
            swiftSettings: common),

        // I/O modules: Linux and FFmpeg; no protocol.
        .target(name: "FreshetThreads", dependencies: ["FreshetCore", "CLinux"], swiftSettings: common),
        .target(
            name: "FreshetNet",
            dependencies: [
                "FreshetCore", "FreshetWire", "FreshetThreads", "CLinux", "FreshetHTTP", "CTLS", "CCurl",
            ],
            swiftSettings: common),
        .target(
            name: "FreshetMedia",
            dependencies: [
                "FreshetCore", "FreshetWire", "FreshetThreads", "CFFmpeg", "CHEIF", "CSubtitles", "CLinux",
            ],
            swiftSettings: common),

        // The pure modules on virtual links in virtual time. A seed decides the whole run.
        .target(
            name: "FreshetSimulator",
            dependencies: [
                "FreshetCore", "FreshetWire", "FreshetStages", "FreshetOverlay", "FreshetCoordinator",
                "FreshetGossip",
            ],
            swiftSettings: common, plugins: ["EmbedFiles"]),

        // Bad links between real sockets, for `freshet emulate`.
        .target(
            name: "FreshetEmulator",
            dependencies: ["FreshetCore", "FreshetWire", "FreshetStages", "FreshetNet"],
            swiftSettings: common),

        // A stream on its way to players and browsers over HTTP.
        .target(
            name: "FreshetGateway",
            dependencies: [
                "FreshetCore", "FreshetWire", "FreshetCoordinator", "FreshetTrust",
                "FreshetThreads", "FreshetNet", "FreshetMedia", "FreshetWeb",
            ], swiftSettings: common),

        // The engine, which joins pure and I/O modules; the service, the built-in pipelines, and the command line.
        .target(
            name: "FreshetEngine",
            dependencies: [
                "FreshetCore", "FreshetWire", "FreshetCoding", "FreshetStages", "FreshetOverlay",
                "FreshetNet", "FreshetMedia", "FreshetTrust", "FreshetGateway", "FreshetPipelines",
                "FreshetThreads", "FreshetRTMP", "FreshetCoordinator", "FreshetGossip", "FreshetEmulator",
                "CLinux",
            ],
            swiftSettings: common),
        .target(
            name: "FreshetService",
            dependencies: [
                "FreshetCore", "FreshetWire", "FreshetNet", "FreshetMedia", "FreshetEngine",
                "FreshetCoordinator", "FreshetTrust", "FreshetWeb", "FreshetGateway", "CLinux",
            ],
            swiftSettings: common, plugins: ["EmbedFiles"]),
        .target(
            name: "FreshetTools",
            dependencies: [
                "FreshetCore", "FreshetWire", "FreshetStages", "FreshetOverlay", "FreshetGossip",
                "FreshetTrust", "FreshetNet", "FreshetEngine",
            ], swiftSettings: common),
        .target(
            name: "FreshetWeb",
            swiftSettings: common, plugins: ["EmbedFiles"]),
        .target(
            name: "FreshetPipelines",
            path: "Pipelines", exclude: ["README.md", "examples"],
            swiftSettings: common, plugins: ["EmbedFiles"]),
        .target(
            name: "FreshetProgram",
            dependencies: [
                "FreshetEngine", "FreshetService", "FreshetPipelines", "FreshetSimulator", "FreshetNet",
                "FreshetOverlay", "FreshetWire", "FreshetTrust", "FreshetCore", "FreshetMedia",
                "FreshetStages", "FreshetCoordinator", "FreshetGossip", "FreshetGateway", "FreshetTools",
            ],
            swiftSettings: common),
        .executableTarget(
            name: "freshet", dependencies: ["FreshetProgram"], swiftSettings: common,
            // One file that runs where Swift is not installed, in 5 MB less memory.
            linkerSettings: [.unsafeFlags(["-static-stdlib"], .when(configuration: .release))]),
    ]
)

// MARK: Tests

func dependencies(_ names: [String]) -> [Target.Dependency] { names.map { .byName(name: $0) } }

func support(_ name: String, _ uses: String...) -> Target {
    .target(
        name: name, dependencies: dependencies(uses), path: "Tests/Support/\(name)", swiftSettings: common)
}

func unit(_ name: String, _ uses: String...) -> Target {
    .testTarget(
        name: name, dependencies: dependencies(uses), path: "Tests/Unit/\(name)", swiftSettings: common)
}

func system(_ name: String, _ uses: String...) -> Target {
    .testTarget(
        name: name, dependencies: dependencies(uses), path: "Tests/System/\(name)", swiftSettings: common)
}

func benchmark(_ name: String, in folder: String, _ uses: String...) -> Target {
    .executableTarget(
        name: name, dependencies: dependencies(uses), path: "Tests/Benchmarks/\(folder)",
        swiftSettings: common)
}

package.targets += [
    // Running programs, loopback addresses, test networks, and comparing media.
    support("TestSupport"),
    // RTP and RTCP packets, for the tests of nodes with and without sockets.
    support("TestPackets", "FreshetCore", "FreshetWire"),
    // Two ends and two bad links in virtual time, for the repair tests and for `repair-grid`.
    support("RepairLoop", "FreshetCore", "FreshetWire", "FreshetCoding", "FreshetStages", "FreshetOverlay"),
    // The gateway's decisions, as a child process of the office sweep.
    .executableTarget(
        name: "office-gateway", dependencies: ["FreshetCore", "FreshetWire", "FreshetCoordinator"],
        path: "Tests/Support/OfficeGateway", swiftSettings: common),
    // The example sees only the public API, as it does in its own package.
    .executableTarget(
        name: "example-freshet", dependencies: ["ExampleStage", "FreshetProgram"],
        path: "docs/examples/NullDrop/Sources/Program", packageAccess: false, swiftSettings: warnings),
    .target(
        name: "ExampleStage", dependencies: ["FreshetCore"], path: "docs/examples/NullDrop/Sources/NullDrop",
        packageAccess: false, swiftSettings: warnings),
    // Virtual time for code with real sockets. The linker puts it between the test program and the host's clocks.
    .target(
        name: "VirtualTime", dependencies: ["FreshetCore", "FreshetNet", "CLinux"],
        path: "Tests/Support/VirtualTime",
        swiftSettings: common + [.enableExperimentalFeature("Extern")],
        linkerSettings: ["monotonic_nanoseconds", "realtime_nanoseconds", "receive"].map {
            .unsafeFlags(["-Xlinker", "--wrap=clinux_\($0)"])
        }),
]

// Unit tests judge no duration, and need no network but IPv4 on the loopback interface.
package.targets += [
    unit("FreshetCoreTests", "FreshetCore"),
    unit("FreshetWireTests", "FreshetCore", "FreshetWire"),
    unit("FreshetHTTPTests", "FreshetCore", "FreshetHTTP"),
    unit("FreshetRTMPTests", "FreshetCore", "FreshetRTMP"),
    unit("FreshetCodingTests", "FreshetCore", "FreshetWire", "FreshetStages", "FreshetCoding"),
    unit("FreshetStagesTests", "FreshetCore", "FreshetWire", "FreshetStages", "TestSupport"),
    unit(
        "FreshetOverlayTests", "FreshetCore", "FreshetWire", "FreshetStages", "FreshetOverlay",
        "FreshetTrust",
        "FreshetCoding", "FreshetCoordinator", "RepairLoop", "TestPackets", "TestSupport"),
    unit("FreshetCoordinatorTests", "FreshetCore", "FreshetWire", "FreshetCoordinator", "TestSupport"),
    unit("FreshetGossipTests", "FreshetCore", "FreshetWire", "FreshetTrust", "FreshetGossip"),
    unit("FreshetSimulatorTests", "FreshetCore", "FreshetWire", "FreshetStages", "FreshetSimulator"),
    unit("FreshetTrustTests", "FreshetCore", "FreshetWire", "FreshetTrust"),
    unit("FreshetThreadsTests", "FreshetCore", "FreshetThreads", "FreshetNet"),
    unit("FreshetNetTests", "FreshetCore", "FreshetNet", "TestSupport"),
    unit("FreshetMediaTests", "FreshetCore", "FreshetWire", "FreshetMedia", "TestSupport"),
    unit(
        "FreshetEngineTests", "FreshetCore", "FreshetWire", "FreshetStages", "FreshetOverlay",
        "FreshetEngine",
        "FreshetNet", "FreshetPipelines", "TestSupport", "TestPackets", "VirtualTime"),
    unit(
        "FreshetServiceTests", "FreshetCore", "FreshetNet", "FreshetEngine", "FreshetService",
        "FreshetPipelines",
        "FreshetTrust", "FreshetWire", "TestSupport"),
    unit(
        "FreshetEmulatorTests", "FreshetCore", "FreshetStages", "FreshetNet", "FreshetEmulator", "TestSupport"
    ),
    unit("FreshetGatewayTests", "FreshetGateway", "TestSupport"),
    unit("FreshetToolsTests", "FreshetTools"),
    unit("CommandLineTests", "TestSupport", "freshet"),
    unit("ReferenceTests", "TestSupport", "FreshetService", "FreshetProgram", "freshet"),
    unit("RepositoryTests", "TestSupport"),
]

// System tests run in real time, with real peers, browsers and network namespaces.
package.targets += [
    system("NetworkTests", "TestSupport", "FreshetService", "freshet"),
    system("InteropTests", "TestSupport", "freshet"),
]

// The figures of benchmarks mean something in a release build only.
package.targets += [
    .target(name: "CAllocationCounter", path: "Tests/Benchmarks/CAllocationCounter"),
    // Counts allocations on the packet path.
    benchmark(
        "allocation-check", in: "AllocationCheck", "FreshetCore", "FreshetEngine", "FreshetNet",
        "CAllocationCounter"),
    // Compares the FEC codes, in speed and in the losses that they recover.
    benchmark(
        "coding-bench", in: "CodingBench", "FreshetCore", "FreshetWire", "FreshetCoding", "FreshetStages",
        "CAllocationCounter"),
    // Ten thousand WebSocket clients against a coordinator.
    benchmark("control-load", in: "ControlLoad", "FreshetCore", "FreshetNet", "FreshetWire"),
    benchmark(
        "repair-grid", in: "RepairGrid", "FreshetCore", "FreshetStages", "FreshetOverlay", "RepairLoop"),
    // A source, a coordinator and many children of one relay, to measure the relay; for scripts/bench fanout.
    benchmark(
        "tree-load", in: "TreeLoad", "FreshetCore", "FreshetWire", "FreshetNet", "FreshetOverlay",
        "FreshetEngine"),
]

// MARK: Headers

/// The folder in which pkg-config finds the headers of `library`; `nil` if it does not know the library.
func headerFolder(of library: String) -> String? {
    guard let pipe = popen("pkg-config --variable=includedir \(library) 2>/dev/null", "r") else { return nil }
    defer { pclose(pipe) }
    var line = [CChar](repeating: 0, count: Int(PATH_MAX))
    guard fgets(&line, PATH_MAX, pipe) != nil else { return nil }
    let bytes = line.map(UInt8.init(bitPattern:)).prefix { $0 != 0 && $0 != UInt8(ascii: "\n") }
    return bytes.isEmpty ? nil : String(decoding: bytes, as: UTF8.self)
}

// SwiftPM's own `pkgConfig:` would also link the libraries, which the shims load only when they are used.
// The compiler searches /usr/include and Debian's folder for the architecture by itself.
let headerOptions = ["libavformat", "srt", "openssl", "libsodium", "libcurl", "libwslay", "libllhttp"]
    .compactMap(headerFolder)
    .filter { $0 != "/usr/include" && !($0.hasPrefix("/usr/include/") && $0.hasSuffix("-linux-gnu")) }
    .map { "-I" + $0 }

// Swift targets pass their C settings to the importer.
for target in package.targets where !headerOptions.isEmpty && ![.system, .plugin].contains(target.type) {
    target.cSettings = [.unsafeFlags(headerOptions)]
}

// MARK: Builds for tests

// With `FRESHET_OPTIMIZE_PURE` 1, a debug build optimises the modules in which simulations spend their time. It keeps
// their assertions. That pays when all tests run. With `base` it optimises only the two that FreshetMedia and FreshetNet
// import, so that a later build for the tests keeps those.
let baseModules = ["FreshetCore", "FreshetWire"]
let simulatedModules = ["FreshetStages", "FreshetOverlay", "FreshetCoordinator", "FreshetGossip"]
let optimisedModules: [String] =
    switch Context.environment["FRESHET_OPTIMIZE_PURE"] {
    case "1": baseModules + simulatedModules
    case "base": baseModules
    default: []
    }
for target in package.targets where optimisedModules.contains(target.name) {
    target.swiftSettings?.append(.unsafeFlags(["-O", "-assert-config", "Debug"]))
}

// `FRESHET_ONLY_TARGETS` names targets, separated by spaces. The package then has only those and their dependencies.
// SwiftPM otherwise builds every test target, whatever the filter.
if let names = Context.environment["FRESHET_ONLY_TARGETS"] {
    var needed: Set<String> = []
    var waiting = names.split(separator: " ").map(String.init)
    while let name = waiting.popLast() {
        guard needed.insert(name).inserted else { continue }
        guard let target = package.targets.first(where: { $0.name == name }) else {
            fatalError("FRESHET_ONLY_TARGETS names '\(name)', which is no target")
        }
        for case .byNameItem(let dependency, _) in target.dependencies { waiting.append(dependency) }
        for case .plugin(let plugin, _) in target.plugins ?? [] { waiting.append(plugin) }
    }
    package.products = []
    package.targets.removeAll { !needed.contains($0.name) }
}

// `FRESHET_WITHOUT_FILES` names files and folders of targets, separated by spaces, that are not compiled.
for file in Context.environment["FRESHET_WITHOUT_FILES"]?.split(separator: " ") ?? [] {
    for target in package.targets {
        guard let folder = target.path, file.hasPrefix(folder + "/") else { continue }
        target.exclude.append(String(file.dropFirst(folder.count + 1)))
    }
}
