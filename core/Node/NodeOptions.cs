using DEngine.Core.Archive;
using DEngine.Core.Divergence;
using DEngine.Core.Memory;
using DEngine.Core.Raft;
using DEngine.Core.Service;
using DEngine.Core.Snapshots;
using DEngine.Core.StateMachine.Sessions;
using DEngine.Protocol.Client;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Nodes;

/// <summary>The limits and timeouts of the node's event loop, in addition to those of the Raft protocol.</summary>
internal sealed record NodeOptions
{
    public RaftOptions Raft { get; init; } = new();

    public SnapshotPolicy Snapshots { get; init; } = new();

    public SessionOptions Sessions { get; init; } = new();

    public SessionClientOptions OwnSession { get; init; } = new();

    /// <summary>The maximum number of commands that wait for their commit or for the leader's response. Further commands are rejected as Overloaded.</summary>
    public int PendingWritesMax { get; init; } = 10_000;

    /// <summary>
    /// The maximum total size of the commands that wait for their commit or for the leader's response. Further commands are rejected as Overloaded, but a
    /// single command may exceed the limit. Commands that are queued in the node's own session are counted separately, against a limit of the same size.
    /// </summary>
    public long PendingWriteBytesMax { get; init; } = 16 << 20;

    /// <summary>
    /// The limits for validating the transactions of clients that have their own session, or null if those transactions have already been validated.
    /// </summary>
    internal RequestLimits? Requests { get; init; }

    /// <summary>The maximum number of pending reads. Further reads are rejected as Overloaded.</summary>
    public int PendingReadsMax { get; init; } = 10_000;

    /// <summary>How long a follower waits for the leader's response. After a write times out, it waits up to eight times as long for writes.</summary>
    public TimeSpan ForwardTimeout { get; init; } = TimeSpan.FromSeconds(2);

    /// <summary>The maximum number of entries that one pass applies, so that a long catch-up does not delay heartbeats.</summary>
    public int ApplyEntriesMax { get; init; } = 4096;

    /// <summary>
    /// Whether <see cref="NodePorts.Clock"/> also times the commands that name no state machine. It is meant for a node whose only state machine is the
    /// application's. The store's commands are too fast to be worth two clock readings.
    /// </summary>
    public bool TimesUnnamedCommands { get; init; }

    /// <summary>
    /// How often a leader compares its digest with those of the other nodes (S2). It must be greater than zero. Each comparison sends about 100 bytes to each
    /// node.
    /// </summary>
    public TimeSpan DigestInterval { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>
    /// Whether a node that its configuration file lists as a learner asks the leader to add it. If false, the node waits for an admin request.
    /// </summary>
    internal bool JoinsByItself { get; init; } = true;

    /// <summary>
    /// The data directory that messages tell a developer to delete, or null if the node must never accept edited code (see <see cref="Machines.CodeEdits"/>).
    /// </summary>
    internal string? DevelopmentDirectory { get; init; }

    /// <summary>The nodes to which a leader that is not one of them transfers leadership. If several are healthy, the first one is chosen.</summary>
    internal IReadOnlyList<NodeId> PreferredLeaders { get; init; } = [];

    /// <summary>How long a leader that was chosen by a leadership transfer request ignores <see cref="PreferredLeaders"/>.</summary>
    internal TimeSpan PreferenceSuspension { get; init; } = TimeSpan.FromHours(1);

    internal StoreBounds Store { get; init; } = new();

    /// <summary>The archive's options. They apply only if the node has a <see cref="NodePorts.Archive"/>.</summary>
    internal ArchiveOptions Archive { get; init; } = new();

    /// <summary>The memory budget, or null if no write is rejected because of this node's memory.</summary>
    internal MemoryBudget? Memory { get; init; }

    internal StepLimits Limits { get; init; }

    /// <summary>Determines which digests are remembered. See <see cref="AppliedDigests"/>. It must be the same on every node.</summary>
    internal int DigestSpacing { get; init; } = AppliedDigests.DefaultSpacing;
}
