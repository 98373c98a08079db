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
/// Snapshots of which some are checkpoints: files of the same kind, which name pages in place of holding the store's versions. This keeps the pages in step
/// with them. Every node has it, for one whose store has no pages may have had them before.
/// </summary>
/// <param name="snapshots">Of the same directory; this disposes of them.</param>
/// <param name="files">The pages.</param>
/// <param name="store">Null: the node's store has no pages.</param>
internal sealed class PagedSnapshots(SnapshotFiles snapshots, PageFiles files, PagedStore? store) : ISnapshotStorage, ISetAsideSnapshots, IKeepsImages
{
    /// <summary>What only older snapshots need may be this share of the newest one's pages.</summary>
    private const int OlderShare = 8;

    private SnapshotId _saved;
    private SnapshotId _receiving;
    private SnapshotRestore? _finishing;
    private PagedIntake? _intake;

    /// <summary>The free space that the last intake would have needed, which has run out of it.</summary>
    private (SnapshotId Snapshot, long FreeBytes) _lacked;
    private PageScrub? _scrub;

    public bool MayUseReserve
    {
        set => snapshots.MayUseReserve = value;
    }

    public int Repairs => snapshots.Repairs;

    public IImageFiles ImageFiles => ((IKeepsImages)snapshots).ImageFiles;

    public bool AreOlderCostly
    {
        get
        {
            if (!files.Checkpoints.TryGetValue(_saved.Last, out Dictionary<long, long>? newest)) return false;
            long pages = files.Checkpoints.Values.SelectMany(static named => named).Where(page => !newest.ContainsKey(page.Key)).Distinct().Sum(static page => page.Value);
            long whole = snapshots.OlderThan(_saved) is var older && files.Checkpoints.ContainsKey(older.Last) ? 0 : older.Bytes;
            return pages + whole > Math.Max(files.Options.DeadBytesMin, newest.Values.Sum() / OlderShare);
        }
    }

    /// <summary>Loads a checkpoint in another way, given the name of its file; null: it is loaded with all of its pages, or not at all.</summary>
    public Func<string, SnapshotId, SnapshotRestore, SnapshotId>? CheckpointLoader { get; set; }

    /// <summary>A received snapshot becomes pages and a checkpoint even if the disk could hold it beside them.</summary>
    public bool PrefersPages { get; init; }

    private ISetAsideSnapshots SetAsideFiles => snapshots;

    /// <summary>For a tool, which reads a directory on one thread into a store without pages.</summary>
    public static PagedSnapshots ForReading(IDisk disk) => new(new SnapshotFiles(disk), new PageFiles(disk, new DiskPageReads(disk), new PageOptions()), store: null);

    public SnapshotId Open()
    {
        SnapshotId newest = snapshots.Open();
        IReadOnlyList<string> names = files.Disk.List();
        foreach (string name in names.Any(static name => PageName.TryParse(name, out _)) ? names : [])
        {
            // Of two files of one position the sound one comes last.
            if (SnapshotName.TryParse(name, out LogPosition last) || SnapshotName.TryParseDamaged(name, out last)) Remember(last, ReadManifest(name));
        }

        files.Open();
        return newest;
    }

    public SnapshotId Load(SnapshotId snapshot, SnapshotRestore restore) => LoadWithPages(snapshots.Load, SnapshotName.Of(snapshot.Last), snapshot, restore);

    public IReadOnlyList<SnapshotId> ListSetAside() => SetAsideFiles.ListSetAside();

    public SnapshotId LoadSetAside(SnapshotId snapshot, SnapshotRestore restore) =>
        LoadWithPages(SetAsideFiles.LoadSetAside, SnapshotName.Damaged(snapshot.Last), snapshot, restore);

    public void TakeBack(SnapshotId snapshot) => SetAsideFiles.TakeBack(snapshot);

    public SnapshotId OlderThan(SnapshotId snapshot) => snapshots.OlderThan(snapshot);

    public void SetAside(SnapshotId snapshot) => snapshots.SetAside(snapshot);

    public void Remove(SnapshotId snapshot)
    {
        snapshots.Remove(snapshot);
        files.OnSnapshotGone();
    }

    /// <remarks>Room is asked for the snapshot before it, which may be a whole one while this is a checkpoint. Each portion asks for its own.</remarks>
    public void BeginWrite(LogPosition last, FeatureLevel level = default) => snapshots.BeginWrite(last, level, isSmall: store is not null && level >= FeatureLevel.Third);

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
        EndIntake();
        return snapshots.BeginReceive(_receiving = snapshot);
    }

    public void Receive(ReadOnlySpan<byte> bytes) => snapshots.Receive(bytes);

    public SnapshotCheck FinishReceive(SnapshotRestore restore)
    {
        if (restore != _finishing && store is not null) _intake = BeginIntakeIfShort(store, restore);
        _finishing = null;
        SnapshotCheck check = _intake is { } intake ? StepIntake(intake, restore) : snapshots.FinishReceive(restore);
        if (check == SnapshotCheck.GoesOn) _finishing = restore;
        if (check == SnapshotCheck.Whole && restore.KeptAs.IsNone) files.Checkpoints.Remove(_receiving.Last);
        return check;
    }

    public void Keep(SnapshotId snapshot) => snapshots.Keep(snapshot);

    public void DropReceivedBefore(long index)
    {
        if (_receiving.Last.Index < index) EndIntake();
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
        _intake?.Dispose();
        snapshots.Dispose();
    }

    /// <returns>Null: the snapshot stays as it has come, and its pages are written beside it.</returns>
    /// <exception cref="DiskFullException">Neither way fits. That is found out before gigabytes are written, for the sender asks again and again.</exception>
    private PagedIntake? BeginIntakeIfShort(PagedStore paged, SnapshotRestore restore)
    {
        (long bytes, long free) = (_receiving.Bytes, files.Disk.FreeBytes);
        if (!PrefersPages && !PagedIntake.IsNeeded(bytes, free, files.Options)) return null;
        bool mayTake = PagedIntake.MayTake(snapshots.Part);
        long needed = mayTake ? Math.Max(PagedIntake.FreeBytesMin(bytes, files.Options), _lacked.Snapshot == _receiving ? _lacked.FreeBytes : 0) : bytes;
        if (free < needed) throw new DiskFullException(
            $"Not enough disk space to unpack a snapshot of {bytes} bytes into page files: they need {needed} more bytes, and {free} are free.");
        return mayTake ? new PagedIntake(files, paged, snapshots, _receiving, restore) : null;
    }

    private SnapshotCheck StepIntake(PagedIntake intake, SnapshotRestore restore)
    {
        SnapshotCheck check;
        try
        {
            check = intake.Step();
        }
        catch (DiskFullException)
        {
            (check, restore.HasLackedSpace, _lacked) = (SnapshotCheck.Wrong, true, (_receiving, intake.ExtraBytes));
        }

        if (check != SnapshotCheck.GoesOn) EndIntake();
        return check;
    }

    private void EndIntake()
    {
        _intake?.Discard();
        _intake = null;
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

    /// <returns>Null: it is a whole snapshot, or no start could use it.</returns>
    private Manifest? ReadManifest(string name)
    {
        Manifest? manifest = null;
        try
        {
            using IDiskFile file = files.Disk.Open(name);
            SnapshotReader reader = SnapshotReader.Open(file, mayRepair: true);
            while (reader.TryRead(out SnapshotSection section, out ReadOnlySpan<byte> piece) && section == SnapshotSection.Pages) (manifest ??= new()).Add(piece);
            return manifest;
        }
        catch (InvalidDataException)
        {
            return null;
        }
        catch (Exception error) when (ReadFailure.Is(error))
        {
            // A start that went on would not know which pages this file names, and would delete them.
            throw ReadFailure.Of(name, error);
        }
    }
}
