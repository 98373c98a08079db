using DEngine.Core.Persistence;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Invariants;
using DEngine.Simulation.World.Disks;
using DEngine.Storage.Pages;
using DEngine.Testing.Disk;

namespace DEngine.Simulation.World.Nodes;

/// <summary>The paged store of one incarnation of a node, with the checks of its guarantees (K6, K7).</summary>
internal sealed class SimulatedPages : IPageReads
{
    private readonly NodeId _node;
    private readonly SimulatedDisk _disk;
    private readonly DiskPageReads _reads;
    private readonly HashSet<long> _corruptedPages;
    private bool _isFaultless;

    /// <param name="node">The node to name in messages.</param>
    /// <param name="disk">The node's disk.</param>
    /// <param name="options">The page and cache sizes.</param>
    /// <param name="hit">The pages that a fault has affected, which the node may fail to read.</param>
    public SimulatedPages(NodeId node, SimulatedDisk disk, PageOptions options, HashSet<long> hit)
    {
        (_node, _disk, _reads, _corruptedPages) = (node, disk, new DiskPageReads(disk), hit);
        Copies = new PageCopies(disk);
        Files = new PageFiles(disk, this, options) { OnHeld = Copies.Copy };
        Store = new PagedStore(Files);
    }

    public PageFiles Files { get; }

    public PagedStore Store { get; }

    public PageCopies Copies { get; }

    public BadSectors Sectors { get; init; } = new();

    /// <summary>Actions that each write out a backup whose capture pins pages.</summary>
    public List<Action> Backups { get; } = [];

    /// <summary>Whether the event loop is in a pass, during which it must not wait for the disk.</summary>
    public bool IsOnLoop { get; set; }

    /// <summary>Whether the node has started. A page that is missing from then on has been deleted too early.</summary>
    public bool HasStarted { get; set; }

    /// <summary>Whether a fault has affected the most recently read page.</summary>
    public bool WasLastReadPageCorrupted { get; private set; }

    public int Read(long page, long offset, Span<byte> bytes)
    {
        WasLastReadPageCorrupted = _corruptedPages.Contains(page);
        if (IsOnLoop) throw new ViolationException($"PAGE {_node} reads a page on its loop");
        if (HasStarted && !_corruptedPages.Contains(page) && !_disk.Shown().Contains(PageName.Of(page)))
            throw new ViolationException($"PAGE {_node} has deleted page {page}, but a reader needs it");
        return _isFaultless ? Copies.Read(page, offset, bytes) : _reads.Read(page, offset, bytes);
    }

    /// <summary>Runs a function whose reads encounter no faults and no corruption. The files that they read must still exist.</summary>
    public T WithoutFaults<T>(Func<T> read)
    {
        (bool wasOnLoop, IsOnLoop, _isFaultless) = (IsOnLoop, false, true);
        T result = read();
        (IsOnLoop, _isFaultless) = (wasOnLoop, false);
        return result;
    }

    /// <summary>Writes out all pending backups. It is called when the process ends, or when the faults end.</summary>
    public void FinishBackups()
    {
        Backups.ForEach(write => write());
        Backups.Clear();
    }

    /// <summary>Reads a key of the newest state from the disk, as a caller's thread does.</summary>
    /// <returns>False if the value is corrupted, in which case the caller gets an error.</returns>
    public bool TryRead(ReadOnlySpan<byte> key, out KeyValueRecord? record)
    {
        (bool wasOnLoop, IsOnLoop) = (IsOnLoop, false);
        try
        {
            _ = Store.TryGet(key, out record);
            return true;
        }
        catch (StorageDamagedException)
        {
            record = null;
            return false;
        }
        finally
        {
            IsOnLoop = wasOnLoop;
        }
    }

    /// <summary>Returns the start of one of the live values that are stored in pages, or null if there is none.</summary>
    public (string File, long Offset)? LocateValue(long which)
    {
        (string File, long Offset)[] places =
            [.. Store.Volume.Pages.SelectMany(page => StoredIn(page).Select(value => (PageName.Of(page.Number), value.Offset)))];
        return places.Length > 0 ? places[which % places.Length] : null;
    }

    /// <summary>Returns whether a live value has more than one flipped bit, is in a bad sector, or is in a file that is gone.</summary>
    public bool HasLostValue() => _corruptedPages.Count > 0 && Store.Volume.Pages.Any(page => _corruptedPages.Contains(page.Number) && WrongBitsIn(page) > 1);

    /// <returns>The name of a page of the state in which live data is corrupted, or an empty string if there is none.</returns>
    public string FindCorruptedPage() => Store.Volume.Pages.FirstOrDefault(page => WrongBitsIn(page) > 0) is { } corrupted ? PageName.Of(corrupted.Number) : "";

    /// <returns>A description of a useless file on the disk of a node whose faults have ended, or an empty string if there is none.</returns>
    public string FindLeftovers(bool isLeader, int images)
    {
        HashSet<long> needed = [.. Store.Volume.Pages.Select(page => page.Number), .. new Oracle.NamedPages(_disk).All];
        if (PageCopies.In(_disk).FirstOrDefault(page => !needed.Contains(page)) is > 0 and var unneeded)
            return $"keeps page {unneeded}, which neither its state nor a checkpoint references";
        ILookup<bool, string> isImage = _disk.Shown().Where(PageName.IsScratch).ToLookup(name => name.Contains("image", StringComparison.Ordinal));
        if (isImage[true].Count() > images) return $"keeps {string.Join(", ", isImage[true])} for {images} images of its state machines";
        return !isLeader && isImage[false].FirstOrDefault() is { } scratch ? $"keeps {scratch}, although it is not the leader" : "";
    }

    private static IEnumerable<(long Offset, long Length)> StoredIn(Page page) => Enumerable.Range(0, page.Slots).Where(page.IsAlive)
        .Select(slot => (Offset: (long)page.OffsetOf(slot) + sizeof(uint), Length: (long)page.OffsetOf(slot + 1) - page.OffsetOf(slot) - sizeof(uint)))
        .Where(value => value.Length > 0);

    /// <summary>Returns the highest number of flipped bits in any live value of the page. A corrupted summary counts as one bit.</summary>
    private int WrongBitsIn(Page page)
    {
        string name = PageName.Of(page.Number);
        if (!_disk.Shown().Contains(name)) return int.MaxValue;
        if (!Sectors.IsEmpty && StoredIn(page).Any(value => Sectors.AnyInRange(name, value.Offset - sizeof(uint), value.Length + sizeof(uint))))
            return int.MaxValue;
        IReadOnlyDictionary<long, byte> flips = _disk.FlipsOf(name);
        int Count(long from, long length) =>
            flips.Where(flip => flip.Key >= from && flip.Key < from + length).Sum(flip => System.Numerics.BitOperations.PopCount(flip.Value));
        return StoredIn(page)
            .Select(value => Count(value.Offset, value.Length) is > 0 and var bits ? bits + Count(value.Offset - sizeof(uint), sizeof(uint)) : 0)
            .Append(Math.Min(1, Count(page.Head.SummaryOffset, page.Head.SummaryLength))).Max();
    }
}
