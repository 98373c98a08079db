using System.Collections.Concurrent;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Disk;
using DEngine.Storage.Snapshots;

namespace DEngine.Storage.Pages;

/// <summary>
/// The files of pages in a directory, and who needs each: states in memory, their views, and the checkpoints on disk. A file that none of them needs is
/// deleted (K7). The snapshots' thread, or the start, unless a member says otherwise.
/// </summary>
/// <param name="disk">Stays the caller's.</param>
/// <param name="reads">The same.</param>
/// <param name="options">The sizes.</param>
internal sealed class PageFiles(IDisk disk, IPageReads reads, PageOptions options)
{
    private const int SmallestShare = 16;

    /// <summary>By number, how many states have the page.</summary>
    private readonly Dictionary<long, int> _holders = [];
    private readonly SortedSet<long> _unheld = [];
    private readonly ConcurrentQueue<PageVolume> _closed = new();

    /// <summary>Given up by their states, and perhaps still needed by a view.</summary>
    private readonly List<Retired> _retired = [];

    private long _nextNumber = 1;
    private long _firstOfLife = 1;
    private volatile bool _isSweepDue;

    public IDisk Disk => disk;

    public IPageReads Reads => reads;

    public PageOptions Options => options;

    public PageWriter Writer { get; } = new(disk, options.PortionBytes);

    public OpenViews Views { get; } = new();

    /// <summary>By their last entry: the checkpoints on disk, and the size of each page that they name.</summary>
    public Dictionary<LogPosition, Dictionary<long, long>> Checkpoints { get; } = [];

    /// <summary>What the checkpoint names that is being written, or may have been.</summary>
    public Manifest? Writing { get; set; }

    /// <summary>For the simulator: a state has taken a page.</summary>
    public Action<Page>? OnHeld { get; init; }

    /// <summary>A start is loading a snapshot.</summary>
    public bool IsStarting { get; set; }

    /// <summary>Told how many pages of a checkpoint have been loaded, and how many the checkpoint has.</summary>
    public Action<long, long>? OnLoading { get; init; }

    /// <summary>Any thread.</summary>
    public bool IsSweepDue => _isSweepDue || !_closed.IsEmpty;

    /// <summary>Deletes no page yet: the checkpoint that names it may be missing only until an operator puts it back.</summary>
    public void Open()
    {
        foreach (string name in disk.List())
        {
            if (PageName.IsScratch(name)) disk.Delete(name);
            else if (PageName.TryParse(name, out long number)) _unheld.Add(number);
        }

        _isSweepDue = _unheld.Count > 0;
        _firstOfLife = _nextNumber = Checkpoints.Values.SelectMany(static pages => pages.Keys).Concat(_unheld).Append(0).Max() + 1;
    }

    public long NextNumber() => _nextNumber++;

    public void Hold(Page page)
    {
        _holders[page.Number] = _holders.GetValueOrDefault(page.Number) + 1;
        _unheld.Remove(page.Number);
        OnHeld?.Invoke(page);
    }

    /// <summary>A state has given pages up, which its readers may still need.</summary>
    public void Retire(IReadOnlyList<Page> pages, Action<Page> onUnread)
    {
        if (pages.Count == 0) return;
        _isSweepDue = true;

        // A small page counts as a part of a whole one, so that views cannot keep too many.
        foreach (Page page in pages)
            _retired.Add(new Retired(page, Views.Retire(Math.Max(page.Head.FileBytes, options.PageBytes / SmallestShare), page.OldestRevision), onUnread));
    }

    /// <summary>The state is no longer published, built or saved. Any thread.</summary>
    public void OnClosed(PageVolume volume) => _closed.Enqueue(volume);

    public void OnSnapshotGone() => _isSweepDue |= _unheld.Count > 0;

    public void Sweep()
    {
        while (_closed.TryDequeue(out PageVolume? volume)) volume.RetireAll();
        _ = _retired.RemoveAll(TryRelease);
        _isSweepDue = _retired.Count > 0;
        foreach (LogPosition last in Checkpoints.Keys.Where(last => !IsKept(last)).ToArray()) Checkpoints.Remove(last);
        foreach (long page in _unheld.Where(page => !IsNamed(page)).ToArray())
        {
            Delete(page);
            _unheld.Remove(page);
        }
    }

    /// <summary>At a stop, when no other thread is left: the pages of this life that no checkpoint names are scratch, which release 0.2.0 would leave for good.</summary>
    public void DeleteScratch()
    {
        foreach (long page in _holders.Keys.Concat(_unheld).Where(page => page >= _firstOfLife && !IsNamed(page)).Order()) Delete(page);
        foreach (string name in disk.List().Where(PageName.IsScratch)) disk.Delete(name);
    }

    private bool TryRelease(Retired retired)
    {
        if (Views.IsNeeded(retired.LastView, retired.Page.OldestRevision)) return false;
        retired.OnUnread(retired.Page);
        if (--_holders[retired.Page.Number] == 0 && _holders.Remove(retired.Page.Number)) _unheld.Add(retired.Page.Number);
        return true;
    }

    /// <summary>One that was set aside for a single bad page may be the last copy of all the others, until there is a newer one.</summary>
    private bool IsKept(LogPosition last) => disk.Exists(SnapshotName.Of(last))
        || (disk.Exists(SnapshotName.Damaged(last)) && !Checkpoints.Keys.Any(other => other.Index > last.Index && disk.Exists(SnapshotName.Of(other))));

    private bool IsNamed(long page) =>
        Checkpoints.Values.Any(pages => pages.ContainsKey(page)) || Writing?.Pages.Exists(listed => listed.Head.Number == page) == true;

    private void Delete(long page)
    {
        reads.Close(page);
        disk.Delete(PageName.Of(page));
    }

    private sealed record Retired(Page Page, long LastView, Action<Page> OnUnread);

    /// <summary>Gives the pages of a checkpoint one by one, and tells <see cref="OnLoading"/> before each.</summary>
    public IEnumerable<ListedPage> PagesToLoad(Manifest manifest)
    {
        for (int page = 0; page < manifest.Pages.Count; page++)
        {
            OnLoading?.Invoke(page, manifest.Pages.Count);
            yield return manifest.Pages[page];
        }
    }
}
