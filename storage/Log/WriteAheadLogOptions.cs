using DEngine.Core.Persistence;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;

namespace DEngine.Storage.Wal;

/// <summary>Options for a <see cref="WriteAheadLog"/>. They can be changed between restarts.</summary>
public sealed record WriteAheadLogOptions
{
    /// <summary>The minimum value of <see cref="SegmentBytes"/>, 4 KiB. Segments this small are intended only for simulation.</summary>
    public const int SegmentBytesMin = 4 << 10;

    /// <summary>The maximum value of <see cref="SegmentBytes"/>, 1 GiB.</summary>
    public const int SegmentBytesMax = 1 << 30;

    /// <summary>The default and maximum value of <see cref="MaxRepairBytes"/>, 4 KiB. For the rationale, see docs/internals/repair.md.</summary>
    public const int MendBytesMaxDefault = 4 << 10;

    /// <summary>
    /// Gets the size at which a segment is closed, in bytes: from 4 KiB to 1 GiB, and at least 64 KiB in production. The default is 64 MiB. A batch is never
    /// split, so a batch that exceeds this size produces a larger segment.
    /// </summary>
    public int SegmentBytes { get; init; } = 64 << 20;

    /// <summary>
    /// Gets how far ahead of the write position a new segment is filled with zeros, in bytes: from 4 KiB to 1 GiB. The default is 1 MiB. No more than one
    /// segment is filled.
    /// </summary>
    public int ZeroAheadBytes { get; init; } = 1 << 20;

    /// <summary>Gets the maximum number of discarded segments that are kept for reuse, from 0 to 64. Any others are deleted. The default is 2.</summary>
    public int RecycledSegmentsMax { get; init; } = 2;

    /// <summary>
    /// Gets a value that indicates whether entries are acknowledged before they are flushed to disk (memory-first mode), which requires a <see cref="BootId"/>.
    /// If the machine goes down before the flush, the log reports the possible loss of entries in <see cref="LogRecovery.Recovery"/> when it is next opened.
    /// The default is false.
    /// </summary>
    public bool AcknowledgesUnsynced { get; init; }

    /// <summary>
    /// Gets a nonzero ID that is unique to the current boot of the machine. The log uses it to detect a reboot, which loses any writes that were not flushed to
    /// disk.
    /// </summary>
    public long BootId { get; init; }

    /// <summary>
    /// Gets a marker, stored outside the log's disk, that tells the next startup that acknowledged entries may be lost. The log sets it if the disk fails
    /// before such entries are flushed. The loss is then detected even without a reboot. The default is null, which means that no marker is used.
    /// </summary>
    public IMachineNote? MachineNote { get; init; }

    /// <summary>
    /// Gets the unique ID of the data directory. It is written to every log file, and a log that belongs to another directory is rejected. The default value
    /// disables this check.
    /// </summary>
    public NodeIdentity Owner { get; init; }

    /// <summary>
    /// Gets the number of times that a node has started on the data directory, including this startup. The count is stored with the log. The default is 0,
    /// which means that the count is unknown and is not checked.
    /// </summary>
    public uint Incarnation { get; init; }

    /// <summary>
    /// Gets the minimum startup count to expect in the log, which records how many times a node has started on the data directory. A log with a lower count is
    /// an outdated copy that lacks the latest votes and entries, and opening it reports <see cref="RecoveryReason.Superseded"/>. The default, 0, disables this
    /// check.
    /// </summary>
    /// <remarks>If the value is not 0 and the log is missing, a <see cref="WriteAheadLog"/> fails to open instead of creating a new log.</remarks>
    public uint LifeKnown { get; init; }

    /// <summary>
    /// Gets the maximum size, in bytes, of a record in which a single flipped bit is repaired from the checksum. A larger corrupted record is treated as lost,
    /// and is recovered from a peer. The range is from 0, which disables the repair, to <see cref="MendBytesMaxDefault"/> (4 KiB), which is the default.
    /// </summary>
    /// <remarks>Other corruption is mistaken for a single flipped bit once in 2^32 / (8 * length) cases.</remarks>
    public int MaxRepairBytes { get; init; } = MendBytesMaxDefault;

    /// <summary>
    /// Gets a value that indicates whether the log is opened only to read its entries, and not to run a node. If true, the log opens even if the node's last
    /// vote is unknown because its record is missing or corrupted, or if a segment is missing. The default is false.
    /// </summary>
    public bool IsForReading { get; init; }

    /// <summary>
    /// Returns what to keep and report in place of each entry that is read while the log is opened, for a tool that cannot hold all payloads in memory. If it
    /// is null, the entry itself is kept.
    /// </summary>
    internal Func<Entry, Entry>? KeepEntry { get; init; }

    /// <summary>The most buffer memory that is kept from one write to the next. It is twice the size of one write, unless a single entry is larger.</summary>
    internal long KeptBytesMax { get; init; } = 32 << 20;

    /// <summary>The most that is read of a segment at a time, unless a record is longer.</summary>
    internal int ReadAheadBytes { get; init; } = 256 << 10;

    /// <summary>
    /// The size at which a segment is closed while disk space is short, or 0 for <see cref="SegmentBytes"/>. Space is freed in whole segments, so a node that
    /// keeps its newest entries even on a full disk needs small ones (D7).
    /// </summary>
    internal int SegmentBytesOnLowDisk { get; init; }

    /// <summary>The block size of the file system.</summary>
    internal int BlockBytes { get; init; } = 4 << 10;

    internal void Check()
    {
        ArgumentOutOfRangeException.ThrowIfEqual(AcknowledgesUnsynced && BootId == 0, true, nameof(BootId));
        ArgumentOutOfRangeException.ThrowIfLessThan(SegmentBytes, SegmentBytesMin);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(SegmentBytes, SegmentBytesMax);
        ArgumentOutOfRangeException.ThrowIfLessThan(ZeroAheadBytes, SegmentBytesMin);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(ZeroAheadBytes, SegmentBytesMax);
        ArgumentOutOfRangeException.ThrowIfNegative(MaxRepairBytes);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(MaxRepairBytes, MendBytesMaxDefault);
        ArgumentOutOfRangeException.ThrowIfNegative(RecycledSegmentsMax);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(RecycledSegmentsMax, 64);
    }
}
