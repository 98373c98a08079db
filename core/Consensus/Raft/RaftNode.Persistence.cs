using DEngine.Core.Persistence;
using DEngine.Core.Replication;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Raft;

/// <summary>What the disk is told, and what comes back from it: see <see cref="PersistTickets"/>.</summary>
public sealed partial class RaftNode
{
    private readonly PersistTickets _tickets;
    private readonly DiskPace _pace;
    private readonly AckLag _diskLag = new();

    /// <summary>When the disk had room again: until then it could not do what waits for it.</summary>
    private TimeSpan _roomSince = TimeSpan.MinValue;

    /// <summary>There is no room for what has been submitted. That is waited out, and is no reason to stop leading.</summary>
    public bool IsStorageFull
    {
        get => Resources.IsStorageFull;
        set => OnResources(Resources with { IsStorageFull = value }, _now);
    }

    /// <summary>Room is short: nothing of the log is kept that the newest snapshot covers.</summary>
    public bool IsRoomShort
    {
        get => Resources.IsRoomShort;
        set => OnResources(Resources with { IsRoomShort = value }, _now);
    }

    /// <summary>As the node has last told them.</summary>
    internal NodeResources Resources { get; private set; }

    /// <summary>Highest index up to which this node's own log is durable.</summary>
    public long DurableIndex => _tickets.DurableIndex;

    /// <summary>The latest ticket handed out; 0 before the first.</summary>
    public long LastTicket => _tickets.Last;

    /// <summary>The latest ticket that has come back; everything up to <see cref="LastTicket"/> is durable when they are equal.</summary>
    public long DurableTicket => _tickets.Durable;

    /// <summary>False: this node leads, and commits nothing more before a follower answers, whatever its own disk says.</summary>
    internal bool AwaitsDisk => !IsLeader || IsRecovering || Membership.HasWitness || CommitIndex == Log.LastIndex
        || _progress.MatchedByQuorum(Membership, own: Log.LastIndex) > CommitIndex;

    /// <summary>When the disk was given what it has not done yet; null when it has done everything, or only has no room.</summary>
    private TimeSpan? DiskBusySince => IsStorageFull || _tickets.PendingSince is not { } since ? null : since > _roomSince ? since : _roomSince;

    /// <summary>A wait for the disk counts only from when the disk has room again, or has finished a save.</summary>
    internal void OnResources(in NodeResources resources, TimeSpan now)
    {
        if (Resources.IsStorageFull && !resources.IsStorageFull) _roomSince = _now;
        if (Resources.IsSaving && !resources.IsSaving) _sender.OnReadGoesOn(now);
        Resources = resources;
    }

    /// <summary>Gives the batch of this pass its ticket. Call only when the batch is not empty, and submit it right after.</summary>
    public void SealPersist()
    {
        PersistBatch batch = Effects.Persist;
        Invariant.Holds(!batch.IsEmpty, "an empty batch needs no ticket");
        Invariant.Holds(_gathering.ReleasedIndex == Log.LastIndex, "a ticket covers the whole log (D1)", _gathering.ReleasedIndex, Log.LastIndex);
        batch.Ticket = _tickets.Seal(Log.LastIndex, HardState, _now);
        batch.Committed = CommitIndex;
        _diskLag.OnSent(batch.Ticket, _now);
    }

    /// <summary>Everything up to <paramref name="ticket"/> is durable.</summary>
    public void OnPersisted(long ticket, TimeSpan now)
    {
        AdvanceTo(now);
        if (ticket > DurableTicket && DiskBusySince is { } since) _pace.OnWritten(now - since, now);
        _tickets.Complete(ticket);
        _diskLag.OnAcknowledged(ticket, now);
        CountOwnVoteIfDurable();
        AdvanceCommit();
        EndRecoveryIfDone();
    }
}
