using System.ComponentModel;
using DEngine.Core.Persistence;
using DEngine.Core.Raft;
using DEngine.Core.Snapshots;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Output;

/// <summary>
/// Everything one pass of a <see cref="RaftNode"/> asks the world to do. One instance, reused; filled by the inputs, emptied by the node loop.
/// The order that the loop keeps: <see cref="Persist"/> is submitted, <see cref="Outbox"/> goes out at once, <see cref="AfterPersist"/> goes out when
/// everything submitted so far is durable.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class Effects
{
    /// <summary>What has to become durable.</summary>
    public PersistBatch Persist { get; set; } = new();

    /// <summary>Messages that may overtake the disk.</summary>
    public Outbox Outbox { get; } = new();

    /// <summary>Votes, requests for votes and acknowledgements: promises, which must not be made before they can be kept (invariant D1).</summary>
    public Outbox AfterPersist { get; set; } = new();

    /// <summary>What is to be told, oldest first.</summary>
    public List<NodeEvent> Events { get; } = [];

    /// <summary>What is to be done about snapshots, in order.</summary>
    public List<SnapshotRequest> Snapshots { get; } = [];

    /// <summary>Nothing waits for the next pass.</summary>
    public bool IsEmpty =>
        Persist.IsEmpty && Outbox.IsEmpty && AfterPersist.IsEmpty && Events.Count == 0 && Snapshots.Count == 0;

    /// <summary>Checks what is to become durable against the state that it is taken from. Always on. <see cref="MessageSender"/> checks the messages.</summary>
    public void Validate(RaftNode node)
    {
        ReadOnlySpan<Entry> entries = Persist.Entries;
        if (entries.Length > 0)
        {
            Invariant.Holds(entries[^1].Position == node.Log.Last, "what is persisted is the log's end", entries[^1].Position, node.Log.Last);
        }

        if (Persist.HardState is { } hardState)
        {
            Invariant.Holds(hardState == node.HardState, "the hard state persisted is the node's", hardState, node.HardState);
        }
    }
}

/// <summary>A node has changed role, term or the leader it follows.</summary>
/// <param name="From">Role before.</param>
/// <param name="To">Role after; may equal <paramref name="From"/> when only the leader became known.</param>
/// <param name="Term">Term after.</param>
/// <param name="Leader">Leader as now known, or <see cref="NodeId.None"/>.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record RoleChange(Role From, Role To, long Term, NodeId Leader) : NodeEvent;
