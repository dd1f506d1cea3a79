// swift-tools-version: 6.2
import PackageDescription

let package = Package(
    name: "null-drop",
    dependencies: [
        // In a package of your own: .package(url: …, branch: "main") with the URL of Freshet's repository.
        .package(name: "freshet", path: "../../..")
    ],
    targets: [
        // The stages: a filter, a source and an output.
        .target(name: "NullDrop", dependencies: [.product(name: "FreshetEngine", package: "freshet")]),
        // All of freshet, with those stages.
        .executableTarget(
            name: "null-drop",
            dependencies: ["NullDrop", .product(name: "FreshetProgram", package: "freshet")],
            path: "Sources/Program"),
        .testTarget(
            name: "NullDropTests",
            dependencies: ["NullDrop", .product(name: "FreshetEngine", package: "freshet")]),
    ]
)
