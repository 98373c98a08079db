using DEngine.Protocol.Access;
using DEngine.Runtime.EventLoop;

namespace DEngine.Network.Access;

/// <summary>Keeps tokens valid while they are used, as etcd does: some of its clients log in only once. Any thread.</summary>
/// <param name="loop">The node's.</param>
/// <param name="lifetime">Of a token that is not used.</param>
internal sealed class TokenUses(NodeLoop loop, TimeSpan lifetime)
{
    private readonly long _lifetimeMs = (long)lifetime.TotalMilliseconds;

    /// <summary>Counts a use of a token whose signature is right. False: it had ended when its request came.</summary>
    public bool TryUse(in LoginProof token, long arrivedAtMs)
    {
        if (loop.LoginProofs.RenewalOf(token, _lifetimeMs) is { } renewal) Post(renewal);
        return loop.LoginProofs.IsValid(token, arrivedAtMs);
    }

    /// <summary>If it is dropped, the token's next use posts another. A node without a leader would not hear of a withdrawal, so it renews nothing.</summary>
    private void Post(LoginProof renewal) => loop.TryPost((node, _) =>
    {
        if (node is { Raft.Leader.IsNone: false }) node.SharedLogins.Add(renewal);
    });
}
