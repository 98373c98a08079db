using DEngine.Core.Persistence;
using DEngine.Core.Raft;
using DEngine.Core.Snapshots;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Output;

/// <summary>
/// The outputs of one pass of a <see cref="RaftNode"/>. A single instance is reused: the inputs fill it, and the event loop empties it. The loop first submits
/// <see cref="Persist"/>, then sends <see cref="Outbox"/> immediately, and sends <see cref="AfterPersist"/> when everything submitted so far is durable.
/// </summary>
internal sealed class Effects
{
    /// <summary>What has to become durable.</summary>
    public PersistBatch Persist { get; set; } = new();

    /// <summary>Messages that may be sent before the pending writes are durable.</summary>
    public Outbox Outbox { get; } = new();

    /// <summary>
    /// Messages that promise something to a peer: votes, vote requests and acknowledgments. They must not be sent before the state that they report
    /// is durable (invariant D1).
    /// </summary>
    public Outbox AfterPersist { get; set; } = new();

    /// <summary>The events to report, oldest first.</summary>
    public List<NodeEvent> Events { get; } = [];

    /// <summary>The snapshot operations to perform, in order.</summary>
    public List<SnapshotRequest> Snapshots { get; } = [];

    /// <summary>Whether no output is waiting for the next pass.</summary>
    public bool IsEmpty =>
        Persist.IsEmpty && Outbox.IsEmpty && AfterPersist.IsEmpty && Events.Count == 0 && Snapshots.Count == 0;

    /// <summary>
    /// Checks the data to be persisted against the node's state. This check is always enabled. <see cref="MessageSender"/> checks the messages.
    /// </summary>
    public void Validate(RaftNode node)
    {
        ReadOnlySpan<Entry> entries = Persist.Entries;
        if (entries.Length > 0)
        {
            Invariant.Holds(entries[^1].Position == node.Log.Last, "the entries to persist end at the log's last entry", entries[^1].Position, node.Log.Last);
        }

        if (Persist.HardState is { } hardState)
        {
            Invariant.Holds(hardState == node.HardState, "the hard state to persist is the node's current one", hardState, node.HardState);
        }
    }
}

/// <summary>A node has changed role, term or the leader it follows.</summary>
/// <param name="From">Role before.</param>
/// <param name="To">Role after; may equal <paramref name="From"/> when only the leader became known.</param>
/// <param name="Term">Term after.</param>
/// <param name="Leader">Leader as now known, or <see cref="NodeId.None"/>.</param>
internal sealed record RoleChange(Role From, Role To, long Term, NodeId Leader) : NodeEvent;
