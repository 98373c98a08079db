using DEngine.Core.Persistence;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Disk;
using DEngine.Storage.Faster.Device;
using DEngine.Storage.Wal;
using DEngine.Storage.Wal.Recovery;
using FASTER.core;

namespace DEngine.Storage.Faster.Log;

public sealed partial class FasterLogStorage
{
    /// <inheritdoc/>
    /// <exception cref="DiskFullException">The disk has no space for the first commit.</exception>
    /// <exception cref="ForeignStorageException">The log belongs to another data directory.</exception>
    /// <exception cref="IOException">The device failed, or the disk contains a different kind of log.</exception>
    public LogRecovery Open(Action<Entry> onEntry, LogPosition snapshot = default)
    {
        ArgumentNullException.ThrowIfNull(onEntry);
        Invariant.Holds(!_isOpened, "a log is opened once");
        _isOpened = true;
        if (WriteAheadLog.IsIn(_disk))
        {
            throw new IOException(
                "Cannot open a FASTER log in a directory that contains a write-ahead log, because the existing entries would be ignored. Nothing has been "
                + "changed. Open the directory as a write-ahead log, or use an empty directory.");
        }

        bool isMade = CommitFile.IsIn(_disk);
        if (!isMade && DeviceFile.List(_disk, Prefix) is [int first, ..]) throw FasterLogErrors.NoCommit(CommitFile.Name, DeviceFile.Of(Prefix, first));
        _commits = isMade ? CommitFile.Open(_disk) : CommitFile.Create(_disk, FirstCommit());
        FasterCommit commit = _commits.Newest;
        CheckOwner(commit);
        if (commit.IncarnationNumber > 0 && commit.IncarnationNumber < _options.LifeKnown) commit = commit with { Recovery = RecoveryReason.Superseded };
        CheckFiles(commit);
        var replay = new FasterReplay(commit, _options.KeepEntry);
        using (var pages = new FasterLogPages(_disk, Prefix, commit)) replay.Run(pages);
        Start(commit);
        Resume(commit, replay);
        foreach (Entry entry in replay.Entries) onEntry(entry);
        LogPosition last = replay.Entries.Count > 0 ? replay.Entries[^1].Position : LogPosition.Origin;
        bool isNew = commit.Metadata.Length == 0 && (_hardState, _extent, _dropped, _recovery) == (default, LogExtent.New, default, RecoveryReason.None);
        _isUsable = true;
        return new LogRecovery(_hardState, last, isNew, TornBytes: 0, _recovery, _commits.Repairs, DroppedBefore: _dropped.Before);
    }

    /// <summary>
    /// Rejects a log that belongs to another directory, before anything is changed (Z8). The records are chained to the commit, so checking the commit covers
    /// them too.
    /// </summary>
    private void CheckOwner(FasterCommit commit)
    {
        if (_options.Owner.IsNone || commit.Owner.IsNone || commit.Owner == _options.Owner) return;
        throw LogErrors.Foreign(CommitFile.Name, commit.Owner, _options.Owner);
    }

    private FasterCommit FirstCommit() => new()
    {
        Sequence = 1,
        IncarnationNumber = _options.Incarnation,
        Owner = _options.Owner,
        HardState = default,
        Extent = LogExtent.New,
        ExtentBefore = LogExtent.New,
        ChainBefore = 0,
        Chain = 0,
        Sizes = (_options.PageBytes, _options.SegmentBytes),
        Metadata = [],
    };

    /// <summary>Checks that the segment files exist and are long enough, because FASTER treats a missing or short file as full of zeros.</summary>
    private void CheckFiles(FasterCommit commit)
    {
        (long begin, long until, _) = commit.Addresses();
        if (begin == until) return;
        for (long segment = begin / commit.Sizes.Segment; segment * commit.Sizes.Segment < until; segment++)
        {
            long bytes = Math.Min(until - (segment * commit.Sizes.Segment), commit.Sizes.Segment);
            string name = DeviceFile.Of(Prefix, (int)segment);
            if (!_disk.Exists(name)) throw FasterLogErrors.Missing(name, bytes, length: -1);
            using IDiskFile file = _disk.Open(name);
            if (file.Length < bytes) throw FasterLogErrors.Missing(name, bytes, file.Length);
        }
    }

    private void Start(FasterCommit commit)
    {
        _device = new DiskDevice(_disk, Prefix, (int)(commit.Addresses().Begin / commit.Sizes.Segment), DeviceRemoval.ByOwner);
        _fragmentBytesMax = PageShare.RecordBytesMax(commit.Sizes.Page) - OverheadBytes;
        try
        {
            _log = new FasterLog(new FasterLogSettings
            {
                LogDevice = _device,
                LogCommitManager = new RecoveredCommit(commit.Metadata, commit.Addresses().Number),
                PageSize = commit.Sizes.Page,
                SegmentSize = commit.Sizes.Segment,
                MemorySize = (long)commit.Sizes.Page * _options.PagesInMemory,
                RemoveOutdatedCommits = false,
            });
        }
        catch (Exception error) when (error is not IOException)
        {
            _device.ThrowIfFailed();
            throw new IOException($"FASTER cannot open the log: {error.Message}", error);
        }
        _device.ThrowIfFailed();
    }

    private void Resume(FasterCommit commit, FasterReplay replay)
    {
        _begin = _log!.BeginAddress;
        _extent = commit.Extent;
        _extentBefore = commit.ExtentBefore;
        _dropped = commit.Dropped;
        _hardState = commit.HardState;
        _recovery = commit.Recovery;
        _chain = commit.Chain;
        _chainBefore = commit.ChainBefore;
        _locations.AddRange(replay.Locations);
        _firstLocationIndex = replay.Entries.Count > 0 ? replay.Entries[0].Index : 1;
        _commits!.Renew(_disk, commit with
        {
            IncarnationNumber = _options.Incarnation,
            Owner = _options.Owner.IsNone ? commit.Owner : _options.Owner,
            DroppedBefore = _dropped.Before,
        });

        // Delete the segments that a process wrote and never committed, or committed as unneeded and had no time to delete.
        (long begin, long until, _) = commit.Addresses();
        foreach (int segment in DeviceFile.List(_disk, Prefix))
        {
            long start = (long)segment * commit.Sizes.Segment;
            if (start >= until || start + commit.Sizes.Segment <= begin) _disk.Delete(DeviceFile.Of(Prefix, segment));
        }
    }
}
