// The gateway's decisions for the office sweep, which writes one line of JSON for each step and waits for the answer.
import FreshetCore
import FreshetWire
import Glibc

var gateway = OfficeGateway(firstLink: 1)
while let line = readLine() {
    let text = Array(line.utf8)
    let step = try JSONFields(
        JSONParser.parse(text.span.bytes, byteCountLimit: .max, valueCountLimit: .max), of: "step")
    let now = Instant.zero + .microseconds(try step.integer("now", in: 0...Int64.max))
    for event in try step.objects("events", countLimit: .max) { try gateway.handle(event, at: now) }
    let answer = gateway.answer(at: now) + [UInt8(ascii: "\n")]
    guard write(STDOUT_FILENO, answer, answer.count) == answer.count else { exit(1) }
}
