using DEngine.Core.Persistence;
using DEngine.Core.StateMachine.KeyValue;

namespace DEngine.Storage.Pages;

/// <summary>Finds the versions that are alive in a page, in order of address. The snapshots' thread.</summary>
internal static class PageContents
{
    /// <summary>From the page's summary. Where that cannot be read, the index still knows them, at the price of a walk over all of it.</summary>
    /// <param name="reads">Of the files.</param>
    /// <param name="page">Marked as flawed unless the file has the summary as it was written.</param>
    /// <param name="state">Held. What it has dropped may be left out.</param>
    public static IEnumerable<KeyValueRecord> Of(IPageReads reads, Page page, Func<PublishedRoot> state)
    {
        byte[]? summary = null;
        try
        {
            summary = PageReader.ReadSummary(reads, page.Head, out bool isFlawed);
            if (isFlawed) page.IsFlawed = true;
        }
        catch (StorageDamagedException failure) when (failure.IsReadFailure)
        {
            // The page is not flawed for that.
        }

        return summary is null ? VersionsOf(state()).Where(record => page.HasAlive(record.Address)).DistinctBy(static record => record.Address).OrderBy(static record => record.Address)
            : PageReader.Rows(summary, page.Number, page.Slots, page.AddressOf).Where((_, slot) => page.IsAlive(slot));
    }

    private static IEnumerable<KeyValueRecord> VersionsOf(PublishedRoot state)
    {
        foreach (KeyValueRecord record in TreeReader.Range(state.Tree, KeyRange.All)) yield return record;
        for (int i = 0; i < state.Changes.Count; i++)
        {
            (KeyValueRecord record, KeyValueRecord? replaced) = state.Changes[i];
            yield return record;
            if (replaced is not null) yield return replaced;
        }
    }
}
