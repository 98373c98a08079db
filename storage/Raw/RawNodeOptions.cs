using DEngine.Core.Persistence;
using DEngine.Storage.Identity;

namespace DEngine;

/// <summary>Options for starting a <see cref="RawNode"/>.</summary>
public sealed record RawNodeOptions
{
    /// <summary>Gets the ID of this node. It must be one of the <see cref="Voters"/>, unless <see cref="IsJoining"/> is true.</summary>
    public required uint NodeId { get; init; }

    /// <summary>
    /// Gets the IDs of the nodes that form the initial cluster. IDs start at 1, the list must be the same on each of these nodes, and all of them must be
    /// running for the first election. After that, the membership stored on disk takes precedence, and <see cref="RawNode.Warnings"/> reports any difference.
    /// </summary>
    public required IReadOnlyList<uint> Voters { get; init; }

    /// <summary>
    /// Gets a value that indicates whether the node joins an existing cluster. If true, a node with an empty disk waits for <see cref="RawNode.AddLearner"/> or
    /// <see cref="RawNode.Replace"/> instead of forming a cluster, and <see cref="Voters"/> must list at least one other node of the cluster.
    /// </summary>
    /// <remarks>A node whose disk already belongs to a member needs this option only if <see cref="Voters"/> does not list the node.</remarks>
    public bool IsJoining { get; init; }

    /// <summary>
    /// Gets the cluster ID, which must be 1 to 255 bytes of UTF-8. Messages from a cluster with another ID are dropped. The default is "dengine".
    /// </summary>
    public string ClusterId { get; init; } = "dengine";

    /// <summary>
    /// Gets the election timeout, which must be positive. A follower that does not hear from a leader for one to two times this duration starts an election,
    /// and a leader sends ten heartbeats per timeout. The default is 1 second.
    /// </summary>
    public TimeSpan ElectionTimeout { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>
    /// Gets how long a proposal, membership change or leadership transfer is retried before it times out. The value must be positive. The default is 5 seconds.
    /// </summary>
    public TimeSpan RequestTimeout { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>
    /// Gets the number of log entries after which the node writes a snapshot and compacts its log. The minimum is 1, and the default is 100,000.
    /// </summary>
    public long EntriesPerSnapshot { get; init; } = 100_000;

#pragma warning disable RS0030 // The host reads the clock.
    /// <summary>
    /// Gets the host's wall clock, such as <c>() => DateTimeOffset.UtcNow</c>. The voters' clocks supply <c>ApplyContext.UtcNow</c> for commands, and that
    /// property throws if no voter has ever had a clock. The default is null.
    /// </summary>
    public Func<DateTimeOffset>? WallClock { get; init; }

    internal Func<TimeSpan, long>? DateMsAt => WallClock is { } clock ? _ => clock().ToUnixTimeMilliseconds() : null;
#pragma warning restore RS0030

    /// <summary>
    /// Gets a factory for custom storage of the log, term and vote. It must return a storage that has not been opened, which the node disposes of. The default
    /// is null, which uses the write-ahead log on the node's disk.
    /// </summary>
    public Func<DirectoryLife, ILogStorage>? LogStorage { get; init; }

    /// <summary>
    /// Gets a callback that receives log messages about elections, snapshots, rejected peers and warnings. The callback must not call the node.
    /// </summary>
    public Action<string>? OnEvent { get; init; }
}
