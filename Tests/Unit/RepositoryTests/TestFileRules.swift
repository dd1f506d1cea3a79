import Foundation

/// `Tests/Unit/ModuleTests/ThingTests.swift` tests `Sources/Module/…/Thing.swift`, and `ThingAspectTests.swift`
/// one aspect of it.
enum TestFileRules {
    static func findings(tests: [String], sources: [String]) -> [Finding] {
        tests.compactMap { path in
            let parts = path.split(separator: "/")
            guard parts.count >= 4, path.hasSuffix("Tests.swift") else { return nil }
            let module = parts[2].dropLast("Tests".count)
            let name = parts[parts.count - 1].dropLast("Tests.swift".count)
            let folder = module == "FreshetPipelines" ? "Pipelines/" : "Sources/\(module)/"
            let hasSource = sources.contains { source in
                guard source.hasPrefix(folder), let file = source.split(separator: "/").last else {
                    return false
                }
                return name.hasPrefix(file.dropLast(".swift".count))
            }
            return hasSource
                ? nil
                : Finding(
                    path: path, line: 0, message: "there is no \(name).swift in \(folder) that it would test")
        }
    }
}
