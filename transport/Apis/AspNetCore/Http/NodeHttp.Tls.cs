using DEngine.Network.Tls;

namespace DEngine.Server.Http;

/// <content>HTTP inside TLS, which the node's port has decrypted.</content>
internal sealed partial class NodeHttp
{
    public bool ServesHttp2 => _etcd is not null;

    public bool Offer(TlsConnection connection) => _connections.Offer(connection);
}
