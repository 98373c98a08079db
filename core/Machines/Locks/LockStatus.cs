using DEngine.Protocol.Primitives;

namespace DEngine.Core.StateMachine.Locks;

/// <summary>Describes a <see cref="WriteLock"/> to operators, as one node sees it.</summary>
/// <param name="Lock">The lock.</param>
/// <param name="Age">The time since this node saw the holder's turn begin, or zero if the lock is free.</param>
/// <param name="Waiters">The number of transactions and writes that wait on this node.</param>
/// <param name="Origin">Where the transaction that is open on this node began, or null if none is open. It contains SQL.</param>
internal sealed record LockStatus(WriteLock Lock, TimeSpan Age, int Waiters, string? Origin)
{
    public NodeId? Holder => Lock.Holder?.Owner.Node;

    /// <summary>The nodes that wait for a turn, in order.</summary>
    public IEnumerable<NodeId> Queue => Lock.Places.Skip(1).Select(static place => place.Owner.Node).Distinct();
}
