using DEngine.Network.Tls;

namespace DEngine.Server.Http;

/// <content>Accepts HTTP connections over TLS, which the node's port has already decrypted.</content>
internal sealed partial class NodeHttp
{
    public bool ServesHttp2 => _etcd is not null;

    public bool Offer(TlsConnection connection) => _connections.Offer(connection);
}
