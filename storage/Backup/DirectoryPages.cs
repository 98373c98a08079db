using System.Buffers;
using DEngine.Core.Persistence;
using DEngine.Core.Snapshots;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Storage.Disk;
using DEngine.Storage.Pages;
using DEngine.Storage.Snapshots;

namespace DEngine.Storage.Backups;

/// <summary>
/// A paged store on the copy of a directory, for a tool without a loop. It takes a checkpoint's pages over unread, so a damaged value matters only where it is
/// needed. One thread.
/// </summary>
internal sealed class DirectoryPages : IDisposable
{
    private const long UnwrittenBytesMax = 4 << 20;

    /// <summary>Values are read once or twice, and no log needs a reserve.</summary>
    private static readonly PageOptions Options = new() { CacheBytes = 1 << 20, ReserveBytes = 0 };

    private readonly SharedPageReads _reads;
    private readonly PageFiles _files;

    /// <param name="copy">Gets new pages, and loses those that nothing needs.</param>
    public DirectoryPages(RealDisk copy)
    {
        _reads = new SharedPageReads(copy);
        _files = new PageFiles(copy, _reads, Options);
        Store = new PagedStore(_files);
    }

    public PagedStore Store { get; }

    /// <summary>They load into <see cref="Store"/>. The caller disposes of them.</summary>
    public PagedSnapshots CreateSnapshots() => new(new SnapshotFiles(_files.Disk), _files, Store);

    /// <summary>Moves new values from memory to pages when enough of them have gathered. Call it between entries.</summary>
    public void WriteIfDue(Applier applier)
    {
        if (Store.UnwrittenBytes < UnwrittenBytesMax) return;
        applier.Publish();
        using (IPageWriting pages = Store.BeginSave(snapshotBytes: 0))
        {
            while (pages.Step(isRoomShort: false)) { }
        }

        for (StoreJob? sweep = Store.BeginSweep(); sweep?.Step() == true;) { }
    }

    /// <summary>Reads the values of the published state and its history.</summary>
    /// <exception cref="StorageDamagedException">One is damaged.</exception>
    public void ReadAllValues()
    {
        using IStateCapture capture = Store.Capture();
        var piece = new ArrayBufferWriter<byte>();
        while (capture.WriteNext(piece)) piece.ResetWrittenCount();
    }

    public void Dispose() => _reads.Dispose();
}
