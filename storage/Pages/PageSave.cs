using DEngine.Core.Persistence;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Storage.Snapshots;

namespace DEngine.Storage.Pages;

/// <summary>
/// Writes the versions that are new since the last save, a page in each step. Then it cleans: what is alive in the emptiest pages moves to new ones. The pages
/// of history stay where they are, because their order is that of the changes, and all in them is alive.
/// </summary>
/// <param name="files">Of the directory.</param>
/// <param name="volume">Used until this is disposed of.</param>
/// <param name="notes">Taken with the capture.</param>
/// <param name="firstRevision">Of the oldest change in the captured state.</param>
/// <param name="snapshotBytes">What the save writes beside the pages.</param>
internal sealed class PageSave(PageFiles files, PageVolume volume, VersionNotes notes, long firstRevision, long snapshotBytes) : IPageWriting
{
    /// <summary>
    /// Dead bytes may be so many sixteenths of the live ones. Under random overwrites a page is then a third alive when it is cleaned, so cleaning writes half
    /// a byte for each byte put. A short disk is worth much more work.
    /// </summary>
    private const int DeadShare = 10, DeadShareOnShortDisk = 1;

    /// <summary>A save that moves more than so many times what it has written leaves the rest to the next one, for the log waits for it.</summary>
    private const int MovedShareMax = 2, MovedPagesMin = 4;

    /// <summary>Pages below an eighth of the size are put together when there are more than so many.</summary>
    private const int SmallPagesMax = 16, SmallShare = 8;

    private readonly long _movedBytesMax = (MovedShareMax * (notes.KeptBytes + snapshotBytes)) + (MovedPagesMin * volume.PageBytes);
    private VersionNotes? _notes = notes;
    private long _movedBytes;

    public bool Step(bool isRoomShort)
    {
        if (_notes is { } taken)
        {
            (_notes, volume.WantsSave) = (null, false);
            volume.Apply(taken);
            MarkMissing();
        }

        if (volume.UnwrittenBytes > 0 && !isRoomShort && !HasRoomFor(Math.Min(volume.UnwrittenBytes, volume.PageBytes), files.Options.ReserveBytes))
            throw new DiskFullException("No room for a page beside the log's reserve.");
        if (volume.TryWriteNext() || TryClean(isRoomShort)) return true;
        volume.RetireEmpty();

        // Before the checkpoint names them (K7); also those of a restore, or of a save that failed.
        if (volume.Pages.Count > 0) SnapshotFiles.SyncDirectory(files.Disk);
        return false;
    }

    public IEnumerable<byte[]> Manifest() => Pages.Manifest.Write(firstRevision, volume.Pages, volume.HasLostIn);

    public void Dispose() => volume.Close();

    private static List<KeyValueRecord> AliveIn(IEnumerable<Page> pages) => [.. pages.SelectMany(static page => page.Records).OfType<KeyValueRecord>()];

    /// <summary>A page that another program has deleted may still be open or cached. No checkpoint is to name it unnoticed.</summary>
    private void MarkMissing()
    {
        HashSet<string> names = volume.Pages.Count == 0 ? [] : [.. files.Disk.List()];
        foreach (Page page in volume.Pages.Where(page => !names.Contains(PageName.Of(page.Number)))) page.IsFlawed = true;
    }

    private bool HasRoomFor(long bytes, long reserve) => files.Disk.FreeBytes - reserve >= bytes;

    private bool TryClean(bool isRoomShort)
    {
        List<Page> candidates = volume.Pages.FindAll(page => page.LiveCount > 0 && !volume.HasLostIn(page));
        Page? flawed = candidates.Find(static page => page.IsFlawed);
        List<Page> victims = flawed is not null ? [flawed] : Victims(candidates.FindAll(page => page.NewestRevision < firstRevision), isRoomShort);
        long bytes = victims.Sum(static page => page.LiveBytes);

        // Half of a short disk's room stays for the checkpoint, without which nothing that was cleaned comes back.
        if (bytes == 0 || !(isRoomShort ? HasRoomFor(2 * bytes, reserve: 0) : HasRoomFor(bytes, files.Options.ReserveBytes))) return false;
        if (_movedBytes >= _movedBytesMax)
        {
            volume.WantsSave = true;
            return false;
        }

        try
        {
            _movedBytes += bytes;
            volume.Move(volume.Pages.IndexOf(victims[0]), AliveIn(victims));
            return true;
        }
        catch (StorageDamagedException)
        {
            // The volume knows of the damage now, and that page is left alone.
            return true;
        }
        catch (DiskFullException)
        {
            return false;
        }
    }

    /// <summary>As many as fit into one new page.</summary>
    private List<Page> Victims(List<Page> old, bool isRoomShort)
    {
        long live = volume.Pages.Sum(static page => page.LiveBytes), dead = old.Sum(static page => page.Bytes - page.LiveBytes);
        long excess = dead - (isRoomShort ? live / 16 * DeadShareOnShortDisk : Math.Max(live / 16 * DeadShare, files.Options.DeadBytesMin));
        List<Page> small = old.FindAll(page => page.Bytes < volume.PageBytes / SmallShare);
        IEnumerable<Page> choice = excess > 0 ? old.Where(static page => page.LiveCount < page.Records.Length).OrderBy(static page => (double)page.LiveBytes / page.Bytes)
            : small.Count > SmallPagesMax ? small : [];
        List<Page> victims = [];
        (long bytes, int count) = (0, 0);
        foreach (Page page in choice)
        {
            (bytes, count) = (bytes + page.LiveBytes, count + page.LiveCount);
            if (victims.Count > 0 && (bytes > volume.PageBytes || count > PagePlace.SlotsMax)) break;
            victims.Add(page);
        }

        return victims;
    }
}
