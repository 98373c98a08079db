using DEngine.Core.StateMachine.KeyValue;
using DEngine.Storage.Pages;

namespace DEngine.Storage.Backups.Salvaging;

/// <summary>Finds the newest version of each key in the pages of a checkpoint whose summaries can be read. A key's later versions are in later pages.</summary>
internal sealed class SurvivingKeys
{
    private readonly SortedDictionary<byte[], Version> _newest = new(LostKeys.KeyOrder);
    private readonly IPageReads _reads;
    private readonly LostKeys _lost;

    /// <summary>The position in the checkpoint of the last page whose summary is lost, or -1 if there is none.</summary>
    private readonly int _lastGap = -1;

    /// <summary>
    /// Whether the page at <see cref="_lastGap"/> may have held a change from the history, and thus a newer version of a key that is live in an earlier page.
    /// </summary>
    private readonly bool _mayLackChanges;

    public SurvivingKeys(IPageReads reads, Manifest manifest, LostKeys lost)
    {
        (_reads, _lost) = (reads, lost);
        foreach ((int position, ListedPage listed) in manifest.Pages.Index())
        {
            if (TryAdd(listed, position)) continue;
            _lastGap = position;
            lost.AddCorruptedPage(listed.Head);
            lost.UnnamedVersions += Enumerable.Range(0, listed.Slots).Count(listed.IsAlive);
        }

        // Pages hold the live versions from before the history first, and then the history's changes. If a page after the last lost one still has such an
        // old version, the lost page held no change. A version in a page's last slot proves nothing, because it may have been written only for the change
        // that replaces it, which may be in the next page.
        _mayLackChanges = manifest.FirstRevision != long.MaxValue && !_newest.Values.Any(version =>
            version.Position > _lastGap && version.Exists && version.Record.ModifyRevision < manifest.FirstRevision && version.Slot < version.Page.Slots - 1);
    }

    /// <summary>Returns the keys without a lease, with their values. The others remain for <see cref="TakeLeased"/>.</summary>
    public IEnumerable<LoadedRow> TakeUnleased()
    {
        // Read the values in file order.
        foreach (Version version in _newest.Values.Where(static version => version.Record.Lease == 0 || !version.Exists)
            .OrderBy(static version => (version.Position, version.Slot)).ToArray())
        {
            _newest.Remove(version.Record.Key.ToArray());
            if (!version.Exists && version.Position < _lastGap) _lost.Add(version.Record.KeyBytes, KeyLoss.MayBeLost);
            if (version.Exists && Load(version) is { } loaded) yield return loaded;
        }
    }

    /// <summary>Returns a key that the checkpoint lists under a lease, with its value, or null if that version is lost.</summary>
    public LoadedRow? TakeLeased(byte[] key, long lease)
    {
        if (_newest.Remove(key, out Version? version) && version.Record.Lease == lease) return Load(version);

        // An older version without the lease may have been saved already.
        if (!_lost.MayBeOld(key)) _lost.Add(key, KeyLoss.Lost);
        return null;
    }

    /// <summary>Marks the remaining keys as possibly lost. Their lease no longer lists them, so a lost change has replaced or deleted them.</summary>
    public void Complete()
    {
        foreach (byte[] key in _newest.Keys) _lost.Add(key, KeyLoss.MayBeLost);
    }

    private bool TryAdd(ListedPage listed, int position)
    {
        if (PageReader.ReadSummary(_reads, listed.Head, out _) is not { } summary) return false;
        var page = new Page(listed.Head.Number, listed.Slots) { Head = listed.Head };
        foreach ((int slot, Row record) in PageReader.Rows(summary, page.Number, page.Slots, static slot => slot + 1).Index())
        {
            page.Add(record);
            _newest[record.Key.ToArray()] = new Version(record, page, slot, position, listed.IsAlive(slot) && !record.IsTombstone);
        }

        return true;
    }

    private LoadedRow? Load(Version version)
    {
        (Row record, Page page, int slot, int position, _) = version;
        if ((record.HasLongValue ? PageReader.ReadValue(_reads, page, slot, record) : record.Tail) is not { } value)
        {
            _lost.AddCorruptedPage(page.Head);
            _lost.Add(record.KeyBytes, KeyLoss.Lost);
            return null;
        }

        if (_mayLackChanges && position < _lastGap) _lost.Add(record.KeyBytes, KeyLoss.MayBeOld);
        return new LoadedRow(record, value);
    }

    /// <summary>A row of a summary. <c>Exists</c> is false for a deletion, and for a version that history has dropped.</summary>
    private sealed record Version(Row Record, Page Page, int Slot, int Position, bool Exists);
}
