public import FreshetCore
internal import FreshetNet

/// The kinds of stages that pipelines can name.
///
/// Those of the program's own image are found by the linker section their files leave behind
/// (``StageRegistration``); a program that builds on Freshet links its own stages in and they are there, or
/// adds them with ``add(_:)``.
public struct StageRegistry: Sendable {
    private static let linked: StageRegistry = {
        let list = StageKindList()
        StageSection.visit(Unmanaged.passUnretained(list).toOpaque())
        return StageRegistry(linked: list.kinds)
    }()

    private var kindsByName: [String: StageKind] = [:]
    /// A name that several linked stages have. The order of linking has decided which of them it means.
    private var sharedName: String?

    /// A registry of the stages linked into this program.
    public init() { self = StageRegistry.linked }

    init(linked kinds: [StageKind]) {
        for kind in kinds where kindsByName.updateValue(kind, forKey: kind.descriptor.name) != nil {
            sharedName = kind.descriptor.name
        }
    }

    /// Throws if two linked stages have one name.
    package func checkNames() throws(PipelineError) {
        guard let sharedName else { return }
        throw PipelineError(
            .failure, "this program was built with two stages called '\(sharedName)'; rename your own")
    }

    /// Adds a kind of stage, or replaces the one of the same name.
    public mutating func add(_ kind: StageKind) { kindsByName[kind.descriptor.name] = kind }

    /// Every kind, by name.
    public var kinds: [StageKind] { kindsByName.values.sorted { $0.descriptor.name < $1.descriptor.name } }

    /// The kind called `name`.
    public subscript(name: String) -> StageKind? { kindsByName[name] }

    /// The name most like `name`, for "did you mean"; `nil` when none is near.
    public func nearest(to name: String) -> String? {
        Spelling.nearest(to: name, among: kinds.map(\.descriptor.name))
    }
}
