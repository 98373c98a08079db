using System.Buffers;
using DEngine.Core.Nodes;
using DEngine.Core.Persistence;
using DEngine.Core.Snapshots;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.Identity;
using DEngine.Storage.Disk;
using DEngine.Storage.Pages;
using DEngine.Storage.Snapshots;

namespace DEngine.Storage.Backups;

/// <summary>
/// A paged store on a copy of a data directory, for a tool that has no event loop. It adopts a checkpoint's pages without reading them, so a corrupted value
/// matters only if it is needed. Not thread-safe.
/// </summary>
internal sealed class DirectoryPages : IDisposable
{
    private const long UnwrittenBytesMax = 4 << 20;

    /// <summary>Values are read once or twice, and no log needs a reserve.</summary>
    private static readonly PageOptions Options = new() { CacheBytes = 1 << 20, Floors = default };

    private readonly PageFiles _files;

    /// <param name="copy">The copy, to which new pages are written, and from which unused pages are deleted.</param>
    public DirectoryPages(RealDisk copy)
        : this(new PageFiles(copy, new SharedPageReads(copy), Options))
    {
    }

    private DirectoryPages(PageFiles files) => (_files, Store) = (files, new PagedStore(files));

    public PagedStore Store { get; }

    /// <summary>
    /// Creates an instance that does not clean pages, for a copy that shares its pages with the directory. Cleaning them would use disk space without freeing
    /// any.
    /// </summary>
    public static DirectoryPages WithoutCleaning(IDisk copy, NodeFill? fill = null) =>
        new(new PageFiles(copy, new DiskPageReads(copy), Options with { DeadBytesMin = long.MaxValue, Fill = fill ?? Options.Fill }));

    /// <summary>Creates a snapshot storage that loads into <see cref="Store"/>. The caller disposes of it.</summary>
    public PagedSnapshots CreateSnapshots() => new(new SnapshotFiles(_files.Disk), _files, Store);

    /// <summary>Moves new values from memory to pages when enough of them have accumulated. Call it between entries.</summary>
    public void WriteIfDue(Applier applier)
    {
        if (Store.UnwrittenBytes < UnwrittenBytesMax) return;
        applier.Publish();
        using (IPageWriting pages = Store.BeginSave(snapshotBytes: 0))
        {
            while (pages.Step(isSpaceLow: false)) { }
        }

        for (StoreJob? sweep = Store.BeginSweep(); sweep?.Step() == true;) { }
    }

    /// <summary>Writes the published state as a checkpoint without members, which begins a new cluster as a backup does.</summary>
    /// <returns>The names of the checkpoint and of its pages, whose contents are durable.</returns>
    public string[] WriteCheckpoint(Applier applier, FeatureLevel level, PagedSnapshots snapshots)
    {
        using SnapshotCapture capture = applier.CaptureFor(new CapturePurpose.Checkpoint(), level: level);
        using IPageWriting pages = Store.BeginSave(snapshotBytes: 0);
        while (pages.Step(isSpaceLow: false)) { }
        snapshots.MayUseReserve = true;
        snapshots.BeginWrite(capture.Last, capture.Level);
        foreach (byte[] listed in pages.Manifest()) snapshots.Write(SnapshotSection.Pages, listed);
        snapshots.Write(SnapshotSection.Ages, HistoryAges.Unknown);
        var piece = new ArrayBufferWriter<byte>();
        for (; capture.WriteNext(piece, out SnapshotSection section); piece.ResetWrittenCount()) snapshots.Write(section, piece.WrittenSpan);
        return [SnapshotName.Of(snapshots.FinishWrite().Last), .. Store.Volume.Pages.Select(static page => PageName.Of(page.Number))];
    }

    /// <summary>Reads the values of the published state and its history.</summary>
    /// <exception cref="StorageDamagedException">A value is corrupted.</exception>
    public void ReadAllValues()
    {
        using IStateCapture capture = Store.Capture();
        var piece = new ArrayBufferWriter<byte>();
        while (capture.WriteNext(piece)) piece.ResetWrittenCount();
    }

    public void Dispose() => (_files.Reads as IDisposable)?.Dispose();
}
