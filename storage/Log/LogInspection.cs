using DEngine.Core.Log;
using DEngine.Core.Persistence;
using DEngine.Protocol.Messages;
using DEngine.Storage.Disk;
using DEngine.Storage.Migration;
using DEngine.Storage.Wal.Format;
using DEngine.Storage.Wal.Recovery;

namespace DEngine.Storage.Wal;

/// <summary>Receives every record that a log's recovery accepts, in the order in which they were written.</summary>
internal delegate void LoggedRecordReader(in LoggedRecord record);

/// <summary>What recovery would find in a directory, without opening the log or changing anything.</summary>
internal sealed record LogInspection
{
    private LogInspection()
    {
    }

    /// <summary>The names of the segments that were read, in order.</summary>
    public required IReadOnlyList<string> Segments { get; init; }

    /// <summary>The number of records that were accepted.</summary>
    public required long Records { get; init; }

    /// <summary>The index of the first surviving entry, which is above <see cref="LastIndex"/> if there is none.</summary>
    public required long FirstIndex { get; init; }

    public required long LastIndex { get; init; }

    public required HardState HardState { get; init; }

    /// <summary>Segment and offset at which the records end.</summary>
    public required (string File, long Offset) End { get; init; }

    /// <summary>The bytes that a crash left after the end. They were never acknowledged, and are dropped at the next startup.</summary>
    public required long TornBytes { get; init; }

    /// <summary>
    /// Describes the part of the log that can no longer be read, or why startup rejects the log. It is empty if there is no problem. The other properties
    /// describe what could be read.
    /// </summary>
    public required string Damage { get; init; }

    /// <summary>The number of places with a flipped bit or similar corruption that the next startup repairs.</summary>
    public required int Repairable { get; init; }

    /// <summary>
    /// Why the node was recovering, according to the log's last record on that. Such a log may lack acknowledged entries although all of it can be read.
    /// </summary>
    public required RecoveryReason Recovery { get; init; }

    /// <summary>
    /// Reads a log, using memory in proportion to the number of its entries and not to their size. This method blocks, and may be called on any thread.
    /// </summary>
    /// <param name="disk">A node's data directory, such as a <see cref="ReadOnlyDisk"/>.</param>
    /// <param name="onRecord">Receives each record, or null if only the result is needed.</param>
    /// <exception cref="FileNotFoundException">There is no log.</exception>
    /// <exception cref="IOException">The log cannot be read or has a newer format, or a startup has left a segment under its temporary name.</exception>
    public static LogInspection Read(IDisk disk, LoggedRecordReader? onRecord = null)
    {
        ArgumentNullException.ThrowIfNull(disk);
        if (WriteAheadLog.IsIn(disk) && DirectoryMigration.IsDue(disk, hasLog: true))
        {
            throw new IOException(
                "This data directory was written by release 0.1.0-preview, and has not been fully migrated. Start the node to migrate it, and then inspect it. "
                + "To inspect it without migrating it, use 'dengine wal inspect' from that release.");
        }

        if (disk.List().FirstOrDefault(name => SegmentName.TryParseTemporary(name, out _)) is { } renamed)
        {
            throw new IOException(
                $"The node is starting, or its startup was interrupted, and a log segment has the temporary name {renamed}. This is not corruption: the next "
                + "startup renames the segment. To inspect the log before then, copy the directory and change the extension .again to .log in the copy.");
        }

        List<long> sequences = new SegmentFiles(disk, new WriteAheadLogOptions()).List();
        if (sequences.Count == 0) throw new FileNotFoundException("The directory contains no log segments (wal-*.log).");
        using var copy = new HardStateFile(disk);

        // Read the hard-state file before the log. If the node is running, the log only grows, so it then reaches at least as far as that file says. A read
        // that overlaps a write may fail without any corruption, so it is tried twice.
        bool isCopyCorrupted = (copy.Read() ?? copy.Read()) is null && copy.Exists;
        var replay = new LogReplay(disk, copy.Reach, new WriteAheadLogOptions())
        {
            OnRecord = onRecord,
            IsReachUncertain = isCopyCorrupted,
            KeepsPayloads = false,
        };
        string corruption;
        try
        {
            replay.Run(FindNeeded(disk, copy.Reach, sequences));
            if (!copy.Exists) throw LogErrors.CopyGone();
            if (copy.Contradicts(replay.HardState)) throw LogErrors.TwoVotes(replay.HardState, copy.Newest);
            corruption = LogErrors.Of(replay);
        }
        catch (StorageDamagedException found)
        {
            corruption = found.Message;
        }

        return new LogInspection
        {
            Segments = [.. replay.Segments.Select(segment => SegmentName.Of(segment.Sequence))],
            Records = replay.RecordCount,
            FirstIndex = replay.Extent.First,
            LastIndex = replay.Extent.Last,
            HardState = replay.HardState.IsOlderThan(copy.Newest) ? copy.Newest : replay.HardState,
            End = (SegmentName.Of(Math.Max(1, replay.End.Sequence)), replay.End.Offset),
            TornBytes = replay.TornBytes,
            Damage = corruption,
            Repairable = replay.Repairs.Count + replay.Headers.Count,
            Recovery = replay.Incarnation.Recovery,
        };
    }

    /// <summary>Returns the segments that startup would use. This needs a separate replay, because the caller must receive each record only once.</summary>
    private static List<long> FindNeeded(IDisk disk, LogAddress reach, List<long> sequences)
    {
        var options = new WriteAheadLogOptions();
        try
        {
            return new NeededSegments(disk, reach, options).TryAll(new LogReplay(disk, reach, options) { KeepsPayloads = false }, sequences) ?? sequences;
        }
        catch (IOException)
        {
            // The next replay hits the same error, and reports the records before it.
            return sequences;
        }
    }
}
