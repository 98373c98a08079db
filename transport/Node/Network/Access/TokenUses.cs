using DEngine.Protocol.Access;
using DEngine.Runtime.EventLoop;

namespace DEngine.Network.Access;

/// <summary>Keeps tokens valid while they are in use, as etcd does, because some etcd clients log in only once. Thread-safe.</summary>
/// <param name="loop">The node's event loop.</param>
/// <param name="lifetime">The lifetime of a token that is not used.</param>
internal sealed class TokenUses(NodeLoop loop, TimeSpan lifetime)
{
    private readonly long _lifetimeMs = (long)lifetime.TotalMilliseconds;

    /// <summary>Records a use of a token whose signature is valid. Returns false if the token had already expired when its request arrived.</summary>
    public bool TryUse(in CredentialProof token, long arrivedAtMs)
    {
        if (loop.CredentialCache.RenewalOf(token, _lifetimeMs) is { } renewal) Post(renewal);
        return loop.CredentialCache.IsValid(token, arrivedAtMs);
    }

    /// <summary>
    /// Posts a renewal to the event loop. If it is dropped, the token's next use posts another. A node without a leader would not learn of a
    /// revocation, so it renews nothing.
    /// </summary>
    private void Post(CredentialProof renewal) => loop.TryPost((node, _) =>
    {
        if (node is { Raft.Leader.IsNone: false }) node.CredentialSharing.Add(renewal);
    });
}
