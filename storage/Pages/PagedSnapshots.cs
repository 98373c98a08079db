using DEngine.Core.Persistence;
using DEngine.Core.Scrub;
using DEngine.Core.Snapshots;
using DEngine.Core.StateMachine.Replicas;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Disk;
using DEngine.Storage.Snapshots;

namespace DEngine.Storage.Pages;

/// <summary>
/// Stores snapshots, some of which are checkpoints, and keeps the pages consistent with them. A checkpoint is a snapshot file that references pages instead of
/// containing the store's versions. Every node uses this class, because a store without pages may have had them earlier.
/// </summary>
/// <param name="snapshots">The snapshot files of the same directory. This object disposes of them.</param>
/// <param name="files">The page files.</param>
/// <param name="store">The paged store, or null if the node's store has no pages.</param>
internal sealed class PagedSnapshots(SnapshotFiles snapshots, PageFiles files, PagedStore? store) : ISnapshotStorage, ISetAsideSnapshots, IImageFileProvider
{
    /// <summary>
    /// Older snapshots count as costly only if the space that they alone need exceeds the size of the newest checkpoint's pages divided by this number.
    /// </summary>
    private const int OlderSizeDivisor = 8;

    private SnapshotId _saved;
    private SnapshotId _receiving;
    private SnapshotRestore? _finishing;
    private SnapshotPageConverter? _conversion;

    /// <summary>The snapshot whose conversion into pages last ran out of disk space, and the free space that it would have needed.</summary>
    private (SnapshotId Snapshot, long FreeBytes) _lastSpaceShortage;
    private PageScrub? _scrub;

    public bool MayUseReserve
    {
        set => snapshots.MayUseReserve = value;
    }

    public int Repairs => snapshots.Repairs;

    public IImageFiles ImageFiles => ((IImageFileProvider)snapshots).ImageFiles;

    public bool AreOlderCostly
    {
        get
        {
            if (!files.Checkpoints.TryGetValue(_saved.Last, out Dictionary<long, long>? newest)) return false;
            long pages = files.Checkpoints.Values.SelectMany(static named => named)
                .Where(page => !newest.ContainsKey(page.Key)).Distinct().Sum(static page => page.Value);
            long whole = snapshots.OlderThan(_saved) is var older && files.Checkpoints.ContainsKey(older.Last) ? 0 : older.Bytes;
            return pages + whole > Math.Max(files.Options.DeadBytesMin, newest.Values.Sum() / OlderSizeDivisor);
        }
    }

    /// <summary>An alternative way to load a checkpoint, given its file name. If null, a checkpoint is loaded with all of its pages or not at all.</summary>
    public Func<string, SnapshotId, SnapshotRestore, SnapshotId>? CheckpointLoader { get; set; }

    /// <summary>Whether a received snapshot is converted into pages and a checkpoint even if the disk could hold both forms.</summary>
    public bool PrefersPages { get; init; }

    private ISetAsideSnapshots SetAsideFiles => snapshots;

    /// <summary>Creates an instance for a tool that reads a data directory on one thread, into a store without pages.</summary>
    public static PagedSnapshots ForReading(IDisk disk) =>
        new(new SnapshotFiles(disk), new PageFiles(disk, new DiskPageReads(disk), new PageOptions()), store: null);

    public SnapshotId Open()
    {
        SnapshotId newest = snapshots.Open();
        IReadOnlyList<string> names = files.Disk.List();
        foreach (string name in names.Any(static name => PageName.TryParse(name, out _)) ? names : [])
        {
            // If a position has both an intact and a corrupted file, the intact one is listed last.
            if (SnapshotName.TryParse(name, out LogPosition last) || SnapshotName.TryParseCorrupted(name, out last)) Remember(last, ReadManifest(name));
        }

        files.Open();
        return newest;
    }

    public SnapshotId Load(SnapshotId snapshot, SnapshotRestore restore) => LoadWithPages(snapshots.Load, SnapshotName.Of(snapshot.Last), snapshot, restore);

    public IReadOnlyList<SnapshotId> ListSetAside() => SetAsideFiles.ListSetAside();

    public SnapshotId LoadSetAside(SnapshotId snapshot, SnapshotRestore restore) =>
        LoadWithPages(SetAsideFiles.LoadSetAside, SnapshotName.Corrupted(snapshot.Last), snapshot, restore);

    public void Reinstate(SnapshotId snapshot) => SetAsideFiles.Reinstate(snapshot);

    public SnapshotId OlderThan(SnapshotId snapshot) => snapshots.OlderThan(snapshot);

    public void SetAside(SnapshotId snapshot) => snapshots.SetAside(snapshot);

    public void Remove(SnapshotId snapshot)
    {
        snapshots.Remove(snapshot);
        files.OnSnapshotGone();
    }

    /// <remarks>
    /// The initial free space check normally uses the size of the previous snapshot. That size is ignored for a checkpoint, because the previous snapshot may
    /// be a full one. Each portion has its own free space check.
    /// </remarks>
    public void BeginWrite(LogPosition last, FeatureLevel level = default) =>
        snapshots.BeginWrite(last, level, isSmall: store is not null && EntryRules.Of(level).HasCheckpoints);

    public void Write(SnapshotSection section, ReadOnlySpan<byte> piece)
    {
        if (section == SnapshotSection.Pages) (files.Writing ??= new Manifest()).Add(piece);
        snapshots.Write(section, piece);
    }

    public SnapshotId FinishWrite()
    {
        _saved = snapshots.FinishWrite();
        Remember(_saved.Last, files.Writing);
        files.Writing = null;
        return _saved;
    }

    public void DropWrite()
    {
        snapshots.DropWrite();
        files.Writing = null;
    }

    public int Read(SnapshotId snapshot, long offset, Span<byte> bytes)
    {
        try
        {
            return snapshots.Read(snapshot, offset, bytes);
        }
        catch (Exception failure) when (failure is StorageDamagedException { IsReadFailure: true } or UnauthorizedAccessException)
        {
            // The transfer ends as if the snapshot were gone, and the next one tries again.
            return 0;
        }
    }

    public ScrubStep Scrub(int bytesMax)
    {
        ScrubStep step = _scrub?.Step(bytesMax) ?? snapshots.Scrub(bytesMax);
        if (step.Damage.Length > 0) files.OnSnapshotGone();
        if (!step.EndsPass || store is null) return step;
        _scrub = _scrub is null && store.Volume.Pages.Count > 0 ? new PageScrub(files, store) : null;
        return step with { EndsPass = _scrub is null };
    }

    public long BeginReceive(SnapshotId snapshot)
    {
        EndConversion();
        return snapshots.BeginReceive(_receiving = snapshot);
    }

    public void Receive(ReadOnlySpan<byte> bytes) => snapshots.Receive(bytes);

    public SnapshotCheck FinishReceive(SnapshotRestore restore)
    {
        if (restore != _finishing && store is not null) _conversion = BeginConversionIfLowOnSpace(store, restore);
        _finishing = null;
        SnapshotCheck check = _conversion is { } intake ? StepConversion(intake, restore) : snapshots.FinishReceive(restore);
        if (check == SnapshotCheck.GoesOn) _finishing = restore;
        if (check == SnapshotCheck.Whole && restore.KeptAs.IsNone) files.Checkpoints.Remove(_receiving.Last);
        return check;
    }

    public void Keep(SnapshotId snapshot) => snapshots.Keep(snapshot);

    public void DropReceivedBefore(long index)
    {
        if (_receiving.Last.Index < index) EndConversion();
        snapshots.DropReceivedBefore(index);
    }

    public void MakeRoom()
    {
        snapshots.MakeRoom();
        files.Sweep();
    }

    public void Retain(int count)
    {
        snapshots.Retain(count);
        files.Sweep();
    }

    public void Dispose()
    {
        _conversion?.Dispose();
        snapshots.Dispose();
    }

    /// <returns>The conversion, or null if the snapshot is kept as it was received and its pages are written in addition.</returns>
    /// <exception cref="DiskFullException">
    /// The snapshot fits in neither way. This is detected before gigabytes are written, because the sender keeps retrying.
    /// </exception>
    private SnapshotPageConverter? BeginConversionIfLowOnSpace(PagedStore paged, SnapshotRestore restore)
    {
        (long bytes, long free) = (_receiving.Bytes, files.Disk.FreeBytes);
        if (!PrefersPages && !SnapshotPageConverter.IsNeeded(bytes, free, files.Options)) return null;
        bool mayTake = SnapshotPageConverter.CanConvert(snapshots.Part);
        long needed = mayTake
            ? Math.Max(SnapshotPageConverter.FreeBytesMin(bytes, files.Options), _lastSpaceShortage.Snapshot == _receiving ? _lastSpaceShortage.FreeBytes : 0)
            : bytes;
        if (free < needed) throw new DiskFullException(
            $"Not enough disk space to unpack a snapshot of {bytes} bytes into page files: they need {needed} more bytes, and {free} are free.");
        return mayTake ? new SnapshotPageConverter(files, paged, snapshots, _receiving, restore) : null;
    }

    private SnapshotCheck StepConversion(SnapshotPageConverter intake, SnapshotRestore restore)
    {
        SnapshotCheck check;
        try
        {
            check = intake.Step();
        }
        catch (DiskFullException)
        {
            (check, restore.HasLackedSpace, _lastSpaceShortage) = (SnapshotCheck.Wrong, true, (_receiving, intake.ExtraBytes));
        }

        if (check != SnapshotCheck.GoesOn) EndConversion();
        return check;
    }

    private void EndConversion()
    {
        _conversion?.Discard();
        _conversion = null;
    }

    private SnapshotId LoadWithPages(Func<SnapshotId, SnapshotRestore, SnapshotId> loadFile, string name, SnapshotId snapshot, SnapshotRestore restore)
    {
        if (CheckpointLoader is { } other && ReadManifest(name) is not null) return other(name, snapshot, restore);
        var load = new CheckpointLoad(files, store);
        (restore.Pages, files.IsStarting) = (load, true);
        try
        {
            SnapshotId loaded = loadFile(snapshot, restore);
            if (restore.IsCheckpoint) Remember(loaded.Last, load.Manifest);
            return loaded;
        }
        finally
        {
            (restore.Pages, files.IsStarting) = (null, false);
        }
    }

    private void Remember(LogPosition last, Manifest? manifest)
    {
        if (manifest is null) files.Checkpoints.Remove(last);
        else files.Checkpoints[last] = manifest.Pages.ToDictionary(static page => page.Head.Number, static page => page.Head.FileBytes);
    }

    /// <returns>The manifest, or null if the file is a full snapshot or could never be loaded at startup.</returns>
    private Manifest? ReadManifest(string name)
    {
        Manifest? manifest = null;
        try
        {
            using IDiskFile file = files.Disk.Open(name);
            SnapshotReader reader = SnapshotReader.Open(file, mayRepair: true);
            while (reader.TryRead(out SnapshotSection section, out ReadOnlySpan<byte> piece) && section == SnapshotSection.Pages)
                (manifest ??= new()).Add(piece);
            return manifest;
        }
        catch (InvalidDataException)
        {
            return null;
        }
        catch (Exception error) when (ReadFailure.Is(error))
        {
            // If startup continued, it would not know which pages this file references, and would delete them.
            throw ReadFailure.Of(name, error);
        }
    }
}
