/// What a member knows of congestion on its links, as members of `report`.
package struct CongestionReport: Equatable, Sendable {
    /// Its path from the source carries less than the stream.
    package var isCongested = false
    /// Its children lose packets while its own round trip to its parent shows a queue: its uplink is full.
    package var isUplinkFull = false

    /// No congestion.
    package init() {}

    init(_ fields: JSONFields) throws(JSONError) {
        isCongested = try fields.boolean("congested", default: false)
        isUplinkFull = try fields.boolean("uplinkFull", default: false)
    }

    func write(into writer: inout JSONWriter) {
        if isCongested { writer.member("congested", true) }
        if isUplinkFull { writer.member("uplinkFull", true) }
    }
}
