using DEngine.Core.StateMachine.Locks;
using DEngine.Protocol.Primitives;

namespace DEngine.StateMachines;

/// <summary>What a database's write lock needs to know about this node.</summary>
/// <param name="Name">The name of the database.</param>
/// <param name="Node">This node.</param>
/// <param name="CommandBytesMax">The largest command that the node sends.</param>
/// <param name="ElectionTimeout">The longest election timeout, which says how slow the network may be.</param>
/// <param name="Fence">See <see cref="Network.Service.RequestContext.Fence"/>.</param>
internal sealed record LockSenderSettings(string Name, NodeId Node, int CommandBytesMax, TimeSpan ElectionTimeout, long Fence);

/// <summary>The part of an <see cref="IReplicated{TMachine}"/> that sends the entries of a database's write lock. Thread-safe.</summary>
internal interface IWriteLockSender
{
    LockSenderSettings LockSettings { get; }

    /// <summary>Proposes an entry without waiting for it. It needs no thread of the pool, which synchronous callers may all be blocking.</summary>
    /// <param name="request">The request.</param>
    /// <param name="commit">The <see cref="CommitCommand"/> of a commit, or null for any other request.</param>
    /// <param name="onFailed">Called on any thread, possibly before this method returns, if the entry is rejected or its outcome is unknown.</param>
    void Send(LockRequest request, byte[]? commit, Action<Exception> onFailed);
}
