using DEngine.Protocol.Primitives;

namespace DEngine.Storage.Pages;

/// <summary>
/// The pages of one state in address order, which is the order of its changes. Only adjacent pages are merged, so the page of an address can be found by binary
/// search, and cleaning changes nothing in the index. Only the snapshot thread changes the list, and any thread may search it.
/// </summary>
/// <param name="files">Keeps a released page until its readers are done.</param>
internal sealed class PageList(PageFiles files)
{
    private volatile Page[] _pages = [];

    /// <summary>
    /// The retired pages that readers of older states may still need. The newest comes first, because an older copy of a version may be deleted before a newer
    /// one.
    /// </summary>
    private volatile Page[] _retired = [];

    public IReadOnlyList<Page> All => _pages;

    /// <returns>The page, or null if the version is not in a page yet, or no longer is.</returns>
    public Page? Find(long address, out int slot)
    {
        Page[] pages = _pages;
        int low = 0;
        for (int high = pages.Length; low < high;)
        {
            int middle = (low + high) >>> 1;
            if (pages[middle].FirstAddress <= address) low = middle + 1;
            else high = middle;
        }

        if (low > 0 && (slot = pages[low - 1].SlotOf(address)) >= 0) return pages[low - 1];
        foreach (Page page in _retired)
        {
            if ((slot = page.SlotOf(address)) >= 0) return page;
        }

        slot = -1;
        return null;
    }

    public void Add(Page page)
    {
        long lastAddress = _pages is [.., var last] ? last.AddressOf(last.Slots - 1) : 0;
        Invariant.Holds(page.FirstAddress > lastAddress, "pages are in order of address (K7)", page.FirstAddress, lastAddress);
        files.Hold(page);
        _pages = [.. _pages, page];
    }

    /// <param name="neighbours">The adjacent pages to replace, in order.</param>
    /// <param name="page">The new page, which has all their live versions.</param>
    public void Replace(List<Page> neighbours, Page page)
    {
        files.Hold(page);
        int first = Array.IndexOf(_pages, neighbours[0]);
        bool areNeighbours = first >= 0 && _pages.Skip(first).Take(neighbours.Count).SequenceEqual(neighbours);
        Invariant.Holds(areNeighbours, "only adjacent pages are merged (K7)", first, neighbours.Count);
        long liveBytes = neighbours.Sum(static merged => merged.LiveBytes);
        Invariant.Holds(page.LiveBytes == liveBytes, "cleaning moves every live version (K7)", page.LiveBytes, liveBytes);
        Retire(neighbours, [.. _pages[..first], page, .. _pages[(first + neighbours.Count)..]]);
    }

    /// <summary>Releases the pages that have no live versions.</summary>
    public void RetireEmpty() => Retire([.. _pages.Where(static page => page.LiveCount == 0)], [.. _pages.Where(static page => page.LiveCount > 0)]);

    public void RetireAll() => files.Retire(_pages, static _ => { });

    private void Retire(List<Page> pages, Page[] rest)
    {
        // Update the lists in this order, so that a reader finds each version in one of the two.
        _retired = [.. pages, .. _retired];
        _pages = rest;
        files.Retire(pages, unread => _retired = Array.FindAll(_retired, page => page != unread));
    }
}
