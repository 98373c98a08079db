using DEngine.Core.Persistence;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Snapshots;

namespace DEngine.Storage.Pages;

/// <summary>
/// Writes the versions that are new since the last save, one page per step. It then cleans pages: the live versions of the emptiest page, and of any adjacent
/// pages that are worth it, move to a new page that replaces them.
/// </summary>
/// <param name="files">The directory's page files.</param>
/// <param name="volume">The volume, which is in use until this object is disposed of.</param>
/// <param name="notes">The lists of versions that were added and dropped between the previous capture and this one.</param>
/// <param name="state">The captured state. It needs no view, because only this thread retires pages.</param>
/// <param name="snapshotBytes">The bytes that the save writes in addition to the pages.</param>
internal sealed class PageSave(PageFiles files, PageVolume volume, VersionNotes notes, PublishedRoot state, long snapshotBytes) : IPageWriting
{
    /// <summary>
    /// The allowed dead bytes, in sixteenths of the live bytes. Under random overwrites, a page is then one third live when it is cleaned, so cleaning writes
    /// half a byte for each byte that is put. When disk space is short, much more cleaning is worthwhile.
    /// </summary>
    private const int DeadSixteenths = 10, DeadSixteenthsOnLowDisk = 1;

    /// <summary>
    /// When disk space is short, dead bytes may take at most the free space divided by this number. So nodes with equal disks become full at nearly the same
    /// write.
    /// </summary>
    private const int FreeSpaceDivisor = 4;

    /// <summary>
    /// A save that has moved more than this many times what it has written leaves the rest to the next save, because the log is waiting for it.
    /// </summary>
    private const int MovedFactorMax = 2, MovedPagesMin = 4;

    /// <summary>Pages below an eighth of the page size are merged when more than this many of them follow another small page.</summary>
    private const int SmallPagesMax = 16, SmallPageDivisor = 8;

    /// <summary>If reads fail for this many pages, cleaning stops until the next save.</summary>
    private const int UnreadablePagesMax = 64;

    private readonly long _movedBytesMax = (MovedFactorMax * (notes.KeptBytes + snapshotBytes))
        + (files.Options.Fill.Limits.Of(StepLimit.MovedPages, MovedPagesMin) * volume.PageBytes);

    /// <summary>The pages that could not be read because of an I/O error. This save cleans other pages, and the next save retries these.</summary>
    private readonly HashSet<Page> _unreadable = [];
    private VersionNotes? _notes = notes;
    private long _movedBytes;

    /// <summary>Whether a save would clean some of a state's pages if the disk has enough free space.</summary>
    public static bool IsCleaningDue(PageVolume volume, PageOptions options) =>
        volume.Pages.Where(page => !volume.HasLostIn(page))
            .Sum(static page => page.Bytes - page.LiveBytes) > DeadBytesMax(volume.Pages.Sum(static page => page.LiveBytes), options);

    public bool Step(bool isSpaceLow)
    {
        if (_notes is { } taken)
        {
            (_notes, volume.WantsSave) = (null, false);
            volume.Apply(taken, state.Rows);
            MarkMissing();

            // The tombstones of a large deletion may not fit. Writing some of them would leave the log no space for the compaction that drops them all.
            if (isSpaceLow && volume.UnwrittenBytes > 0 && !HasSpaceFor(volume.UnwrittenBytes, files.Options.Floors.LastSaves))
                throw new DiskFullException($"Not enough disk space to write {volume.UnwrittenBytes} bytes to the store's page files.");
        }

        if (volume.UnwrittenBytes > 0 && !isSpaceLow && !HasSpaceFor(Math.Min(volume.UnwrittenBytes, volume.PageBytes), files.Options.Floors.Saves))
            throw new DiskFullException("Not enough disk space to write one of the store's page files: the remaining space is reserved for the log.");
        if (volume.TryWriteNext() || TryClean(isSpaceLow)) return true;

        // Make the page names durable before the checkpoint lists them (K7), including the pages of a restore or of a failed save.
        if (volume.Pages.Count > 0) SnapshotFiles.SyncDirectory(files.Disk);
        return false;
    }

    public IEnumerable<byte[]> Manifest() => Pages.Manifest.Write(state.Changes.FirstRevision, volume.Pages, volume.Lost.LacksOnDisk);

    public void Dispose() => volume.Close();

    private static long DeadBytesMax(long liveBytes, PageOptions options) => Math.Max(liveBytes / 16 * DeadSixteenths, options.DeadBytesMin);

    private static double LiveShareOf(Page page) => (double)page.LiveBytes / page.Bytes;

    /// <summary>
    /// Marks the pages whose files are missing as corrupted, so that they are rewritten. A page that another program has deleted may still be readable
    /// through an open file or the cache, so the new checkpoint could otherwise list a file that does not exist.
    /// </summary>
    private void MarkMissing()
    {
        HashSet<string> names = volume.Pages.Count == 0 ? [] : [.. files.Disk.List()];
        foreach (Page page in volume.Pages.Where(page => !names.Contains(PageName.Of(page.Number)))) page.IsCorrupted = true;
    }

    private bool HasSpaceFor(long bytes, long floor) => files.Disk.FreeBytes - floor >= bytes;

    private bool TryClean(bool isSpaceLow)
    {
        if (volume.Pages.Count == 0) return false;

        // The space of cleaned pages is freed only by the checkpoint. So when disk space is short, all the cleaning of one save uses at most half of the space
        // that the checkpoint leaves.
        long free = files.Disk.FreeBytes, availableBytes = isSpaceLow ? (free - snapshotBytes - _movedBytes) / 2 : free - files.Options.Floors.Saves;
        List<Page> victims = volume.Pages.FirstOrDefault(page => page.IsCorrupted && CanMove(page)) is { } flawed
            ? [flawed]
            : Victims(isSpaceLow, free, availableBytes);
        long bytes = victims.Sum(static page => page.LiveBytes);
        if (bytes == 0) return false;
        if (bytes > availableBytes || _movedBytes >= _movedBytesMax)
        {
            // This checkpoint frees what has been moved, so the next save gets further.
            volume.WantsSave |= _movedBytes > 0;
            return false;
        }

        Page reading = victims[0];
        try
        {
            _movedBytes += bytes;
            volume.Merge(victims, victims.SelectMany(page => PageContents.Of(files.Reads, reading = page, () => state.Rows)));
            return true;
        }
        catch (StorageDamagedException failure)
        {
            if (failure.IsReadFailure)
            {
                _movedBytes -= bytes;
                _unreadable.Add(reading);
                return _unreadable.Count < UnreadablePagesMax;
            }

            // The volume has now recorded the corruption, and that page is skipped.
            foreach (Page page in victims.Where(volume.HasLostIn)) FindAllLostIn(page);
            return true;
        }
        catch (DiskFullException)
        {
            return false;
        }
    }

    /// <summary>Finds all lost values in a page, so that they are requested from the peers together, and not one with each save.</summary>
    private void FindAllLostIn(Page page)
    {
        int listed = volume.Lost.Count;
        foreach (Row record in PageContents.Of(files.Reads, page, () => state.Rows).TakeWhile(_ => listed < LostValues.ListedMax))
        {
            if (record.HasLongValue && !volume.TryVerify(page, record, files.Reads)) listed++;
        }
    }

    /// <summary>
    /// Selects adjacent pages to clean, whose live versions fit into one new page.
    /// They need no more than <paramref name="availableBytes"/>, unless every page with dead bytes does.
    /// </summary>
    private List<Page> Victims(bool isSpaceLow, long free, long availableBytes)
    {
        IReadOnlyList<Page> pages = volume.Pages;
        int[] sound = [.. Enumerable.Range(0, pages.Count).Where(at => CanMove(pages[at]))];
        long live = pages.Sum(static page => page.LiveBytes), dead = sound.Sum(at => pages[at].Bytes - pages[at].LiveBytes);
        if (dead > (isSpaceLow ? Math.Min(live / 16 * DeadSixteenthsOnLowDisk, free / FreeSpaceDivisor) : DeadBytesMax(live, files.Options)))
        {
            bool IsSparse(Page page) => LiveShareOf(page) <= (double)live / (live + dead);
            int emptiest = sound.MinBy(at => (pages[at].LiveBytes > availableBytes || !IsSparse(pages[at]), LiveShareOf(pages[at])));
            return Around(emptiest, availableBytes, page => IsSmall(page) || LiveShareOf(page) < (double)live / (live + dead));
        }

        int[] followers = Array.FindAll(sound, at => at > 0 && IsSmall(pages[at]) && IsSmall(pages[at - 1]) && CanMove(pages[at - 1]));
        bool areMany = followers.Length > files.Options.Fill.Limits.Of(StepLimit.SmallPages, SmallPagesMax);
        return areMany && Around(followers[^1], availableBytes, IsSmall) is [_, _, ..] small ? small : [];
    }

    private bool CanMove(Page page) => !volume.HasLostIn(page) && !_unreadable.Contains(page);

    private bool IsSmall(Page page) => page.LiveBytes < volume.PageBytes / SmallPageDivisor;

    /// <summary>Returns the page at a position and the adjacent pages that are worth moving, extending to the emptier side first.</summary>
    private List<Page> Around(int position, long availableBytes, Func<Page, bool> isWorthMoving)
    {
        IReadOnlyList<Page> pages = volume.Pages;
        (int first, int last, long bytes, int count) = (position, position, pages[position].LiveBytes, pages[position].LiveCount);
        while (Fits(first - 1) || Fits(last + 1))
        {
            bool takesEarlier = Fits(first - 1) && !(Fits(last + 1) && LiveShareOf(pages[last + 1]) < LiveShareOf(pages[first - 1]));
            Page taken = pages[takesEarlier ? --first : ++last];
            (bytes, count) = (bytes + taken.LiveBytes, count + taken.LiveCount);
        }

        return [.. pages.Take(first..(last + 1))];

        bool Fits(int at) => at >= 0 && at < pages.Count && pages[at] is var page
            && bytes + page.LiveBytes <= Math.Min(volume.PageBytes, availableBytes)
            && count + page.LiveCount <= Page.SlotsMax && isWorthMoving(page) && CanMove(page);
    }
}
