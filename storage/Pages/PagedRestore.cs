using DEngine.Core.Persistence;
using DEngine.Core.StateMachine.KeyValue;

namespace DEngine.Storage.Pages;

/// <summary>
/// Builds a paged store, either from the page summaries of a checkpoint or from a full snapshot. The values of a full snapshot are written to new pages as they
/// are read.
/// </summary>
/// <param name="files">The page files of the data directory.</param>
/// <param name="volume">An empty volume. It is closed when this restore is disposed of, unless <see cref="TakeVolume"/> has been called.</param>
/// <param name="store">The store, which knows which checkpoint is being loaded.</param>
internal sealed class PagedRestore(PageFiles files, PageVolume volume, PagedStore store) : StoreRestore(new StoreEngine(files.Options.Fill, volume))
{
    private bool _isOver;
    private bool _isFull;
    private bool _hasSwept;

    public IReadOnlyList<Page> Pages => volume.Pages;

    /// <summary>The disk space that the restore will use once everything that it has read is written.</summary>
    public long Bytes => volume.DiskBytes + volume.UnwrittenBytes + volume.Notes.KeptBytes;

    /// <summary>Transfers ownership of the volume to the store.</summary>
    public PageVolume TakeVolume()
    {
        _isOver = true;
        return volume;
    }

    /// <exception cref="DiskFullException">There is not enough disk space for the pages of a snapshot from a peer.</exception>
    public override void Read(ReadOnlySpan<byte> piece)
    {
        if (piece.SequenceEqual(StoreCapture.PagesMark) && store.Loading is { } manifest)
        {
            Adopt(manifest);
            return;
        }

        store.OnRestoring?.Invoke(this);
        base.Read(piece);
        if (_isFull || volume.UnwrittenBytes + volume.Notes.KeptBytes < volume.PageBytes) return;
        ApplyNotes();
        try
        {
            while (volume.TryWriteNext()) volume.WantsSave = true;
            Engine.Keys.Rows.EvictBelow(volume.Cache.EvictedBelow);
        }
        catch (DiskFullException) when (files.IsStarting)
        {
            // Pages from the previous incarnation may be using the space, so sweep them. If the disk is still full, keep the values in memory: release 0.2.0
            // starts on a full disk that way, and so must this release.
            (_isFull, _hasSwept) = (_hasSwept, true);
            files.Sweep();
        }
    }

    /// <summary>
    /// Writes one page of the versions that are not in a page yet. Call it after the last piece. Returns false if there are no such versions.
    /// </summary>
    public bool TryWriteRest()
    {
        ApplyNotes();
        return volume.TryWriteNext();
    }

    public override void Dispose()
    {
        if (!_isOver) TakeVolume().Close();
        base.Dispose();
    }

    private void ApplyNotes()
    {
        Engine.Keys.Rows.Seal();
        volume.Apply(volume.TakeNotes(), Engine.Keys.Rows.Table);
    }

    private void Adopt(Manifest manifest)
    {
        foreach (ListedPage listed in files.PagesToLoad(manifest))
        {
            foreach (Row record in volume.Adopt(listed))
            {
                // Known corruption must be detected again after a restart. Otherwise, a single node would accept a write that it rejected before the restart.
                if (listed.HasLost && record.HasLongValue) _ = volume.TryVerify(volume.Pages[^1], record, files.Reads);
                if (!Engine.Keys.TryAdopt(record, isChange: record.ModifyRevision >= manifest.FirstRevision))
                    throw new InvalidDataException("The versions of a key in a snapshot are out of order: it was written by another version of DEngine.");
            }
        }

        // The addresses of these rows have gaps, and a gap must not be added to a slab while it has readers.
        Engine.Keys.Rows.Seal();
        Engine.Keys.Rows.NextAddress = volume.AdoptedEndAddress;
        volume.WantsSave = volume.Pages.Any(page => page.IsCorrupted && !volume.HasLostIn(page));
    }
}
