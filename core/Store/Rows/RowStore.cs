using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>
/// Holds the slabs for the writer. New versions go to the last slab. A slab with many dead rows is cleaned: its live rows are copied to a new slab, and the
/// garbage collector frees the old one once no view references it. Nothing here affects a reply, a digest or a snapshot.
/// </summary>
/// <param name="rowsMax">The maximum number of rows in one slab.</param>
/// <param name="place">Where long values are stored.</param>
/// <param name="limits">The limits on the work of one cleaning.</param>
internal sealed class RowStore(int rowsMax, ValueLocation place, StepLimits limits = default)
{
    /// <summary>
    /// One cleaning copies a fixed number of bytes, plus an amount proportional to the bytes dropped since the last cleaning, so that it keeps up with any
    /// compaction.
    /// </summary>
    private const int StepBytes = 1 << 20, StepBytesPerDeadByte = 4;

    /// <summary>Cleaning copies the slab table, so it waits until it can free this many bytes for each slab in the table.</summary>
    private const int WorthwhileBytesPerSlab = 64;

    /// <summary>A neighbor up to this size is merged with a slab that is being cleaned. Otherwise, slabs would shrink to one row each.</summary>
    private const int SmallBytesMax = 4 << 10;

    /// <summary>
    /// The memory budget charges each version at least this many bytes more than it uses, so a slab may keep this many dead bytes for each live row.
    /// </summary>
    private const int PaidBytesPerRow = 64;

    private readonly List<Slab> _due = [];

    /// <summary>Holds copies of values that do not come from a log entry, such as those from a snapshot.</summary>
    private readonly PayloadSlabs _copies = new();

    private Slab? _open;
    private SlabSize _expected;
    private long _dueBytes;
    private long _newDeadBytes;
    private long _evictedBelow;

    public SlabTable Table { get; private set; } = SlabTable.Empty;

    /// <summary>The address of the next version. Loading a checkpoint skips the addresses of its dead versions.</summary>
    public long NextAddress
    {
        get;
        set
        {
            Invariant.Holds(value >= field, "an address is assigned only once (V5)", value, field);
            field = value;
        }
    } = 1;

    /// <summary>The cumulative size of all slabs that have been removed from the table.</summary>
    public long RetiredBytes { get; private set; }

    public bool NeedsCleaning => _due.Count > 0;

    /// <returns>The address of the version.</returns>
    public long Add(in NewRow row)
    {
        long address = NextAddress++;
        if (_open?.Reaches(address) == false) Seal();
        if (_open is null) Table = Table.Append(_open = new Slab(address, _expected));
        _open.Add(address, row, place == ValueLocation.Elsewhere ? null : _copies);
        if (_open.IsFull(rowsMax)) Seal();
        return address;
    }

    /// <param name="row">A row that was looked up in <see cref="Table"/> after the last cleaning.</param>
    public void Drop(in Row row)
    {
        Slab slab = row.Slab!;
        Invariant.Holds(!slab.IsDead(row.Slot), "a version is dropped once (V5)", row.Address, row.ModifyRevision);
        long before = slab.DeadBytes;
        slab.MarkDead(row);
        _newDeadBytes += slab.DeadBytes - before;
        if (slab.NeedsCleaning) _dueBytes += slab.DeadBytes - before;
        else if (slab != _open && IsSparse(slab)) MarkDue(slab, slab.DeadBytes);
    }

    /// <summary>Closes the last slab to new rows. A slab is neither cleaned nor evicted until it is sealed.</summary>
    public void Seal()
    {
        if (_open is not { } slab) return;
        slab.Seal(sharesValues: place == ValueLocation.SlabsUntilEvicted);

        // Size the next slab slightly larger than this one, so that under a steady load it neither grows nor is trimmed.
        (int rows, int rowBytes) = slab.Size;
        (_open, _expected) = (null, new SlabSize(Padded(rows), Padded(Math.Min(rowBytes, Slab.RowBytesMax)) + Row.OverheadBytesMax));
        if (IsSparse(slab)) MarkDue(slab, slab.DeadBytes);

        static int Padded(int amount) => amount + (amount / 32);
    }

    /// <summary>Frees the long values of all slabs that end at or before an address.</summary>
    /// <param name="address">An address below which every live version is in a durable page.</param>
    public void EvictBelow(long address)
    {
        if (address <= _evictedBelow) return;
        foreach (Slab slab in Table.Slabs[Math.Max(0, Table.IndexOf(_evictedBelow))..])
        {
            if (slab == _open || slab.EndAddress > address) break;

            // A version that was dropped before its page was written is not on disk. Views that contain it keep the old slab, and the newest state gets a new
            // one.
            if (slab.DeadCount == 0) slab.EvictValues();
            else if (slab.HasValues) MarkDue(slab, slab.Bytes);
        }

        _evictedBelow = address;
    }

    /// <summary>
    /// Cleans some of the slabs that are marked for cleaning. Rows that were looked up before this call must not be passed to <see cref="Drop"/> afterward.
    /// </summary>
    /// <param name="isThorough">True to clean even if the gain is small compared with the cost of copying the table.</param>
    public void Clean(bool isThorough = false)
    {
        if (_due.Count == 0 || (!isThorough && _dueBytes < (long)Table.Slabs.Length * WorthwhileBytesPerSlab)) return;
        _due.Sort(static (left, right) => left.FirstAddress.CompareTo(right.FirstAddress));
        ReadOnlySpan<Slab> slabs = Table.Slabs;
        List<(int First, int End, List<Slab> Slabs)> runs = [];
        (long bytesLeft, int cleaned, int end) = (limits.Of(StepLimit.SlabCleaningBytes, StepBytes) + (StepBytesPerDeadByte * _newDeadBytes), 0, 0);
        while (cleaned < _due.Count && bytesLeft > 0)
        {
            int due = Table.IndexOf(_due[cleaned].FirstAddress), first = due > end && IsSmall(slabs[due - 1]) ? due - 1 : due;
            for (end = first; end <= due || (end < slabs.Length && bytesLeft > 0 && (slabs[end].NeedsCleaning || IsSmall(slabs[end]))); end++)
            {
                bytesLeft -= slabs[end].LiveColumnBytes;
                RetiredBytes += slabs[end].Bytes;
                if (slabs[end].NeedsCleaning) cleaned++;
            }

            runs.Add((first, end, CopySurvivors(slabs[first..end])));
        }

        Table = Table.Replace(runs);
        _due.RemoveRange(0, cleaned);
        _newDeadBytes = 0;
        if (_due.Count == 0) _dueBytes = 0;
    }

    /// <summary>
    /// Returns true if a slab has enough dead bytes to be cleaned. A slab of small rows may be up to half dead, and a slab that consists mostly of values up to
    /// about a fifth.
    /// </summary>
    private static bool IsSparse(Slab slab) =>
        slab.DeadBytes > (slab.LiveColumnBytes / 4) + Math.Min(slab.LiveColumnBytes / 4 * 3, (slab.Count - slab.DeadCount) * PaidBytesPerRow);

    private bool IsSmall(Slab slab) => slab != _open && slab.Bytes - slab.DeadBytes <= SmallBytesMax && slab.Count - slab.DeadCount <= rowsMax / 4;

    private void MarkDue(Slab slab, long freedBytes)
    {
        if (!slab.NeedsCleaning) _due.Add(slab);
        slab.NeedsCleaning = true;
        _dueBytes += freedBytes;
    }

    private List<Slab> CopySurvivors(ReadOnlySpan<Slab> sources)
    {
        List<Slab> copies = [];
        Slab? copy = null;
        for (int index = 0; index < sources.Length; index++)
        {
            Slab source = sources[index];
            for (int slot = 0; slot < source.Count && source.DeadCount < source.Count; slot++)
            {
                if (source.IsDead(slot)) continue;
                long address = source.AddressOf(slot);
                if (copy is null || copy.IsFull(rowsMax) || !copy.Reaches(address)) copies.Add(copy = new Slab(address, SizeOfCopy(sources[index..])));
                copy.Add(source.RowAt(slot, address), keepsValue: address >= _evictedBelow);
            }
        }

        foreach (Slab full in copies) full.Seal(sharesValues: false);
        return copies;
    }

    /// <summary>Estimates the size of the next slab that is copied from these slabs, assuming that all rows in a slab have the same size.</summary>
    private SlabSize SizeOfCopy(ReadOnlySpan<Slab> sources)
    {
        (long rows, long rowBytes) = (0, 0);
        for (int index = 0; index < sources.Length && rows < rowsMax && rowBytes < Slab.RowBytesMax; index++)
        {
            (SlabSize size, long live) = (sources[index].Size, sources[index].Count - sources[index].DeadCount);
            (rows, rowBytes) = (rows + live, rowBytes + (size.RowBytes * live / size.Rows));
        }

        long fitting = Math.Min(rows, rowsMax);
        return new SlabSize((int)fitting, (int)Math.Min(Slab.RowBytesMax, rowBytes * fitting / rows * 33 / 32));
    }
}
