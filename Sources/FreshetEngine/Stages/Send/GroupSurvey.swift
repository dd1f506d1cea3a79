internal import FreshetCore
internal import FreshetNet

/// Listens to a sender's groups while it starts, for the media of other senders. Those without RTCP show nowhere else.
///
/// It closes soon, because each packet of the sender's own stream is copied back to it.
final class GroupSurvey {
    private final class Listener {
        let port: ControlPort
        let destination: Int

        init(_ port: ControlPort, destination: Int) {
            self.port = port
            self.destination = destination
        }
    }

    private static let duration = Nanoseconds.milliseconds(1500)
    private static let readInterval = Nanoseconds.milliseconds(100)
    private static let groupLimit = 8
    /// Enough for a sample of both streams.
    private static let bufferByteCount = 65_536

    private let listeners: [Listener]
    private let end: Instant
    /// When ``read(context:_:)`` is due.
    private(set) var deadline: Instant

    /// Joins the any-source groups among `requests`; `nil` if there is none. A group whose port is not free is left out.
    init?(_ requests: [DestinationRequest], now: Instant) {
        let groups = requests.enumerated().filter {
            $1.url.address.isMulticast && !$1.url.address.isSourceSpecific
        }
        listeners = groups.prefix(Self.groupLimit).compactMap { index, request in
            let address = request.url.address
            let outgoing =
                request.interface.flatMap { try? NetworkInterface.named($0) }
                ?? NetworkInterface.sending(to: address)
            guard
                let socket = try? ListeningSocket(
                    address, interface: request.interface, source: nil,
                    except: outgoing?.excludedSource(in: address),
                    bufferByteCount: Self.bufferByteCount)
            else { return nil }
            let port = ControlPort(socket)
            port.accept(only: address)
            return Listener(port, destination: index)
        }
        if listeners.isEmpty { return nil }
        end = now + Self.duration
        deadline = now + Self.readInterval
    }

    /// Gives `body` the sender and the destination's index of each datagram that has come; false when the survey is over.
    func read(context: inout StageContext, _ body: (SocketAddress, Int, inout StageContext) -> Void) -> Bool {
        for listener in listeners {
            _ = listener.port.read(limit: 8, context: &context) { _, sender, _, context in
                body(sender, listener.destination, &context)
            }
        }
        deadline = context.now + Self.readInterval
        return context.now < end
    }
}
