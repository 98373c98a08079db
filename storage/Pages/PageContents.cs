using DEngine.Core.Persistence;
using DEngine.Core.StateMachine.KeyValue;

namespace DEngine.Storage.Pages;

/// <summary>Finds the versions that are alive in a page, in order of address. The snapshots' thread.</summary>
internal static class PageContents
{
    /// <summary>From the page's summary, which has a checksum. Where that cannot be read, the slabs still have the rows.</summary>
    /// <param name="reads">Of the files.</param>
    /// <param name="page">Marked as flawed unless the file has the summary as it was written.</param>
    /// <param name="rows">Of a state that has the page. What that state has dropped may be left out.</param>
    public static IEnumerable<Row> Of(IPageReads reads, Page page, Func<SlabTable> rows)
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

        return summary is null ? FromSlabs(page, rows)
            : PageReader.Rows(summary, page.Number, page.Slots, page.AddressOf).Where((_, slot) => page.IsAlive(slot)).Select(row => WithValueInMemory(row, rows()));
    }

    /// <summary>A value that is still in its slab needs no read, and repairs a damaged one.</summary>
    private static Row WithValueInMemory(Row paged, SlabTable rows) =>
        paged.HasLongValue && rows.Find(paged.Address) is { } kept && kept.TryGetValue(out _) && kept.Encoded.SequenceEqual(paged.Encoded) ? kept : paged;

    private static IEnumerable<Row> FromSlabs(Page page, Func<SlabTable> rows)
    {
        for (int slot = 0; slot < page.Slots; slot++)
        {
            if (page.IsAlive(slot) && rows().Find(page.AddressOf(slot)) is { } row) yield return row;
        }
    }
}
