using System.ComponentModel;
using DEngine.Core.Log;
using DEngine.Core.Persistence;
using DEngine.Protocol.Messages;
using DEngine.Storage.Disk;
using DEngine.Storage.Migration;
using DEngine.Storage.Wal.Format;
using DEngine.Storage.Wal.Recovery;

namespace DEngine.Storage.Wal;

/// <summary>Told every record that a log's recovery believes, in the order in which they were written.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public delegate void LoggedRecordReader(in LoggedRecord record);

/// <summary>What recovery would find in a directory, without opening the log or changing anything.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record LogInspection
{
    private LogInspection()
    {
    }

    /// <summary>Segments read, by name, in order.</summary>
    public required IReadOnlyList<string> Segments { get; init; }

    /// <summary>Records believed.</summary>
    public required long Records { get; init; }

    /// <summary>Index of the first entry that survives; above <see cref="LastIndex"/> when none does.</summary>
    public required long FirstIndex { get; init; }

    public required long LastIndex { get; init; }

    public required HardState HardState { get; init; }

    /// <summary>Segment and offset at which the records end.</summary>
    public required (string File, long Offset) End { get; init; }

    /// <summary>Bytes behind the end that a crash left: never acknowledged, dropped at the next start.</summary>
    public required long TornBytes { get; init; }

    /// <summary>What of the log cannot be read any more, or why a start refuses it; empty: nothing. The other properties have what was read.</summary>
    public required string Damage { get; init; }

    /// <summary>Places in which a bit has turned over, or the like, which the next start puts right.</summary>
    public required int Repairable { get; init; }

    /// <summary>Why the node was recovering, by the log's last word on that. Such a log may lack acknowledged entries although all of it can be read.</summary>
    public required RecoveryReason Recovery { get; init; }

    /// <summary>Reads a log, in memory for the number of its entries and not for their bytes; blocks. Any thread.</summary>
    /// <param name="disk">A node's data directory: <see cref="ReadOnlyDisk"/>.</param>
    /// <param name="onRecord">Told each record; nothing, if only the result is wanted.</param>
    /// <exception cref="FileNotFoundException">There is no log.</exception>
    /// <exception cref="IOException">It cannot be read, is of a newer format, or a start has a segment between two names.</exception>
    public static LogInspection Read(IDisk disk, LoggedRecordReader? onRecord = null)
    {
        ArgumentNullException.ThrowIfNull(disk);
        if (WriteAheadLog.IsIn(disk) && DirectoryMigration.IsDue(disk, hasLog: true))
        {
            throw new IOException(
                "This data directory was written by release 0.1.0-preview, and has not been fully migrated. Start the node to migrate it, and then inspect it. "
                + "To inspect it without migrating it, use 'dengine wal inspect' from that release.");
        }

        if (disk.List().FirstOrDefault(name => SegmentName.TryParseAgain(name, out _)) is { } renamed)
        {
            throw new IOException(
                $"The node is starting, or its startup was interrupted, and a log segment has the temporary name {renamed}. This is not corruption: the next "
                + "startup renames the segment. To inspect the log before then, copy the directory and change the extension .again to .log in the copy.");
        }

        List<long> sequences = new SegmentFiles(disk, new WriteAheadLogOptions()).List();
        if (sequences.Count == 0) throw new FileNotFoundException("The directory contains no log segments (wal-*.log).");
        using var copy = new HardStateFile(disk);

        // Before the log: the node may be running, and a log only grows. A read that meets a write is no damage.
        bool isCopyDamaged = (copy.Read() ?? copy.Read()) is null && copy.IsThere;
        var replay = new LogReplay(disk, copy.Reach, new WriteAheadLogOptions()) { OnRecord = onRecord, IsReachInDoubt = isCopyDamaged, KeepsPayloads = false };
        string damage;
        try
        {
            replay.Run(FindNeeded(disk, copy.Reach, sequences));
            if (!copy.IsThere) throw LogDamage.CopyGone();
            if (copy.Contradicts(replay.HardState)) throw LogDamage.TwoVotes(replay.HardState, copy.Newest);
            damage = LogDamage.Of(replay);
        }
        catch (StorageDamagedException found)
        {
            damage = found.Message;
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
            Damage = damage,
            Repairable = replay.Repairs.Count + replay.Headers.Count,
            Recovery = replay.Life.Recovery,
        };
    }

    /// <summary>The segments that a start goes by. This takes a replay of its own, for the caller is told each record once.</summary>
    private static List<long> FindNeeded(IDisk disk, LogAddress reach, List<long> sequences)
    {
        var options = new WriteAheadLogOptions();
        try
        {
            return new NeededSegments(disk, reach, options).TryAll(new LogReplay(disk, reach, options) { KeepsPayloads = false }, sequences) ?? sequences;
        }
        catch (IOException)
        {
            // The next replay meets it too, and tells the records before it.
            return sequences;
        }
    }
}
