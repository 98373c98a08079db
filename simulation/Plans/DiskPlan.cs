using DEngine.Core.Persistence;
using DEngine.Core.Scrub;
using DEngine.Core.Snapshots;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Wal;

namespace DEngine.Simulation.Plans;

/// <summary>How disks behave when nothing is wrong with them.</summary>
internal sealed record DiskPlan
{
    public required TimeSpan LatencyMin { get; init; }

    public required TimeSpan LatencyMax { get; init; }

    /// <summary>The time that each read adds to a step of the snapshot thread. That thread also reads pages for the event loop and for peers.</summary>
    internal TimeSpan ReadLatency { get; init; }

    /// <summary>The probability that a job takes ten times as long as usual.</summary>
    public required double Stall { get; init; }

    public required int SegmentBytes { get; init; }

    /// <summary>The limits on how much is acknowledged before it is synced (memory-first), or null if nothing is acknowledged before it is synced.</summary>
    public FlushLimits? Flush { get; init; }

    /// <summary>The rate at which data on disk is reread to detect corruption, or null if scrubbing is off.</summary>
    public ScrubLimits? Scrub { get; init; }

    /// <summary>The length, in bytes, of the longest record in which a single flipped bit is repaired.</summary>
    public int MendBytesMax { get; init; } = WriteAheadLogOptions.MendBytesMaxDefault;

    /// <summary>The maximum number of payload bytes in one log write.</summary>
    public long WriteBytesMax { get; init; } = 16 << 20;

    /// <summary>
    /// The memory, in bytes, that a log keeps between writes. It has the same ratio to the write size as in production, and is large enough for the small
    /// records without an entry that the log adds.
    /// </summary>
    internal long KeptBytesMax => Math.Max(2 * WriteBytesMax, 256);

    /// <summary>The capacity of each disk in bytes. Usage is the sum of the file lengths.</summary>
    public long CapacityBytes { get; init; } = long.MaxValue;

    /// <summary>The log counts as full when only this many bytes are free in addition to what the next snapshot needs.</summary>
    public long MarginBytes { get; init; }

    /// <summary>Bytes that snapshots leave free for the log.</summary>
    public long ReserveBytes { get; init; }

    /// <summary>The size, in bytes, of the portions in which snapshots are synced. The disk must have space for a portion.</summary>
    public long PortionBytes { get; init; } = 4 << 20;

    /// <summary>The number of snapshots that a node keeps.</summary>
    internal int SnapshotsRetained { get; init; } = SnapshotWork.RetainCount;

    /// <summary>The maximum number of dropped segments that are kept for reuse.</summary>
    internal int RecycledSegmentsMax { get; init; } = new WriteAheadLogOptions().RecycledSegmentsMax;

    /// <summary>The maximum number of bytes that are read from a segment at a time.</summary>
    internal int ReadAheadBytes { get; init; } = new WriteAheadLogOptions().ReadAheadBytes;

    internal static DiskPlan Generate(ref DeterministicRandom random, long scale) => new()
    {
        LatencyMin = TimeSpan.FromMicroseconds(20),
        LatencyMax = TimeSpan.FromMilliseconds(scale) * (0.05 + random.NextDouble()),
        Stall = random.Chance(0.5) ? 0.05 * random.NextDouble() : 0,
        SegmentBytes = 1 << (int)random.Between(12, 16),
    };
}
