using DEngine.Core.Persistence;
using DEngine.Core.StateMachine.KeyValue;

namespace DEngine.Storage.Pages;

/// <summary>Builds a paged store: from a checkpoint's summaries, or from a whole snapshot, whose values go to new pages as they come.</summary>
/// <param name="files">Of the directory.</param>
/// <param name="volume">Empty; closed with this unless it has been taken.</param>
/// <param name="loading">The checkpoint that is being loaded; null: none is.</param>
internal sealed class PagedRestore(PageFiles files, PageVolume volume, Func<Manifest?> loading) : StoreRestore(new StoreEngine(files.Options.Fill, volume))
{
    private bool _isOver;
    private bool _isFull;
    private bool _hasSwept;

    /// <summary>The store's from here on.</summary>
    public PageVolume TakeVolume()
    {
        _isOver = true;
        return volume;
    }

    /// <exception cref="DiskFullException">No room for the pages of a snapshot from a peer.</exception>
    public override void Read(ReadOnlySpan<byte> piece)
    {
        if (piece.SequenceEqual(StoreCapture.PagesMark) && loading() is { } manifest)
        {
            Adopt(manifest);
            return;
        }

        base.Read(piece);
        if (_isFull || volume.UnwrittenBytes + volume.Notes.KeptBytes < volume.PageBytes) return;
        volume.Apply(volume.TakeNotes());
        try
        {
            while (volume.TryWriteNext()) volume.WantsSave = true;
        }
        catch (DiskFullException) when (files.IsStarting)
        {
            // The pages of the last life may be in the way. If not: release 0.2.0 starts on a full disk, with all values in memory, and so does this.
            (_isFull, _hasSwept) = (_hasSwept, true);
            files.Sweep();
        }
    }

    public override void Dispose()
    {
        if (!_isOver) TakeVolume().Close();
        base.Dispose();
    }

    private void Adopt(Manifest manifest)
    {
        foreach (ListedPage listed in manifest.Pages) volume.Adopt(PageReader.Open(files.Reads, listed));

        // Known damage stays known, or a lone node would take a write that it has refused before its restart.
        foreach (Page page in volume.Pages.Where((_, at) => manifest.Pages[at].HasLost))
        {
            foreach (KeyValueRecord? record in page.Records)
            {
                if (record is { ValueLength: > KeyValueRecord.ResidentBytesMax }) _ = volume.TryVerify(page, record, files.Reads);
            }
        }

        volume.WantsSave = volume.Pages.Exists(page => page.IsFlawed && !volume.HasLostIn(page));
        foreach ((KeyValueRecord record, bool isChange) in InOrder(volume.Pages, manifest.FirstRevision))
        {
            if (!isChange) Engine.Keys.AdoptBase(record);
            else if (!Engine.Keys.TryAdoptChange(record)) throw new InvalidDataException("A checkpoint's history deletes a key that it does not have: another version wrote it.");
        }
    }

    /// <summary>The versions that are older than history, which cleaning may have moved anywhere, and then the changes.</summary>
    public static IEnumerable<(KeyValueRecord Record, bool IsChange)> InOrder(List<Page> pages, long firstRevision) =>
        pages.SelectMany(static page => page.Records).OfType<KeyValueRecord>().Where(record => record.ModifyRevision < firstRevision).Select(static record => (record, false)).Concat(
            pages.Where(page => page.NewestRevision >= firstRevision).SelectMany(static page => page.Records).OfType<KeyValueRecord>()
                .Where(record => record.ModifyRevision >= firstRevision).Select(static record => (record, true)));
}
