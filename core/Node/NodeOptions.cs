using System.ComponentModel;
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

/// <summary>Limits and times of the node loop, beside those of the protocol.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record NodeOptions
{
    public RaftOptions Raft { get; init; } = new();

    public SnapshotPolicy Snapshots { get; init; } = new();

    public SessionOptions Sessions { get; init; } = new();

    public SessionClientOptions OwnSession { get; init; } = new();

    /// <summary>Most commands that wait for their commit or for the leader's answer; more are answered Overloaded.</summary>
    public int PendingWritesMax { get; init; } = 10_000;

    /// <summary>
    /// Most bytes of commands that wait for their commit or for the leader's answer; more are answered Overloaded, but for a single one. Those that wait for
    /// their turn in the node's own session are counted apart, and may be as many.
    /// </summary>
    public long PendingWriteBytesMax { get; init; } = 16 << 20;

    /// <summary>Judges the transactions of clients that have a session of their own. Null: they have been judged.</summary>
    internal RequestLimits? Requests { get; init; }

    /// <summary>Most reads that wait; more are answered Overloaded.</summary>
    public int PendingReadsMax { get; init; } = 10_000;

    /// <summary>How long a follower waits for the leader's answer to what it forwarded.</summary>
    public TimeSpan ForwardTimeout { get; init; } = TimeSpan.FromSeconds(2);

    /// <summary>Most entries applied in one pass, so that heartbeats are not late behind a long catch-up.</summary>
    public int ApplyEntriesMax { get; init; } = 4096;

    /// <summary>
    /// Whether <see cref="NodePorts.Clock"/> also times the commands that name no state machine. For a node whose only state machine is the application's; the
    /// store's commands are too quick to be worth two readings of the clock.
    /// </summary>
    public bool TimesUnnamedCommands { get; init; }

    /// <summary>How often a leader compares what has been applied with the others (S2); above 0. Some 100 bytes to each of them.</summary>
    public TimeSpan DigestInterval { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>A node that its file lists as a learner asks the leader to add it. False: it waits for an order.</summary>
    internal bool JoinsByItself { get; init; } = true;

    /// <summary>The nodes to which a leader that is not one of them transfers leadership. If several are healthy, the first one is chosen.</summary>
    internal IReadOnlyList<NodeId> PreferredLeaders { get; init; } = [];

    /// <summary>How long a leader that was chosen by a transfer order ignores <see cref="PreferredLeaders"/>.</summary>
    internal TimeSpan PreferenceSuspension { get; init; } = TimeSpan.FromHours(1);

    internal StoreBounds Store { get; init; } = new();

    /// <summary>In effect only where the node has <see cref="NodePorts.Archive"/>.</summary>
    internal ArchiveOptions Archive { get; init; } = new();

    /// <summary>Null: no write is refused for this node's memory.</summary>
    internal MemoryBudget? Memory { get; init; }

    internal StepLimits Limits { get; init; }

    /// <summary>Which digests are remembered, see <see cref="AppliedDigests"/>. The same on every node.</summary>
    internal int DigestSpacing { get; init; } = AppliedDigests.DefaultSpacing;
}
