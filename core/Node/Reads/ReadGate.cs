using DEngine.Core.Identity;
using DEngine.Core.Raft;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Reads;

/// <summary>
/// Decides which reads a caller's thread may serve from the published state without asking the loop, and publishes the decision as one number (R7). The loop
/// updates the gate at two steps of each pass, and any thread may check it. Check the gate first, and then read the value.
/// </summary>
/// <remarks>
/// An acknowledged write, or a linearizable read on any node, depends on a commit index that this leader has sent. So before a pass sends anything, the permit
/// for lease reads is withdrawn if an entry is committed but not yet published on this node. It is granted again when everything committed has been published.
/// A thread that finds the permit valid therefore reads a state that contains everything that any node had acknowledged before the check. A permit expires with
/// the lease, because a later leader may acknowledge writes that this node has never seen.
/// </remarks>
internal sealed class ReadGate(IPublishedPermit permit)
{
    /// <summary>No read is served, because the state may be wrong, or older than a state that readers have already seen.</summary>
    private const long Nothing = long.MinValue;

    /// <summary>Only eventual reads are served, because the state may be stale.</summary>
    private const long EventualOnly = long.MinValue + 1;

    private long _published = EventualOnly;

    /// <summary>Returns true if a read may be served from the published state immediately. Thread-safe.</summary>
    /// <param name="consistency">The consistency that the caller is promised.</param>
    /// <param name="now">The time on the loop's clock, read before this call.</param>
    public bool Admits(ReadConsistency consistency, TimeSpan now) => consistency switch
    {
        ReadConsistency.Eventual => permit.Read() != Nothing,
        ReadConsistency.Lease => now.Ticks < permit.Read(),
        ReadConsistency.Linearizable => false,
        _ => throw new InvariantViolationException($"unknown consistency {consistency}"),
    };

    /// <summary>
    /// Reads a value from the published state without asking the loop. Thread-safe. It checks the gate before it reads the value: in the opposite order, it
    /// could return a value that was overwritten by a write acknowledged before the check.
    /// </summary>
    /// <returns>False if the gate does not admit the read, which must then go through the loop.</returns>
    public bool TryGet(IKeyValueReader store, ReadConsistency consistency, TimeSpan now, ReadOnlySpan<byte> key, out KeyValueRecord? record)
    {
        record = null;
        if (!Admits(consistency, now)) return false;
        store.TryGet(key, out record);
        return true;
    }

    /// <summary>
    /// Keeps or withdraws the permit for lease reads before the messages of a pass are sent. A leadership transfer message lets another node be elected
    /// immediately, and any message may carry a commit index that this node has not applied.
    /// </summary>
    internal void BeforeSending(RaftNode raft, long appliedIndex, bool isHidden, TimeSpan now)
    {
        if (isHidden) Publish(Nothing);
        else if (!MayServeByLease(raft, appliedIndex, now) || _published == Nothing) Publish(EventualOnly);
    }

    /// <summary>Updates the gate after a run of entries has been applied and published.</summary>
    internal void AfterApplying(RaftNode raft, long appliedIndex, bool isHidden, TimeSpan now)
    {
        if (isHidden) Publish(Nothing);
        else if (!MayServeByLease(raft, appliedIndex, now)) Publish(EventualOnly);
        else Publish(raft.IsAlone ? long.MaxValue : raft.LeaseUntil!.Value.Ticks);
    }

    /// <summary>Stops all reads immediately, because the state may be wrong, or older than a state that readers have already seen.</summary>
    internal void Hide() => Publish(Nothing);

    /// <summary>
    /// Withdraws the permit for lease reads after the loop has ended. Eventual reads of the published state remain possible unless it is hidden. Call it only
    /// on the loop's thread.
    /// </summary>
    public void Close()
    {
        if (_published != Nothing) Publish(EventualOnly);
    }

    private static bool MayServeByLease(RaftNode raft, long appliedIndex, TimeSpan now) =>
        raft.TryLeaseRead(now, out long index) && appliedIndex >= index && raft.Standing == DirectoryStatus.Member;

    private void Publish(long value)
    {
        if (value == _published) return;
        _published = value;
        permit.Publish(value);
    }
}

/// <summary>
/// A number that the loop writes and any thread reads. It is the only part of the gate where memory ordering matters. A reader that reads the state after
/// <see cref="Read"/> must see everything that the loop wrote before it published the number that the reader got. No reader may get a number that was replaced
/// before the loop's next write to anything that other threads can see.
/// </summary>
internal interface IPublishedPermit
{
    /// <summary>Returns the published number. Thread-safe.</summary>
    long Read();

    /// <summary>Publishes a number. Call it only on the event loop.</summary>
    void Publish(long value);
}

/// <summary>A permit for single-threaded use in simulations and tests.</summary>
internal sealed class PlainPermit : IPublishedPermit
{
    private long _value = long.MinValue + 1;

    /// <inheritdoc/>
    public long Read() => _value;

    /// <inheritdoc/>
    public void Publish(long value) => _value = value;
}
