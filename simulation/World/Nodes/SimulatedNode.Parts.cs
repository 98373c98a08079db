using DEngine.Core.Persistence;
using DEngine.Core.Recovery;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Oracle;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Scenarios.Steps;
using DEngine.Simulation.World.Disks;
using DEngine.Storage.Identity;
using DEngine.Storage.Pages;
using DEngine.Storage.Wal;
using DEngine.Storage.Wal.Format;
using DEngine.Testing.Disk;

namespace DEngine.Simulation.World.Nodes;

/// <summary>
/// Removes parts of a data directory while no process is using it. The vote copy (the hard-state file, which duplicates the term and vote) records how far
/// the log is durable, and only log data before that point is removed. There is no guarantee that a loss beyond that point is detected, because a torn
/// write looks the same (D10).
/// </summary>
internal sealed partial class SimulatedNode
{
    /// <summary>The minimum payload size that can contain both the garbage that imitates a flipped bit and that bit.</summary>
    private const int ImitatedBytesMin = 16;

    private LostFiles? _lostFiles;
    private int _incarnationOfLoss;

    /// <summary>Whether the operator has a page that was moved out of this directory.</summary>
    public bool HasMovedPage { get; private set; }

    /// <summary>Whether the operator has copies of lost files, without which the node does not start or is still recovering.</summary>
    public bool CanGetFilesBack => _lostFiles is { IsEmpty: false } lost && lost.Before.Identity == Identity && HasOwnDirectory && !HasChangedDirectory
        && (IsBroken || (lost.HasLogChanged && Durable.IsMarkedRecovering && IncarnationOfLastSave < _incarnationOfLoss));

    /// <summary>Moves one of the pages that a checkpoint refers to out of the directory. The process must be down.</summary>
    public void MovePageOut(long which) => HasMovedPage |= LosePage(which);

    /// <summary>Copies the moved page back, overwriting any file that now has its name. The process must be down.</summary>
    public void PutPageBack()
    {
        if (HasMovedPage) _lostFiles!.PutBack(Disk);
        (HasMovedPage, _lostFiles) = (false, null);
    }

    /// <summary>Copies the lost files back. If every startup since their loss was rejected, the directory must be as good as before.</summary>
    public void PutFilesBack()
    {
        _lostFiles!.PutBack(Disk);
        if (!_lostFiles.HasLogChanged) _truth = _truth with { Corruption = _lostFiles.Before.Corruption };
        (IsBroken, _lostFiles) = (false, null);
    }

    /// <summary>Removes or corrupts a part of the directory. Does nothing if there is no such part, or if its loss could not be detected.</summary>
    public void LosePart(DirectoryPart part, int bytes)
    {
        SimulatedDisk copy = Disk.Copy();
        copy.ProcessCrash();
        LogAddress reach = ReachOf(copy);
        LogAddress durable = DurableReach();
        DeterministicRandom random = _streams.Of(Concern.PartLoss, Position, IncarnationNumber);
        switch (part)
        {
            case DirectoryPart.NewestSegment when durable != default && Segments() is [.. var others, var newest] && newest == SegmentName.Of(durable.Sequence)
                && (bytes > 0 || others.Length > 0):
                LoseEnd(newest, bytes, durable.Offset);
                break;
            case DirectoryPart.AllSegments when reach != default:
                foreach (string segment in Segments()) LoseEnd(segment, 0, 0);
                break;
            case DirectoryPart.OlderSegment when Segments() is [.. { Length: > 0 } older, _]:
                LoseEnd(older[bytes % older.Length], 0, 0);
                break;
            case DirectoryPart.Page:
                LosePage(bytes);
                break;
            case DirectoryPart.Identity when reach != default:
                LoseEnd(DirectoryIdentity.FileName, 0, 0);
                break;
            case DirectoryPart.HardState when reach != default:
                LoseEnd(HardStateFile.Name, bytes, 2 * HardStateFile.SlotBytes);
                break;
            case DirectoryPart.NewestSnapshot when Newest(".snap") is { } snapshot:
                LoseEnd(snapshot, bytes, Disk.Peek(snapshot).Length);
                Durable.WasSnapshotRemoved |= bytes == 0;
                break;
            case DirectoryPart.LastRecords:
                foreach (Found record in Records(copy, durable).TakeLast(Math.Max(1, bytes))) Garble(record, ref random);
                break;
            // Skip the last record, because a later record must show that the chosen one was synced.
            case DirectoryPart.LongRecord when Records(copy, reach).SkipLast(1).Where(IsLong).ToList() is { Count: > 0 } found:
                Imitate(found[bytes % found.Count], ref random);
                break;
            default:
                break;
        }
    }

    /// <summary>
    /// Whether the copy of the term and vote is all that is left of the log. Without that copy, the directory counts as new, whatever else it contains. This is
    /// false for a node that no longer starts.
    /// </summary>
    public bool HasOnlyVoteCopyLeft => !IsBroken && _truth.Owner == Position && WriteAheadLog.IsIn(Disk) && !Disk.Shown().Any(IsSegment);

    /// <summary>Records that the last file of the log has been lost.</summary>
    public void OnLogLost()
    {
        Home.Checker.OnWiped(Position);

        // A snapshot still identifies the lineage that it belongs to.
        BecomeNew(Newest(".snap") is null ? _world : Home);
    }

    private bool LosePage(long which)
    {
        string[] named = [.. new NamedPages(Disk).All.Select(PageName.Of).Intersect(Disk.Shown())];
        if (named.Length > 0) LoseEnd(named[which % named.Length], 0, 0);
        return named.Length > 0;
    }

    /// <summary>
    /// Runs the part of a startup that may change the log. A startup that rejects the log changes nothing, but an only voter rejects a lost snapshot after it
    /// has opened the log, which rewrites the vote copy.
    /// </summary>
    private NodeRecovery ReadDirectory(Func<NodeRecovery> read)
    {
        VoteCopy? copy = VoteCopy.Read(Disk);
        bool isRejected = false;
        try
        {
            return read();
        }
        catch (StorageDamagedException)
        {
            isRejected = VoteCopy.Read(Disk) == copy;
            throw;
        }
        finally
        {
            if (!isRejected) _lostFiles?.OnLogChanged();
        }
    }

    private static bool IsSegment(string name) => SegmentName.TryParse(name, out _) || SegmentName.TryParseTemporary(name, out _);

    /// <summary>
    /// Returns the durable end of the log according to the vote copy that is on the device. A power loss before the next startup would undo anything that was
    /// not synced.
    /// </summary>
    private LogAddress DurableReach()
    {
        SimulatedDisk synced = Disk.Copy();
        DeterministicRandom unused = DeterministicRandom.For(0, 0);
        synced.PowerLoss(ref unused, PowerLossPolicy.LoseEverything);
        return ReachOf(synced);
    }

    private static LogAddress ReachOf(SimulatedDisk disk)
    {
        using var hardState = new HardStateFile(disk);
        hardState.Read();
        return hardState.Reach;
    }

    private bool IsLong(Found record) =>
        record.Length > _plan.Disk.MendBytesMax && record.Length >= RecordHeader.Bytes + ImitatedBytesMin;

    private string[] Segments() => [.. Disk.Shown().Where(name => SegmentName.TryParse(name, out _))];

    /// <summary>Returns the number of used bytes in all segments, including one that is being renamed. Trailing zeros do not count.</summary>
    private long CountLogBytes()
    {
        long count = 0;
        foreach (string name in Disk.Shown())
        {
            if (IsSegment(name)) count += Disk.Peek(name).AsSpan().LastIndexOfAnyExcept((byte)0) + 1;
        }

        return count;
    }

    private string? Newest(string suffix) => Disk.Shown().LastOrDefault(name => name.EndsWith(suffix, StringComparison.Ordinal));

    /// <summary>Truncates a file the given number of bytes before the end of its content, or removes the whole file if that number is 0.</summary>
    private void LoseEnd(string file, int bytes, long end)
    {
        if (!Disk.Shown().Contains(file, StringComparer.Ordinal)) return;
        OnCorrupted(file);
        if (_lostFiles is not { HasLogChanged: false } || _lostFiles.Before.Identity != Identity) _lostFiles = new LostFiles(_truth);
        _lostFiles.Keep(Disk, file);
        _incarnationOfLoss = IncarnationNumber;
        PastCorruption corruptionKind = IsSegment(file) ? PastCorruption.Log : file == HardStateFile.Name ? PastCorruption.Copy
            : file == DirectoryIdentity.FileName ? PastCorruption.Files : PastCorruption.Snapshot;
        bool isGone = corruptionKind == PastCorruption.Copy
            || (bytes == 0 && corruptionKind == PastCorruption.Log && (Segments().Length == 1 || file != Segments()[^1]));

        // A header ends in zeros, so an interrupted startup that extends the file restores it. If the vote copy shows no record either, nothing is left to
        // tell a lost drop record from lost earlier segments.
        isGone |= corruptionKind == PastCorruption.Log && end == SegmentHeader.Bytes && Segments().Length == 1 && file != SegmentName.Of(1);
        _truth = _truth with { Corruption = _truth.Corruption | corruptionKind | (isGone ? PastCorruption.Files : 0) };
        if (bytes == 0) Disk.Lose(file);
        else Disk.Truncate(file, Math.Max(0, end - bytes));
    }

    private static bool HasLogToInspect(SimulatedDisk disk) =>
        disk.Shown().Any(name => SegmentName.TryParse(name, out _)) && !disk.Shown().Any(name => SegmentName.TryParseTemporary(name, out _));

    /// <summary>Returns the records that are known to be durable, in order.</summary>
    private static List<Found> Records(SimulatedDisk disk, LogAddress reach)
    {
        var found = new List<Found>();
        if (reach == default || !HasLogToInspect(disk)) return found;
        LogInspection.Read(disk, (in LoggedRecord record) =>
        {
            if (!SegmentName.TryParse(record.File, out long sequence)) return;
            LogAddress end = LogAddress.At(sequence, record.Offset + record.Length);
            if (end.Packed <= reach.Packed) found.Add(new Found(record.File, record.Offset, (int)record.Length));
        });
        return found;
    }

    private void Garble(Found record, ref DeterministicRandom random)
    {
        OnCorrupted(record.File);
        for (int at = 0; at < record.Length; at++)
        {
            int flips = (int)random.Between(1, 256);
            for (int bit = 0; bit < 8; bit++)
            {
                if ((flips >> bit & 1) != 0) Disk.FlipBit(record.File, record.Offset + at, bit);
            }
        }
    }

    /// <summary>Writes garbage into a payload such that the checksum mistakes it for one flipped bit at the payload's end.</summary>
    private void Imitate(Found record, ref DeterministicRandom random)
    {
        const int Checksum = sizeof(uint);
        byte[] sound = Disk.Peek(record.File).AsSpan((int)record.Offset + Checksum, record.Length - Checksum).ToArray();
        byte[] corrupted = [.. sound];
        int count = 5 + (int)random.Next(record.Length - RecordHeader.Bytes - 12);
        ImitatedFlip.Apply(corrupted, RecordHeader.Bytes - Checksum, count, 8 * (sound.Length - 1), ref random);

        // Applied twice to one record, the imitation cancels out. That forges a valid checksum, which no reader can detect (LongRecordTests).
        byte[] whole = [.. Disk.Peek(record.File).AsSpan((int)record.Offset, Checksum), .. corrupted];
        bool isForged = SegmentName.TryParse(record.File, out long sequence)
            && RecordHeader.ChecksumOf(whole, LogAddress.At(sequence, record.Offset)) == BitConverter.ToUInt32(whole);
        if (isForged) return;
        OnCorrupted(record.File);
        for (int at = 0; at < sound.Length; at++)
        {
            for (int bit = 0; bit < 8; bit++)
            {
                if (((sound[at] ^ corrupted[at]) >> bit & 1) != 0) Disk.FlipBit(record.File, record.Offset + Checksum + at, bit);
            }
        }
    }

    private readonly record struct Found(string File, long Offset, int Length);
}
