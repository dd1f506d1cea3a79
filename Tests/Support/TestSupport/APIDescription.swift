import Foundation
import Testing

/// Compares answers of the service's API with `openapi.json`.
///
/// It is stricter than OpenAPI: an object with `properties` may have no others unless `additionalProperties` says so.
public enum APIDescription {
    private enum JSON: Decodable, Equatable, Sendable {
        case null, flag(Bool), number(Double), text(String), list([JSON]), object([String: JSON])

        init(from decoder: any Decoder) throws {
            let value = try decoder.singleValueContainer()
            if value.decodeNil() {
                self = .null
            } else if let flag = try? value.decode(Bool.self) {
                self = .flag(flag)
            } else if let number = try? value.decode(Double.self) {
                self = .number(number)
            } else if let text = try? value.decode(String.self) {
                self = .text(text)
            } else if let list = try? value.decode([JSON].self) {
                self = .list(list)
            } else {
                self = .object(try value.decode([String: JSON].self))
            }
        }

        init?(parsing text: String) {
            guard let value = try? JSONDecoder().decode(JSON.self, from: Data(text.utf8)) else { return nil }
            self = value
        }

        var members: [String: JSON] { if case .object(let members) = self { members } else { [:] } }
        var items: [JSON] { if case .list(let items) = self { items } else { [] } }
        var text: String? { if case .text(let text) = self { text } else { nil } }
        var number: Double? { if case .number(let number) = self { number } else { nil } }

        var types: [String] {
            switch self {
            case .null: []
            case .flag: ["boolean"]
            case .number(let number): number == number.rounded() ? ["number", "integer"] : ["number"]
            case .text: ["string"]
            case .list: ["array"]
            case .object: ["object"]
            }
        }

        subscript(name: String) -> JSON? { members[name] }
    }

    private static let root =
        (try? Repository.text("Sources/FreshetService/HTTP/openapi.json")).flatMap(JSON.init(parsing:))
        ?? .null
    private static let keywords: Set = [
        "type", "enum", "oneOf", "required", "properties", "additionalProperties", "items", "maxItems",
        "minimum",
        "maximum", "format", "description", "example", "nullable",
    ]

    /// Fails the test if `status` and `body`, which curl got for `path` with `curlOptions`, are not as described.
    public static func expect(status: Int, body: String, of path: String, curlOptions: [String]) {
        let named = zip(curlOptions, curlOptions.dropFirst()).first { $0.0 == "-X" }?.1
        let method =
            named ?? (curlOptions.contains("-I") ? "HEAD" : curlOptions.contains("-d") ? "POST" : "GET")
        // Without a status there was no answer.
        for problem in status == 0 ? [] : problems(method, path, status: status, body: body) {
            neverExcused { Issue.record("\(method) \(path) is not as openapi.json says: \(problem)") }
        }
    }

    /// How an answer differs from the description. Paths outside the API have none.
    public static func problems(_ method: String, _ path: String, status: Int, body: String) -> [String] {
        let target = String(path.prefix { $0 != "?" })
        let parts = (target.removingPercentEncoding ?? target).split(separator: "/")
        guard parts.first == "api" || parts == ["healthz"] else { return [] }
        let item = root["paths"]?.members.first { template, _ in
            template.split(separator: "/").elementsEqual(parts) { $0.first == "{" || $0 == $1 }
        }
        var schema: JSON? = .object(["$ref": .text("#/components/schemas/Error")])
        if let operation = item?.value[method == "HEAD" ? "get" : method.lowercased()] {
            guard let response = operation["responses"]?["\(status)"] else {
                return ["status \(status): \(body)"]
            }
            schema = response["content"]?["application/json"]?["schema"]
        } else if method == "OPTIONS", item != nil, status == 204 {
            schema = nil
        } else if ![401, 403, item == nil ? 404 : 405].contains(status) {
            return ["status \(status) for a request that is not described"]
        }
        guard let schema, method != "HEAD" else { return body.isEmpty ? [] : ["a body: \(body)"] }
        guard let value = JSON(parsing: body) else { return ["not JSON: \(body.prefix(200))"] }
        return problems(of: value, by: schema, at: "$")
    }

    private static func problems(of value: JSON, by schema: JSON, at place: String) -> [String] {
        if let reference = schema["$ref"]?.text {
            let target = reference.split(separator: "/").dropFirst().reduce(root as JSON?) { $0?[String($1)] }
            return target.map { problems(of: value, by: $0, at: place) } ?? ["\(reference) is missing"]
        }
        if value == .null, schema["nullable"] == .flag(true) { return [] }
        if let type = schema["type"]?.text, !value.types.contains(type) { return ["\(place) is no \(type)"] }
        var found = Set(schema.members.keys).subtracting(keywords).map { "\($0) cannot be checked" }
        if schema["enum"]?.items.contains(value) == false { found.append("\(place) may not be \(value)") }
        if let choices = schema["oneOf"]?.items,
            choices.count(where: { problems(of: value, by: $0, at: place).isEmpty }) != 1
        {
            found.append("\(place) fits no choice, or several")
        }
        if let number = value.number,
            number < schema["minimum"]?.number ?? number || number > schema["maximum"]?.number ?? number
        {
            found.append("\(place) is out of range")
        }
        if schema["format"]?.text == "date-time",
            value.text?.wholeMatch(of: #/\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+)?Z/#) == nil
        {
            found.append("\(place) is no time")
        }
        if let most = schema["maxItems"]?.number, value.items.count > Int(most) {
            found.append("\(place) is too long")
        }
        if let each = schema["items"] {
            found += value.items.flatMap { problems(of: $0, by: each, at: place + "[]") }
        }
        for name in schema["required"]?.items.compactMap(\.text) ?? [] where value[name] == nil {
            found.append("\(place).\(name) is missing")
        }
        for (name, member) in value.members {
            if let own = schema["properties"]?[name] ?? schema["additionalProperties"], own != .flag(false) {
                found += problems(of: member, by: own, at: "\(place).\(name)")
            } else if schema["properties"] != nil {
                found.append("\(place).\(name) is not described")
            }
        }
        return found
    }
}
