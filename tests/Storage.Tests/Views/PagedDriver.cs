using System.Buffers;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Storage.Pages;
using DEngine.Testing.Disk;

namespace DEngine.Storage.Tests.Views;

/// <summary>Does the work of a node's snapshot thread for a paged store, one step at a time.</summary>
internal sealed class PagedDriver : IPageReads, IDisposable
{
    private readonly SimulatedDisk _disk = new();
    private PageFiles _files;
    private IPageWriting? _save;
    private Manifest _manifest = new();

    public PagedDriver(PageOptions options) => Store = new PagedStore(_files = new PageFiles(_disk, this, options));

    public PagedStore Store { get; private set; }

    public int Reads { get; private set; }

    public bool IsSaving => _save is not null;

    public int PageFileCount => _disk.List().Count(name => PageName.TryParse(name, out _));

    /// <summary>Runs one step of the current save, or begins a save if none is in progress.</summary>
    public void Step()
    {
        if (_save is null)
        {
            _save = Store.BeginSave(snapshotBytes: 0);
        }
        else if (!_save.Step(isSpaceLow: false))
        {
            _manifest = new Manifest();
            foreach (byte[] piece in _save.Manifest()) _manifest.Add(piece);
            _save.Dispose();
            _save = null;
        }

        _files.Sweep();
    }

    public void FinishSave()
    {
        while (IsSaving) Step();
    }

    /// <summary>Saves the published state.</summary>
    public void Save()
    {
        FinishSave();
        Step();
        FinishSave();
    }

    public PagedStore Restart()
    {
        Save();
        PublishedRoot saved = Store.Newest;
        _files = new PageFiles(_disk, this, _files.Options);
        _files.Open();
        Store = new PagedStore(_files) { Loading = _manifest };
        IStateRestore restore = Store.BeginRestore();
        using var checkpoint = new StoreCapture(saved, _files.Options.PieceBytes, isCheckpoint: true);
        for (var piece = new ArrayBufferWriter<byte>(); checkpoint.WriteNext(piece); piece.ResetWrittenCount()) restore.Read(piece.WrittenSpan);
        Store.Restore(restore, saved.AppliedIndex);
        Store.Loading = null;
        return Store;
    }

    public void Dispose() => _disk.Dispose();

    int IPageReads.Read(long page, long offset, Span<byte> bytes)
    {
        Reads++;
        return new DiskPageReads(_disk).Read(page, offset, bytes);
    }
}
