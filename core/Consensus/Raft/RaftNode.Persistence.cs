using DEngine.Core.Persistence;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Raft;

/// <summary>
/// Writes to the disk, and their completions. Each write has a ticket, which is its sequence number: see <see cref="PersistTickets"/>.
/// </summary>
internal sealed partial class RaftNode
{
    /// <summary>Whether the disk has no space for the submitted writes. The node waits for space, and that alone does not end its leadership.</summary>
    public bool IsStorageFull
    {
        get => Resources.IsStorageFull;
        set => OnResources(Resources with { IsStorageFull = value }, Now);
    }

    /// <summary>Whether free space is low, so that the log keeps nothing that the newest snapshot covers.</summary>
    public bool IsRoomShort
    {
        get => Resources.IsFreeSpaceLow;
        set => OnResources(Resources with { IsFreeSpaceLow = value }, Now);
    }

    /// <summary>The highest index up to which this node's log is durable.</summary>
    public long DurableIndex => Tickets.DurableIndex;

    /// <summary>The latest ticket that has been issued, or 0 before the first.</summary>
    public long LastTicket => Tickets.Last;

    /// <summary>The latest ticket whose write has completed. If it equals <see cref="LastTicket"/>, everything that was submitted is durable.</summary>
    public long DurableTicket => Tickets.Durable;

    internal NodeResources Resources => _state.Disk.Resources;

    /// <summary>
    /// False if this node leads and can commit nothing more until a follower responds, so that a completed write need not wake the event loop.
    /// </summary>
    internal bool AwaitsDisk => !IsLeader || IsRecovering || Membership.HasWitness || CommitIndex == Log.LastIndex
        || _peers.MatchedByQuorum(Membership, own: Log.LastIndex) > CommitIndex;

    private PersistTickets Tickets => _state.Disk.Tickets;

    /// <summary>Gives this pass's batch its ticket. Call it only if the batch is not empty, and submit the batch immediately afterwards.</summary>
    public void SealPersist()
    {
        PersistBatch batch = Effects.Persist;
        long released = _leadership?.Gathering.ReleasedIndex ?? Log.LastIndex;
        Invariant.Holds(!batch.IsEmpty, "an empty batch is not given a ticket");
        Invariant.Holds(released == Log.LastIndex, "a ticket covers the whole log (D1)", released, Log.LastIndex);
        batch.Ticket = _state.Disk.BeginWrite(Log.LastIndex, HardState, Now);
        batch.Committed = CommitIndex;
    }

    /// <summary>Records that every write up to <paramref name="ticket"/> is durable.</summary>
    public void OnPersisted(long ticket, TimeSpan now)
    {
        _state.AdvanceTo(now);
        _state.Disk.OnPersisted(ticket, now);
        CountOwnVoteIfDurable();
        _leadership?.AdvanceCommit();
        EndRecoveryIfDone();
    }

    internal void OnResources(in NodeResources resources, TimeSpan now)
    {
        // A read that has waited for a save gets a new timeout.
        if (Resources.IsSaving && !resources.IsSaving) _state.SnapshotSender.OnReadProgress(now);
        _state.Disk.OnResources(resources, Now);
    }

    /// <summary>Records the start of a disk read that a leader depends on. If it takes too long, the leader transfers leadership.</summary>
    internal void OnReadBegun(TimeSpan now) => _state.SnapshotSender.BeginRead(now);

    /// <summary>Records that the disk has completed part of a long read.</summary>
    internal void OnSnapshotReadProgress(TimeSpan now)
    {
        _state.AdvanceTo(now);
        _state.SnapshotSender.OnReadProgress(now);
    }

    internal void OnReadEnded(TimeSpan now)
    {
        _state.AdvanceTo(now);
        _state.SnapshotSender.EndRead(now);
    }
}
