using System.Buffers;
using DEngine.Core.Log;
using DEngine.Core.Persistence;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Oracle;
using DEngine.Storage.Backups;
using DEngine.Storage.Disk;
using DEngine.Storage.Identity;
using DEngine.Storage.Snapshots;
using DEngine.Storage.Tests.PropertyTests.LogWriting;
using DEngine.Storage.Wal;
using DEngine.Storage.Wal.Format;
using DEngine.Testing.Disk;
using Xunit.Sdk;

namespace DEngine.Storage.Tests.PropertyTests.LogFiles;

/// <summary>
/// Creates a directory with a short log, in which random parts are missing, corrupted or from another time. It is opened by its owner, by another
/// owner, without an owner, only for reading, or for a backup. It is rejected exactly where docs/internals/wal-format.md specifies, and a
/// rejection changes nothing.
/// </summary>
internal sealed class DirectoryPartsProperty : IDisposable
{
    private const long SnapshotEntries = 2;

    private static readonly NodeIdentity Owner = new(7);
    private static readonly string Segment = JournalRecord.FileOf(1);

    private readonly SimulatedDisk _disk = new();
    private readonly long _entries;
    private readonly HardState _vote;
    private readonly bool _isWitness;
    private readonly CopyFate _copy;
    private readonly SegmentFate _segment;

    /// <summary>
    /// Whether the hard-state file exists but is empty, as after an interrupted copy of the directory. In the names and messages of this class,
    /// "the copy" is the hard-state file, which holds a second copy of the term and vote.
    /// </summary>
    private readonly bool _isCopyEmpty;
    private DeterministicRandom _random;

    private DirectoryPartsProperty(DeterministicRandom random)
    {
        _random = random;
        _entries = _random.Next(2) * _random.Between(1, 3);
        _vote = _random.Chance(0.6) ? new HardState(1, new NodeId(1)) : default;
        _isWitness = _entries > 0 && _random.Chance(0.2);
        _copy = (CopyFate)_random.Next(_vote == default ? 3 : 5);
        _isCopyEmpty = _copy == CopyFate.Gone && _random.Chance(0.3);
        _segment = (SegmentFate)_random.Next(IsNew ? 3 : 4);
    }

    private enum CopyFate
    {
        Whole,
        Gone,
        Unreadable,

        /// <summary>The hard-state file has a different vote in the same term.</summary>
        OtherVote,

        /// <summary>The hard-state file has a later term than the log, and does not record the end of the log.</summary>
        LaterTerm,
    }

    private enum SegmentFate
    {
        Whole,
        Gone,
        BetweenNames,

        /// <summary>The segment's last record is unreadable.</summary>
        Spoilt,
    }

    private bool IsNew => _entries == 0 && _vote == default;

    public static void Run(DeterministicRandom random)
    {
        using var test = new DirectoryPartsProperty(random);
        if (test._random.Chance(0.3)) test.CheckBackup();
        else test.CheckOpening();
        if (test._random.Chance(0.1)) test.CheckOptions();
        if (test._random.Chance(0.2)) test.CheckBackupWarnings();
    }

    public void Dispose() => _disk.Dispose();

    private static Exception? ErrorOf(Action action)
    {
        try
        {
            action();
            return null;
        }
        catch (Exception error) when (error is IOException or ArgumentOutOfRangeException)
        {
            return error;
        }
    }

    private static void WriteLog(IDisk disk, NodeIdentity owner, HardState vote, long first, long count, EntryKind kind)
    {
        using var log = new WriteAheadLog(disk, new WriteAheadLogOptions { SegmentBytes = 4096, Owner = owner });
        log.Open(_ => { });
        var batch = new PersistBatch { HardState = vote == default ? null : vote };
        for (long index = first; index < first + count; index++) batch.Add(new Entry(new LogPosition(1, index), kind, default));
        if (batch.IsEmpty) return;
        log.Write(batch);
        log.Sync();
    }

    private static byte[] Save(DirectoryBackup backup, out string warning)
    {
        var file = new ArrayBufferWriter<byte>();
        warning = backup.Write(new KeyValueStore(), bytes => file.Write(bytes.Span));
        return file.WrittenSpan.ToArray();
    }

    private static SnapshotVerifier Verify(byte[] backup)
    {
        var verifier = new SnapshotVerifier();
        verifier.Add(backup);
        verifier.Complete();
        return verifier;
    }

    private XunitException Broken(string what) =>
        new($"WAL a directory with {_entries} entries and {_vote}, whose copy is {_copy} and whose segment is {_segment}, {what}");

    private void Prepare(long first)
    {
        WriteLog(_disk, Owner, _vote, first, _entries, _isWitness ? EntryKind.Omitted : EntryKind.Noop);
        if (_copy == CopyFate.Gone) _disk.Lose(VoteCopy.File);
        if (_isCopyEmpty) _disk.Create(VoteCopy.File).Dispose();
        for (int at = 20; _copy == CopyFate.Unreadable && at < 1024; at += 256) _disk.FlipBit(VoteCopy.File, at, 0);
        if (_copy is CopyFate.OtherVote or CopyFate.LaterTerm)
        {
            using var copy = new HardStateFile(_disk, Owner);
            copy.Open(new HardState(_copy == CopyFate.LaterTerm ? 2 : 1, new NodeId(2)), LogCompleteness.Whole, default);
        }

        if (_segment == SegmentFate.Gone) _disk.Lose(Segment);
        if (_segment == SegmentFate.BetweenNames) _disk.Rename(Segment, JournalRecord.FileOf(1, "again"));
        long last = JournalRecord.HeaderBytes + ((_entries - (_vote == default ? 1 : 0)) * JournalRecord.HeadBytes);
        for (int at = 20; _segment == SegmentFate.Spoilt && at < 30; at += 5) _disk.FlipBit(Segment, last + at, 0);
    }

    private void CheckOpening()
    {
        Prepare(first: 1);
        bool hasSegment = _segment != SegmentFate.Gone, isOwned = hasSegment || _copy is not (CopyFate.Gone or CopyFate.Unreadable);
        if (_random.Chance(0.3))
        {
            // A leftover of another directory has no effect if its name is not that of a segment.
            using var other = new SimulatedDisk();
            WriteLog(other, new NodeIdentity(9), default, 1, 0, EntryKind.Noop);
            using IDiskFile stray = _disk.Create(JournalRecord.FileOf(5, "old"));
            stray.Write(0, other.Peek(Segment));
        }

        if (WriteAheadLog.IsIn(_disk) != (hasSegment || _copy != CopyFate.Gone || _isCopyEmpty) || WriteAheadLog.OwnerOf(_disk) != (isOwned ? Owner : default))
            throw Broken("is wrong about whether it has a log, or whose");
        if (!hasSegment && ErrorOf(() => LogInspection.Read(_disk)) is not FileNotFoundException) throw Broken("is inspected as if it had a log");
        if (_segment == SegmentFate.BetweenNames && ErrorOf(() => LogInspection.Read(_disk)) is null or FileNotFoundException)
            throw Broken("is inspected as if that segment were gone");
        if (_segment is SegmentFate.Whole or SegmentFate.Spoilt) CheckInspection();
        var options = new WriteAheadLogOptions { SegmentBytes = 4096, Owner = new((ulong)(_random.Next(2) * 7) + (_random.Chance(0.2) ? 1u : 0)) };
        options = options with { IsForReading = _random.Chance(0.3), LifeKnown = (uint)_random.Next(2) };
        bool isMissed = !hasSegment && options is { LifeKnown: > 0, IsForReading: false };
        int changes = 0;
        _disk.Faults = new RandomDiskFaults(0) { Watcher = (_, _) => changes++ };
        using var log = new WriteAheadLog(_disk, options);
        LogRecovery found = default;
        Exception? error = ErrorOf(() => found = log.Open(_ => { }));
        bool isForeign = isOwned && !options.Owner.IsNone && options.Owner != Owner;
        Type? due = isForeign ? typeof(ForeignStorageException) : isMissed || IsRejected(options.IsForReading) ? typeof(StorageDamagedException) : null;
        if (error?.GetType() != due || (error is not null && changes > (!isForeign && _segment == SegmentFate.BetweenNames ? 1 : 0)))
            throw Broken($"is opened as {options.Owner}, with {changes} changes and \"{error?.Message}\"; due is {due?.Name ?? "a start"}");
        if (error is not null) return;
        if (_disk.Exists(JournalRecord.FileOf(5, "old"))) throw Broken("is opened, and keeps a leftover");
        if (_copy == CopyFate.LaterTerm && (found.HardState.Term != 2 || !HasRecordOfLaterTerm())) throw Broken("does not take the later term into its log");
    }

    private void CheckInspection()
    {
        LogInspection found = LogInspection.Read(_disk);
        bool isCorrupted = IsRejected(isForReading: false) || _copy == CopyFate.Unreadable || (_segment == SegmentFate.Spoilt && _copy == CopyFate.Whole);
        if (isCorrupted != found.Damage.Length > 0 || found.Repairable > 0)
            throw Broken($"is inspected with {found.Repairable} repairs and \"{found.Damage}\"");
    }

    private bool HasRecordOfLaterTerm()
    {
        bool isThere = false;
        LogInspection.Read(_disk, (in LoggedRecord record) => isThere |= !record.IsEntry && record.Position == new LogPosition(2, 2));
        return isThere;
    }

    private bool IsRejected(bool isForReading)
    {
        if (_segment == SegmentFate.Gone) return _copy is not (CopyFate.Gone or CopyFate.Unreadable) && !IsNew;

        // Without a hard-state file that records how far the log was durable, an unreadable last record counts as torn.
        bool isOnlyRecordLost = _segment == SegmentFate.Spoilt && _entries + (_vote == default ? 0 : 1) == 1;
        return _copy switch
        {
            CopyFate.Gone => !isForReading,
            CopyFate.Unreadable => !isForReading && _segment == SegmentFate.Spoilt,
            CopyFate.OtherVote => !isOnlyRecordLost,
            _ => false,
        };
    }

    /// <summary>Restores the directory from a backup, adds a log, removes or corrupts parts, and backs it up again.</summary>
    private void CheckBackup()
    {
        using var source = new SimulatedDisk();
        WriteLog(source, Owner, default, 1, SnapshotEntries, EntryKind.Noop);
        byte[] first = Save(new DirectoryBackup(source, bootId: 1), out _);
        if (Restore(source) is null || source.Shown().Count != 2) throw Broken("is overwritten by a restore");
        if (Restore(_disk) is { } rejection) throw Broken($"is not restored: {rejection.Message}");
        if (_copy > CopyFate.Unreadable || _segment > SegmentFate.BetweenNames) return;
        Prepare(SnapshotEntries + 1);
        bool isOther = _random.Chance(0.2), hasEntries = !isOther && _segment != SegmentFate.Gone;
        var backup = new DirectoryBackup(_disk, bootId: 1) { OtherLog = isOther ? (_, _) => new MemoryLog() : null, Log = new() { SegmentBytes = 4096 } };
        (byte[] second, string warning) = ([], "");
        Exception? error = ErrorOf(() => second = Save(backup, out warning));
        if (error?.Message != (_isWitness && hasEntries ? BackupRestore.WitnessMessage : null)) throw Broken($"is saved with \"{error?.Message}\"");
        if (error is not null) return;
        bool isEndUnknown = !isOther && (_copy != CopyFate.Whole || _segment == SegmentFate.Gone);
        if (Verify(second).Last.Index != SnapshotEntries + (hasEntries ? _entries : 0) || isEndUnknown != warning.Length > 0)
            throw Broken($"is saved up to {Verify(second).Last}, with the warning \"{warning}\"");

        Exception? Restore(IDisk disk) => ErrorOf(() => BackupRestore.Restore(new MemoryStream(first), Verify(first).Id, disk, "it", new KeyValueStore()));
    }

    /// <summary>
    /// The backup of a complete log warns if the identity file is foreign or has a later incarnation, or if the machine has a failed-sync marker.
    /// </summary>
    private void CheckBackupWarnings()
    {
        using var disk = new SimulatedDisk();
        (bool isOlder, bool hasLossMarker) = (_random.Chance(0.3), _random.Chance(0.3));
        (NodeIdentity ofLog, bool hasIdentity) = (_random.Chance(0.2) ? default : new(_random.Chance(0.3) ? 9 : Owner.Value), _random.Chance(0.9));
        for (int incarnation = 1; hasIdentity && incarnation <= (isOlder ? 2 : 1); incarnation++)
        {
            DirectoryIdentity.Begin(disk, new DirectoryOwner("test", new NodeId(1)), hasLog: incarnation > 1, () => Owner.Value, nonce: 1);
            DirectoryIdentity.OnLogOpened(disk);
        }

        var options = new WriteAheadLogOptions { SegmentBytes = 4096, Owner = ofLog, Incarnation = 1, AcknowledgesUnsynced = true, BootId = 1 };
        using (var log = new WriteAheadLog(disk, options))
        {
            log.Open(_ => { });
            var batch = new PersistBatch();
            batch.Add(new Entry(new LogPosition(1, 1), EntryKind.Noop, default));
            log.Write(batch);
        }

        Save(new DirectoryBackup(disk, bootId: 1) { HasMachineNote = hasLossMarker }, out string warning);
        string due = hasIdentity && !ofLog.IsNone && ofLog != Owner ? "Files of two directories"
            : hasIdentity && isOlder ? "The log is an older copy"
            : hasLossMarker ? "The node ran with MemFirst" : "";
        if (!warning.StartsWith(due, StringComparison.Ordinal) || (due.Length == 0 && warning.Length > 0))
            throw new XunitException($"the backup of a directory warns \"{warning}\"; due is \"{due}\"");
    }

    private void CheckOptions()
    {
        int bytes = (_random.Chance(0.5) ? 4 << 10 : 1 << 30) + (int)_random.Between(-1, 1);
        WriteAheadLogOptions options = _random.Chance(0.5) ? new() { SegmentBytes = bytes } : new() { ZeroAheadBytes = bytes };
        if (ErrorOf(() => new WriteAheadLog(_disk, options).Dispose()) is null != bytes is >= 4 << 10 and <= 1 << 30) throw Broken($"errs about {options}");
    }
}
