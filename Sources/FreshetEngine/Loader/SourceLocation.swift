public import FreshetCore

/// A position in a pipeline's text.
public typealias SourceLocation = TextLocation

extension JSON5Value {
    /// The elements of an array, or else the value itself.
    package var items: [JSON5Value] {
        if case .array(let items) = content { items } else { [self] }
    }

    /// The members of an object; `nil` for any other value.
    package var members: [JSON5Member]? {
        if case .object(let members) = content { members } else { nil }
    }

    /// The text of a scalar; an error calls the value `name`.
    package func text(_ name: String) throws(PipelineError) -> String {
        guard let scalarText else { throw .usage("\(name) must be text, not \(kindName)", at: location) }
        return scalarText
    }

    /// The texts of ``items``.
    package func texts(_ name: String) throws(PipelineError) -> [String] {
        try items.map { item throws(PipelineError) in try item.text(name) }
    }

    /// The value of `true` or `false`.
    package func flag(_ name: String) throws(PipelineError) -> Bool {
        guard case .boolean(let flag) = content else {
            throw .usage("\(name) must be true or false, not \(kindName)", at: location)
        }
        return flag
    }
}
