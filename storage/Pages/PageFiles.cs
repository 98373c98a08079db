using System.Collections.Concurrent;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Disk;
using DEngine.Storage.Snapshots;

namespace DEngine.Storage.Pages;

/// <summary>
/// Tracks the page files in a directory, and what needs each of them: states in memory, their views, and the checkpoints on disk. A file that none of them
/// needs is deleted (K7). Use it only on the snapshot thread or during startup, unless a member says otherwise.
/// </summary>
/// <param name="disk">The disk, which the caller still owns.</param>
/// <param name="reads">Reads the page files. The caller still owns it.</param>
/// <param name="options">The sizes.</param>
internal sealed class PageFiles(IDisk disk, IPageReads reads, PageOptions options)
{
    private const int SmallestPageDivisor = 16;

    /// <summary>The number of states that hold each page, by page number.</summary>
    private readonly Dictionary<long, int> _holders = [];
    private readonly SortedSet<long> _unheld = [];
    private readonly ConcurrentQueue<PageVolume> _closed = new();

    /// <summary>The pages that their states have released, and that a view may still need.</summary>
    private readonly List<Retired> _retired = [];

    private long _nextNumber = 1;
    private long _firstNumberOfIncarnation = 1;
    private volatile bool _isSweepDue;

    public IDisk Disk => disk;

    public IPageReads Reads => reads;

    public PageOptions Options => options;

    public PageWriter Writer { get; } = new(disk, options.PortionBytes);

    public OpenViews Views { get; } = new();

    /// <summary>The checkpoints on disk, keyed by their last entry, with the size of each page that they list.</summary>
    public Dictionary<LogPosition, Dictionary<long, long>> Checkpoints { get; } = [];

    /// <summary>The manifest of the checkpoint that is being written, or that may have been written.</summary>
    public Manifest? Writing { get; set; }

    /// <summary>Called when a state has taken a page. The simulator uses it.</summary>
    public Action<Page>? OnHeld { get; init; }

    /// <summary>Whether startup is loading a snapshot.</summary>
    public bool IsStarting { get; set; }

    /// <summary>Receives the number of a checkpoint's pages that have been loaded, and their total.</summary>
    public Action<long, long>? OnLoading { get; init; }

    /// <summary>Whether a sweep is needed. Thread-safe.</summary>
    public bool IsSweepDue => _isSweepDue || !_closed.IsEmpty;

    /// <summary>
    /// Scans the directory, and deletes scratch files. It deletes no page yet, because the checkpoint that lists a page may be missing only until an operator
    /// restores it.
    /// </summary>
    public void Open()
    {
        foreach (string name in disk.List())
        {
            if (PageName.IsScratch(name)) disk.Delete(name);
            else if (PageName.TryParse(name, out long number)) _unheld.Add(number);
        }

        _isSweepDue = _unheld.Count > 0;
        _firstNumberOfIncarnation = _nextNumber = Checkpoints.Values.SelectMany(static pages => pages.Keys).Concat(_unheld).Append(0).Max() + 1;
    }

    public long NextNumber() => _nextNumber++;

    public void Hold(Page page)
    {
        _holders[page.Number] = _holders.GetValueOrDefault(page.Number) + 1;
        _unheld.Remove(page.Number);
        OnHeld?.Invoke(page);
    }

    /// <summary>Records that a state has released pages, which its readers may still need.</summary>
    public void Retire(IReadOnlyList<Page> pages, Action<Page> onUnread)
    {
        if (pages.Count == 0) return;
        _isSweepDue = true;

        // A small page counts as a minimum fraction of a full one, so that views cannot retain too many pages.
        foreach (Page page in pages)
            _retired.Add(
                new Retired(page, Views.Retire(Math.Max(page.Head.FileBytes, options.PageBytes / SmallestPageDivisor), page.OldestRevision), onUnread));
    }

    /// <summary>Called when a state is no longer being published, built or saved. Thread-safe.</summary>
    public void OnClosed(PageVolume volume) => _closed.Enqueue(volume);

    public void OnSnapshotGone() => _isSweepDue |= _unheld.Count > 0;

    public void Sweep()
    {
        while (_closed.TryDequeue(out PageVolume? volume)) volume.RetireAll();
        _ = _retired.RemoveAll(TryRelease);
        _isSweepDue = _retired.Count > 0;
        foreach (LogPosition last in Checkpoints.Keys.Where(last => !IsKept(last)).ToArray()) Checkpoints.Remove(last);
        foreach (long page in _unheld.Where(page => !IsListedInCheckpoint(page)).ToArray())
        {
            Delete(page);
            _unheld.Remove(page);
        }
    }

    /// <summary>
    /// Deletes the scratch files, and the pages created since startup that no checkpoint lists, because release 0.2.0 would never delete them. Call it at
    /// shutdown, when no other thread is left.
    /// </summary>
    public void DeleteScratch()
    {
        foreach (long page in _holders.Keys.Concat(_unheld).Where(page => page >= _firstNumberOfIncarnation && !IsListedInCheckpoint(page)).Order())
            Delete(page);
        foreach (string name in disk.List().Where(PageName.IsScratch)) disk.Delete(name);
    }

    private bool TryRelease(Retired retired)
    {
        if (Views.IsNeeded(retired.LastView, retired.Page.OldestRevision)) return false;
        retired.OnUnread(retired.Page);
        if (--_holders[retired.Page.Number] == 0 && _holders.Remove(retired.Page.Number)) _unheld.Add(retired.Page.Number);
        return true;
    }

    /// <summary>
    /// Whether a checkpoint's pages must be kept. A checkpoint that was set aside because of a single bad page may be the last copy of all the others, until
    /// there is a newer checkpoint.
    /// </summary>
    private bool IsKept(LogPosition last) => disk.Exists(SnapshotName.Of(last))
        || (disk.Exists(SnapshotName.Corrupted(last)) && !Checkpoints.Keys.Any(other => other.Index > last.Index && disk.Exists(SnapshotName.Of(other))));

    private bool IsListedInCheckpoint(long page) =>
        Checkpoints.Values.Any(pages => pages.ContainsKey(page)) || Writing?.Pages.Exists(listed => listed.Head.Number == page) == true;

    private void Delete(long page)
    {
        reads.Close(page);
        disk.Delete(PageName.Of(page));
    }

    private sealed record Retired(Page Page, long LastView, Action<Page> OnUnread);

    /// <summary>Returns the pages of a checkpoint one by one, and calls <see cref="OnLoading"/> before each.</summary>
    public IEnumerable<ListedPage> PagesToLoad(Manifest manifest)
    {
        for (int page = 0; page < manifest.Pages.Count; page++)
        {
            OnLoading?.Invoke(page, manifest.Pages.Count);
            yield return manifest.Pages[page];
        }
    }
}
