/// What decides who may watch a channel, and who may publish to it.
struct ViewerTerms: Equatable {
    /// Its viewers need a token.
    let isClosed: Bool
    /// Its HTTP output runs, and is for nobody.
    let hidesHTTP: Bool
    let publishKey: String?
    let srtPassphrase: String?
    /// Anybody can watch it over HTTP.
    let isOpen: Bool

    init(_ definition: ChannelDefinition, isClosed: Bool, servicePassphrase: String?) {
        self.isClosed = isClosed
        isOpen = !isClosed && definition.plan.servesHTTP
        hidesHTTP = definition.plan.hidesHTTP
        publishKey = definition.publishKey
        srtPassphrase = definition.srtPassphrase ?? servicePassphrase
    }
}
