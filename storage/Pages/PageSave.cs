using DEngine.Core.Persistence;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Snapshots;

namespace DEngine.Storage.Pages;

/// <summary>
/// Writes the versions that are new since the last save, a page in each step. Then it cleans: what is alive in the emptiest page, and in such of its
/// neighbours as are worth it, moves to a new one in their place.
/// </summary>
/// <param name="files">Of the directory.</param>
/// <param name="volume">Used until this is disposed of.</param>
/// <param name="notes">Taken with the capture.</param>
/// <param name="state">The captured one. It needs no view, for only this thread retires pages.</param>
/// <param name="snapshotBytes">What the save writes beside the pages.</param>
internal sealed class PageSave(PageFiles files, PageVolume volume, VersionNotes notes, PublishedRoot state, long snapshotBytes) : IPageWriting
{
    /// <summary>
    /// Dead bytes may be so many sixteenths of the live ones. Under random overwrites a page is then a third alive when it is cleaned, so cleaning writes half
    /// a byte for each byte put. A short disk is worth much more work.
    /// </summary>
    private const int DeadShare = 10, DeadShareOnShortDisk = 1;

    /// <summary>On a short disk dead bytes take at most this part of the free space. So nodes with equal disks become full at nearly the same write.</summary>
    private const int FreeShare = 4;

    /// <summary>A save that moves more than so many times what it has written leaves the rest to the next one, for the log waits for it.</summary>
    private const int MovedShareMax = 2, MovedPagesMin = 4;

    /// <summary>Pages below an eighth of the size are put together when more than so many of them follow another.</summary>
    private const int SmallPagesMax = 16, SmallShare = 8;

    /// <summary>A disk that fails for so many pages is left alone until the next save.</summary>
    private const int UnreadablePagesMax = 64;

    private readonly long _movedBytesMax = (MovedShareMax * (notes.KeptBytes + snapshotBytes))
        + (files.Options.Fill.Limits.Of(StepLimit.MovedPages, MovedPagesMin) * volume.PageBytes);

    /// <summary>Pages that the system has refused to read. This save cleans others, and the next one tries them again.</summary>
    private readonly HashSet<Page> _unreadable = [];
    private VersionNotes? _notes = notes;
    private long _movedBytes;

    /// <summary>Whether a save would clean some of a state's pages, on a disk that has room.</summary>
    public static bool IsCleaningDue(PageVolume volume, PageOptions options) =>
        volume.Pages.Where(page => !volume.HasLostIn(page)).Sum(static page => page.Bytes - page.LiveBytes) > DeadBytesMax(volume.Pages.Sum(static page => page.LiveBytes), options);

    public bool Step(bool isRoomShort)
    {
        if (_notes is { } taken)
        {
            (_notes, volume.WantsSave) = (null, false);
            volume.Apply(taken, state.Rows);
            MarkMissing();

            // The tombstones of a large deletion may not fit. Writing some would leave the log no room for the compaction that drops them all.
            if (isRoomShort && volume.UnwrittenBytes > 0 && !HasRoomFor(volume.UnwrittenBytes, files.Options.Floors.LastSaves))
                throw new DiskFullException($"Not enough disk space to write {volume.UnwrittenBytes} bytes to the store's page files.");
        }

        if (volume.UnwrittenBytes > 0 && !isRoomShort && !HasRoomFor(Math.Min(volume.UnwrittenBytes, volume.PageBytes), files.Options.Floors.Saves))
            throw new DiskFullException("Not enough disk space to write one of the store's page files: the remaining space is reserved for the log.");
        if (volume.TryWriteNext() || TryClean(isRoomShort)) return true;

        // Before the checkpoint names them (K7); also those of a restore, or of a save that failed.
        if (volume.Pages.Count > 0) SnapshotFiles.SyncDirectory(files.Disk);
        return false;
    }

    public IEnumerable<byte[]> Manifest() => Pages.Manifest.Write(state.Changes.FirstRevision, volume.Pages, volume.Lost.LacksOnDisk);

    public void Dispose() => volume.Close();

    private static long DeadBytesMax(long liveBytes, PageOptions options) => Math.Max(liveBytes / 16 * DeadShare, options.DeadBytesMin);

    private static double LiveShareOf(Page page) => (double)page.LiveBytes / page.Bytes;

    /// <summary>A page that another program has deleted may still be open or cached. No checkpoint is to name it unnoticed.</summary>
    private void MarkMissing()
    {
        HashSet<string> names = volume.Pages.Count == 0 ? [] : [.. files.Disk.List()];
        foreach (Page page in volume.Pages.Where(page => !names.Contains(PageName.Of(page.Number)))) page.IsFlawed = true;
    }

    private bool HasRoomFor(long bytes, long floor) => files.Disk.FreeBytes - floor >= bytes;

    private bool TryClean(bool isRoomShort)
    {
        if (volume.Pages.Count == 0) return false;

        // The room of cleaned pages comes back only with the checkpoint. So on a short disk all cleaning of one save takes at most half of what that leaves.
        long free = files.Disk.FreeBytes, room = isRoomShort ? (free - snapshotBytes - _movedBytes) / 2 : free - files.Options.Floors.Saves;
        List<Page> victims = volume.Pages.FirstOrDefault(page => page.IsFlawed && CanMove(page)) is { } flawed ? [flawed] : Victims(isRoomShort, free, room);
        long bytes = victims.Sum(static page => page.LiveBytes);
        if (bytes == 0) return false;
        if (bytes > room || _movedBytes >= _movedBytesMax)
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

            // The volume knows of the damage now, and that page is left alone.
            foreach (Page page in victims.Where(volume.HasLostIn)) FindAllLostIn(page);
            return true;
        }
        catch (DiskFullException)
        {
            return false;
        }
    }

    /// <summary>So that the peers are asked for them at once, and not for one with each save.</summary>
    private void FindAllLostIn(Page page)
    {
        int listed = volume.Lost.Count;
        foreach (Row record in PageContents.Of(files.Reads, page, () => state.Rows).TakeWhile(_ => listed < LostValues.ListedMax))
        {
            if (record.HasLongValue && !volume.TryVerify(page, record, files.Reads)) listed++;
        }
    }

    /// <summary>Neighbours that fit into one new page. They take no more than the room, unless every page with dead bytes does.</summary>
    private List<Page> Victims(bool isRoomShort, long free, long room)
    {
        IReadOnlyList<Page> pages = volume.Pages;
        int[] sound = [.. Enumerable.Range(0, pages.Count).Where(at => CanMove(pages[at]))];
        long live = pages.Sum(static page => page.LiveBytes), dead = sound.Sum(at => pages[at].Bytes - pages[at].LiveBytes);
        if (dead > (isRoomShort ? Math.Min(live / 16 * DeadShareOnShortDisk, free / FreeShare) : DeadBytesMax(live, files.Options)))
        {
            bool IsSparse(Page page) => LiveShareOf(page) <= (double)live / (live + dead);
            int emptiest = sound.MinBy(at => (pages[at].LiveBytes > room || !IsSparse(pages[at]), LiveShareOf(pages[at])));
            return Around(emptiest, room, page => IsSmall(page) || LiveShareOf(page) < (double)live / (live + dead));
        }

        int[] followers = Array.FindAll(sound, at => at > 0 && IsSmall(pages[at]) && IsSmall(pages[at - 1]) && CanMove(pages[at - 1]));
        bool areMany = followers.Length > files.Options.Fill.Limits.Of(StepLimit.SmallPages, SmallPagesMax);
        return areMany && Around(followers[^1], room, IsSmall) is [_, _, ..] small ? small : [];
    }

    private bool CanMove(Page page) => !volume.HasLostIn(page) && !_unreadable.Contains(page);

    private bool IsSmall(Page page) => page.LiveBytes < volume.PageBytes / SmallShare;

    /// <summary>The page at a position, and on each side those that are worth moving, the emptier side first.</summary>
    private List<Page> Around(int position, long room, Func<Page, bool> isWorthMoving)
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
            && bytes + page.LiveBytes <= Math.Min(volume.PageBytes, room) && count + page.LiveCount <= Page.SlotsMax && isWorthMoving(page) && CanMove(page);
    }
}
