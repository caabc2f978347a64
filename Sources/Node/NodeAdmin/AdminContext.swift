import Hummingbird
import NIOCore
import NodeBase

/// What the server knows about a request besides its head and body.
struct AdminContext: RequestContext {
    var coreContext: CoreRequestContextStorage
    let channel: any Channel
    /// The client's IP address; nil if it is not known.
    let address: String?
    /// The token that allows the request.
    var token = ChangeOrigin.Token.none

    init(source: ApplicationRequestContextSource) {
        coreContext = CoreRequestContextStorage(source: source)
        channel = source.channel
        address = source.channel.remoteAddress?.ipAddress
    }
}
