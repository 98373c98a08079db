using System.Globalization;
using DEngine.Core.Persistence;
using DEngine.Simulation.Oracle;
using DEngine.Storage.Disk;
using DEngine.Storage.Wal;
using DEngine.Testing.Disk;
using Xunit.Sdk;

namespace DEngine.Storage.Tests.PropertyTests.LogWriting;

/// <summary>
/// The disk of one process with a log. It records each write in the journal, and checks each operation against the order that
/// docs/internals/wal-format.md promises, because a wrong order would cause harm only if the power failed at that exact point.
/// </summary>
internal sealed class WatchedLogDisk(SimulatedDisk disk, LogJournal journal, WriteAheadLogOptions options) : IDisk
{
    public const string LossMarker = "wal-unsynced-lost";

    private readonly List<Handle> _handles = [];
    private byte[] _header = [];
    private long _copyReach;
    private bool _isLeftoverZeroed;

    public CallFacts Call { get; set; } = new();

    /// <summary>The free space. It does not follow from the files, because others share the volume.</summary>
    public long FreeBytes { get; set; } = long.MaxValue;

    /// <summary>Whether the log has been opened.</summary>
    public bool IsRunning { get; set; }

    public bool HasRejected { get; private set; }

    /// <summary>Whether a file other than a segment could not be deleted, and may remain until the next startup.</summary>
    public bool HasStrayFile { get; private set; }

    /// <summary>Whether part of a rejected write may be on the disk after the end of the log.</summary>
    public bool HasLeftover { get; private set; }

    /// <summary>Whether the last write of the hard-state file was rejected.</summary>
    public bool IsCopyUncertain { get; private set; }

    public bool IsCopyUnsynced { get; private set; }

    /// <summary>The end of the log that the hard-state file would show after a power loss.</summary>
    public long DurableReach { get; private set; }

    public IDiskFile Create(string name)
    {
        IDiskFile? file = null;
        Change(DiskOperationKind.Create, name, () => file = disk.Create(name));
        Call.HasUnsyncedName = true;
        return new Handle(this, file!, name);
    }

    public IDiskFile Open(string name) => new Handle(this, disk.Open(name), name);

    public bool Exists(string name) => disk.Exists(name);

    public IReadOnlyList<string> List() => disk.List();

    public void Rename(string oldName, string newName)
    {
        bool isNewSegment = SegmentOf(newName) > 0 && !IsNamed(oldName, ".again");
        if (isNewSegment) journal.Propose(SegmentOf(newName), 0, _header);
        if (IsNamed(newName, ".old")) BeforeRemoval(oldName, isKept: true);
        Change(DiskOperationKind.Rename, oldName, () => disk.Rename(oldName, newName));
        _handles.FindAll(handle => handle.Name == oldName).ForEach(handle => handle.Name = newName);
        Call.HasUnsyncedName = true;
        Call.HasUnsyncedSegmentName |= SegmentOf(newName) > 0;
        if (!isNewSegment) return;
        journal.Accept();
        journal.OnSynced();
    }

    public void Delete(string name)
    {
        bool isThere = disk.Exists(name);
        if (isThere && SegmentOf(name) > 0) BeforeRemoval(name, isKept: false);
        Change(DiskOperationKind.Delete, name, () => disk.Delete(name));
        Call.HasUnsyncedName |= isThere;
    }

    public void SyncDirectory()
    {
        if (!Call.HasUnsyncedName && Call.Rejections == 0) throw Broken("syncs a directory in which no name has changed");
        Change(DiskOperationKind.SyncDirectory, Call.IsWritingLossMarker ? LossMarker : "", disk.SyncDirectory);
        (Call.HasUnsyncedName, Call.HasUnsyncedSegmentName, Call.HasUnsyncedBreak) = (false, false, false);
    }

    public void Dispose()
    {
    }

    public int CountFiles(string suffix) => disk.Shown().Count(name => IsNamed(name, suffix));

    public XunitException Broken(string what) => new($"a log {what}. It ends with {journal}");

    /// <returns>The sequence number, or 0 if the name is not that of a segment.</returns>
    private static long SegmentOf(string name) =>
        IsNamed(name, ".log") ? long.Parse(name.AsSpan(4, 16), NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture) : 0;

    private static bool IsNamed(string name, string suffix) => name.EndsWith(suffix, StringComparison.Ordinal);

    private void BeforeRemoval(string name, bool isKept)
    {
        long first = journal.Durable == 0 ? 1 : journal[journal.Durable - 1].After.FirstSegment;
        if (SegmentOf(name) >= first) throw Broken($"removes {name}, and no durable record says that it may (S3)");
        bool isBreak = SegmentOf(name) == first - 1;
        if (!isBreak && !HasRejected && (Call.HasUnsyncedBreak || disk.Exists(JournalRecord.FileOf(first - 1))))
            throw Broken($"removes {name} while the later ones that are dropped may still join the log");
        Call.HasUnsyncedBreak |= isBreak;
        bool isWorthKeeping = CountFiles(".old") < options.RecycledSegmentsMax && FreeBytes >= 4L * options.SegmentBytes;
        if (IsRunning && !HasRejected && isKept != isWorthKeeping) throw Broken($"{(isKept ? "keeps" : "deletes")} {name} with {FreeBytes} bytes free");
    }

    private void Write(Handle handle, long offset, ReadOnlySpan<byte> bytes)
    {
        bool isCopy = handle.Name == VoteCopy.File;
        bool isAtEnd = handle.Segment > 0 && journal.Count > 0 && (handle.Segment << 32) + offset == journal.Last.EndAddress;
        bool isAppend = isAtEnd && bytes.ContainsAnyExcept((byte)0);
        bool isHeader = !isCopy && handle.Segment == 0 && offset == 0;
        if (isCopy && Call.HasUnsyncedSegmentName) throw Broken("tells its copy how far it goes before the name of its last segment is durable");
        if ((isAppend || isHeader) && HasLeftover) throw Broken("goes on before it has erased a refused write, durably (D7)");
        if (isHeader && journal.Durable < journal.Count) throw Broken("begins a segment before the last one is durable (D8)");
        if (isHeader) _header = bytes.ToArray();
        if (isAppend) journal.Propose(handle.Segment, offset, bytes);
        BeforeChange(DiskOperationKind.Write, handle.Name);
        try
        {
            handle.File.Write(offset, bytes);
        }
        catch (IOException error)
        {
            OnError(DiskOperationKind.Write, handle.Name, error);
            if (isAppend) (HasLeftover, _isLeftoverZeroed) = (true, false);
            throw;
        }

        if (isAppend) journal.Accept();
        else if (isAtEnd) _isLeftoverZeroed = true;
        else if (handle.Segment > 0 && (handle.Segment << 32) + offset < journal.Last.EndAddress) Call.Overwrites++;
        if (!isCopy) return;
        (_copyReach, IsCopyUnsynced, IsCopyUncertain) = (BitConverter.ToInt64(bytes[32..]), true, false);
        Call.HardStateWrites++;
    }

    private void Sync(Handle handle)
    {
        Change(DiskOperationKind.Sync, handle.Name, handle.File.Sync);
        if (handle.Name == VoteCopy.File) (DurableReach, IsCopyUnsynced) = (_copyReach, false);
        if (handle.Segment == 0 || handle.Segment != journal.Last.Segment) return;
        journal.OnSynced();
        Call.SegmentSyncs++;
        HasLeftover &= !_isLeftoverZeroed;
    }

    private void Change(DiskOperationKind kind, string name, Action change)
    {
        BeforeChange(kind, name);
        try
        {
            change();
        }
        catch (IOException error)
        {
            OnError(kind, name, error);
            throw;
        }
    }

    private void BeforeChange(DiskOperationKind kind, string name)
    {
        if (Call.HasFailed && name != LossMarker) throw Broken($"goes on after its device has failed: {kind} of {name} (D6)");
        Call.IsWritingLossMarker |= name == LossMarker;
        Call.Changes++;
    }

    private void OnError(DiskOperationKind kind, string name, IOException error)
    {
        bool isSegmentSync = kind == DiskOperationKind.Sync && SegmentOf(name) > 0;
        bool isSync = kind == DiskOperationKind.SyncDirectory || (kind == DiskOperationKind.Sync && name == VoteCopy.File);
        Call.HasSegmentSyncFailed |= isSegmentSync;
        Call.HasFailed |= error is not DiskFullException || isSegmentSync || (isSync && IsRunning);

        // A failure to create the marker because it already exists is the log's own fault, and not a device error.
        Call.HasLossMarkerFailed |= name == LossMarker && !(kind == DiskOperationKind.Create && disk.Exists(LossMarker));
        if (error is not DiskFullException) return;
        Call.Rejections++;
        Call.IsHardStateWriteRejected |= name == VoteCopy.File;
        IsCopyUncertain |= name == VoteCopy.File;
        HasRejected = true;
        HasStrayFile |= kind == DiskOperationKind.Delete && SegmentOf(name) == 0;
    }

    private sealed class Handle : IDiskFile
    {
        private readonly WatchedLogDisk _disk;

        public Handle(WatchedLogDisk disk, IDiskFile file, string name)
        {
            (_disk, File, Name) = (disk, file, name);
            disk._handles.Add(this);
        }

        public IDiskFile File { get; }

        public string Name { get; set; }

        public long Segment => SegmentOf(Name);

        public long Length => File.Length;

        public int Read(long offset, Span<byte> buffer) => File.Read(offset, buffer);

        public void Write(long offset, ReadOnlySpan<byte> bytes) => _disk.Write(this, offset, bytes);

        public void SetLength(long length) => throw _disk.Broken($"sets the length of {Name}");

        public void DropCache() => _disk.Call.CacheDrops++;

        public void Sync() => _disk.Sync(this);

        public void Dispose()
        {
            _disk._handles.Remove(this);
            File.Dispose();
        }
    }
}
