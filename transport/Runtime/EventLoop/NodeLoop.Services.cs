using DEngine.Core.EventLoop;
using DEngine.Core.Raft;

namespace DEngine.Runtime.EventLoop;

/// <content>The application's services that run on the leader only. Any thread.</content>
public sealed partial class NodeLoop
{
    /// <summary>The term, and <see cref="RaftNode.RenewService"/>.</summary>
    /// <exception cref="ObjectDisposedException">The loop has ended.</exception>
    internal Task<(long Term, TimeSpan? Until)> RenewServiceAsync(object service, CancellationToken cancellationToken) =>
        CallAsync((node, now) => (node.Raft.Term, node.Raft.RenewService(service, now)), cancellationToken);

    /// <inheritdoc cref="RaftNode.OnServiceEnded"/>
    internal void PostServiceEnded(object service) => _inbox.Post(InboxItem.Action((node, _) => node?.Raft.OnServiceEnded(service)));
}
