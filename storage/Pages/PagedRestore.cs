using DEngine.Core.Persistence;
using DEngine.Core.StateMachine.KeyValue;

namespace DEngine.Storage.Pages;

/// <summary>Builds a paged store: from a checkpoint's summaries, or from a whole snapshot, whose values go to new pages as they come.</summary>
/// <param name="files">Of the directory.</param>
/// <param name="volume">Empty; closed with this unless it has been taken.</param>
/// <param name="store">Says which checkpoint is being loaded.</param>
internal sealed class PagedRestore(PageFiles files, PageVolume volume, PagedStore store) : StoreRestore(new StoreEngine(files.Options.Fill, volume))
{
    private bool _isOver;
    private bool _isFull;
    private bool _hasSwept;

    public IReadOnlyList<Page> Pages => volume.Pages;

    /// <summary>The disk space that it takes when all that it has read is written.</summary>
    public long Bytes => volume.DiskBytes + volume.UnwrittenBytes + volume.Notes.KeptBytes;

    /// <summary>The store's from here on.</summary>
    public PageVolume TakeVolume()
    {
        _isOver = true;
        return volume;
    }

    /// <exception cref="DiskFullException">No room for the pages of a snapshot from a peer.</exception>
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
            // The pages of the last life may be in the way. If not: release 0.2.0 starts on a full disk, with all values in memory, and so does this.
            (_isFull, _hasSwept) = (_hasSwept, true);
            files.Sweep();
        }
    }

    /// <summary>After the last piece: writes a page of the versions that are in none yet. False: there are none.</summary>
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
                // Known damage stays known, or a lone node would take a write that it has refused before its restart.
                if (listed.HasLost && record.HasLongValue) _ = volume.TryVerify(volume.Pages[^1], record, files.Reads);
                if (!Engine.Keys.TryAdopt(record, isChange: record.ModifyRevision >= manifest.FirstRevision))
                    throw new InvalidDataException("The versions of a key in a snapshot are out of order: it was written by another version of DEngine.");
            }
        }

        // The addresses of these rows have gaps, which a slab must not get while it has readers.
        Engine.Keys.Rows.Seal();
        Engine.Keys.Rows.NextAddress = volume.AdoptedEndAddress;
        volume.WantsSave = volume.Pages.Any(page => page.IsFlawed && !volume.HasLostIn(page));
    }
}
