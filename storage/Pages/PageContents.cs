using DEngine.Core.Persistence;
using DEngine.Core.StateMachine.KeyValue;

namespace DEngine.Storage.Pages;

/// <summary>Finds the live versions in a page, in address order. Use it only on the snapshot thread.</summary>
internal static class PageContents
{
    /// <summary>
    /// Returns the live versions from the page's summary, which has a checksum. If the summary cannot be read, the rows come from the slabs instead.
    /// </summary>
    /// <param name="reads">Reads the page files.</param>
    /// <param name="page">The page. It is marked as corrupted if its summary is missing or differs from what was written.</param>
    /// <param name="rows">The rows of a state that has the page. Versions that this state has dropped may be omitted.</param>
    public static IEnumerable<Row> Of(IPageReads reads, Page page, Func<SlabTable> rows)
    {
        byte[]? summary = null;
        try
        {
            summary = PageReader.ReadSummary(reads, page.Head, out bool isFlawed);
            if (isFlawed) page.IsCorrupted = true;
        }
        catch (StorageDamagedException failure) when (failure.IsReadFailure)
        {
            // A read error does not show that the page is corrupted, so the page is not marked.
        }

        return summary is null ? FromSlabs(page, rows)
            : PageReader.Rows(summary, page.Number, page.Slots, page.AddressOf)
                .Where((_, slot) => page.IsAlive(slot)).Select(row => WithValueInMemory(row, rows()));
    }

    /// <summary>Prefers the row in the slab if it still has the value, which saves a read and repairs a corrupted value.</summary>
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
