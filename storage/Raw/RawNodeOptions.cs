using DEngine.Core.Persistence;
using DEngine.Storage.Identity;

namespace DEngine;

/// <summary>What a <see cref="RawNode"/> is started with.</summary>
public sealed record RawNodeOptions
{
    /// <summary>This node's number; one of <see cref="Voters"/>, unless it <see cref="IsJoining"/>.</summary>
    public required uint NodeId { get; init; }

    /// <summary>
    /// The numbers of the nodes that form the cluster, each 1 and up; the same on each of them. All of them must run for the first election. Afterwards the
    /// members on the disk count, and <see cref="RawNode.Warnings"/> says if these differ.
    /// </summary>
    public required IReadOnlyList<uint> Voters { get; init; }

    /// <summary>
    /// On an empty disk the node forms no cluster, and waits for <see cref="RawNode.AddLearner"/> or <see cref="RawNode.Replace"/>. <see cref="Voters"/> then
    /// names at least one other node of the cluster. A disk that belongs to a member needs this only if <see cref="Voters"/> lacks the node.
    /// </summary>
    public bool IsJoining { get; init; }

    /// <summary>Keeps clusters apart: a message of another one is refused. 1 to 255 bytes of UTF-8.</summary>
    public string ClusterId { get; init; } = "dengine";

    /// <summary>A follower campaigns after one to two times this without a leader. A leader sends ten heartbeats in it. Above 0.</summary>
    public TimeSpan ElectionTimeout { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>How long a proposal or an order is retried before it is given up. Above 0.</summary>
    public TimeSpan RequestTimeout { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>After so many entries the node writes a snapshot and shortens its log. 1 and up.</summary>
    public long EntriesPerSnapshot { get; init; } = 100_000;

#pragma warning disable RS0030 // The host reads the clock.
    /// <summary>
    /// The host's wall clock, such as <c>() => DateTimeOffset.UtcNow</c>. The voters' clocks give commands their <c>ApplyContext.UtcNow</c>, which throws if no
    /// voter has ever had a clock.
    /// </summary>
    public Func<DateTimeOffset>? WallClock { get; init; }

    internal Func<TimeSpan, long>? DateMsAt => WallClock is { } clock ? _ => clock().ToUnixTimeMilliseconds() : null;
#pragma warning restore RS0030

    /// <summary>Makes the storage of the log, term and vote, not opened yet; the node disposes of it. Null: the write-ahead log on the node's disk.</summary>
    public Func<DirectoryLife, ILogStorage>? LogStorage { get; init; }

    /// <summary>Told of elections, snapshots, refused peers and warnings, as text for a log. It must not call the node.</summary>
    public Action<string>? OnEvent { get; init; }
}
