using System.ComponentModel;
using DEngine.Core.Persistence;
using DEngine.Core.Scrub;
using DEngine.Core.Snapshots;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Wal;

namespace DEngine.Simulation.Plans;

/// <summary>How disks behave when nothing is wrong with them.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record DiskPlan
{
    public required TimeSpan LatencyMin { get; init; }

    public required TimeSpan LatencyMax { get; init; }

    /// <summary>What each read adds to a step of the snapshots' thread, which also reads pages for the loop and for peers.</summary>
    internal TimeSpan ReadLatency { get; init; }

    /// <summary>That a job takes ten times as long.</summary>
    public required double Stall { get; init; }

    public required int SegmentBytes { get; init; }

    /// <summary>How much is acknowledged before it is synced (memory-first); null: nothing.</summary>
    public FlushLimits? Flush { get; init; }

    /// <summary>How fast what is on disk is read again, to find damage; null: not at all.</summary>
    public ScrubLimits? Scrub { get; init; }

    /// <summary>The longest record in which one flipped bit is put right.</summary>
    public int MendBytesMax { get; init; } = WriteAheadLogOptions.MendBytesMaxDefault;

    /// <summary>Bytes of payload that one write of the log has at most.</summary>
    public long WriteBytesMax { get; init; } = 16 << 20;

    /// <summary>Memory that a log keeps between writes: in the same proportion as in production, and enough for its notes.</summary>
    internal long KeptBytesMax => Math.Max(2 * WriteBytesMax, 256);

    /// <summary>Bytes that fit on each disk, by the lengths of files.</summary>
    public long CapacityBytes { get; init; } = long.MaxValue;

    /// <summary>With so many bytes left beside what the next snapshot needs the log counts as full.</summary>
    public long MarginBytes { get; init; }

    /// <summary>Bytes that snapshots leave free for the log.</summary>
    public long ReserveBytes { get; init; }

    /// <summary>Bytes in which snapshots are synced, and for which there must be room.</summary>
    public long PortionBytes { get; init; } = 4 << 20;

    /// <summary>Snapshots that a node keeps.</summary>
    internal int SnapshotsRetained { get; init; } = SnapshotWork.RetainCount;

    /// <summary>Dropped segments that wait to be used again.</summary>
    internal int RecycledSegmentsMax { get; init; } = new WriteAheadLogOptions().RecycledSegmentsMax;

    /// <summary>The most that is read of a segment at a time.</summary>
    internal int ReadAheadBytes { get; init; } = new WriteAheadLogOptions().ReadAheadBytes;

    internal static DiskPlan Draw(ref DeterministicRandom random, long scale) => new()
    {
        LatencyMin = TimeSpan.FromMicroseconds(20),
        LatencyMax = TimeSpan.FromMilliseconds(scale) * (0.05 + random.NextDouble()),
        Stall = random.Chance(0.5) ? 0.05 * random.NextDouble() : 0,
        SegmentBytes = 1 << (int)random.Between(12, 16),
    };
}
