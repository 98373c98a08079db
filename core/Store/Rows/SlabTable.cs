using System.Runtime.CompilerServices;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>
/// The slabs of one state, in address order. Versions are looked up by address, so a row can move to another slab without any change to the trees or the
/// history. Immutable, so any thread may read it.
/// </summary>
internal sealed class SlabTable
{
    /// <summary>The number of slabs that can be added after a cleaning without copying the table again.</summary>
    private const int SpareSlots = 16;

    /// <summary>The slabs. The arrays may be longer than the table, because a table that only appends a slab shares them with the previous table.</summary>
    private readonly Slab[] _slabs;

    private readonly long[] _firstAddresses;
    private readonly int _count;

    private SlabTable(Slab[] slabs, long[] firstAddresses, int count) => (_slabs, _firstAddresses, _count) = (slabs, firstAddresses, count);

    public static SlabTable Empty { get; } = new([], [], 0);

    public ReadOnlySpan<Slab> Slabs => _slabs.AsSpan(0, _count);

    /// <summary>Returns the version at an address, which must exist in this state.</summary>
    public Row this[long address]
    {
        [MethodImpl(MethodImplOptions.AggressiveInlining)]
        get => Locate(address, out int slot).RowAt(slot, address);
    }

    /// <returns>The version, or null if it has been dropped and then removed by cleaning. A version that has only been dropped is still found.</returns>
    public Row? Find(long address) =>
        IndexOf(address) is >= 0 and var index && _slabs[index].SlotOf(address) is >= 0 and var slot ? _slabs[index].RowAt(slot, address) : null;

    public ReadOnlySpan<byte> KeyOf(long address) => Locate(address, out int slot).KeyAt(slot);

    /// <summary>
    /// Prefetches rows into the CPU cache. Each row needs three dependent loads, so each load is issued for all rows together, and their cache misses overlap.
    /// </summary>
    public void Prefetch(ReadOnlySpan<long> addresses)
    {
        Span<(int Index, int Slot)> places = stackalloc (int, int)[addresses.Length];
        for (int i = 0; i < places.Length; i++) KeyValue.Prefetch.Object(_slabs[places[i].Index = IndexOf(addresses[i])], Slab.LookupBytes);
        for (int i = 0; i < places.Length; i++) _slabs[places[i].Index].PrefetchStart(places[i].Slot = _slabs[places[i].Index].SlotOf(addresses[i]));
        foreach ((int index, int slot) in places) _slabs[index].PrefetchRow(slot);
    }

    /// <returns>The index of the last slab that begins at or before the address, or -1 if there is none.</returns>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public int IndexOf(long address)
    {
        long[] firstAddresses = _firstAddresses;
        if (_count == 0 || address < firstAddresses[0]) return -1;
        int low = 0;
        for (int length = _count; length > 1; length -= length >> 1)
        {
            // The sign of the difference serves as a mask. This avoids a branch, which would be mispredicted half of the time.
            int half = length >> 1;
            low += half & ~(int)((address - firstAddresses[low + half]) >> 63);
        }

        return low;
    }

    /// <summary>Returns a table with one more slab. Call it only on the newest table.</summary>
    public SlabTable Append(Slab slab)
    {
        (Slab[] slabs, long[] firstAddresses) = (_slabs, _firstAddresses);
        Column.Reserve(ref slabs, _count + 1);
        Column.Reserve(ref firstAddresses, _count + 1);
        (slabs[_count], firstAddresses[_count]) = (slab, slab.FirstAddress);
        return new SlabTable(slabs, firstAddresses, _count + 1);
    }

    /// <param name="runs">
    /// The replacements, in order. In each one, the slabs from <c>First</c> up to but excluding <c>End</c> are replaced by <c>Slabs</c>.
    /// </param>
    public SlabTable Replace(List<(int First, int End, List<Slab> Slabs)> runs)
    {
        int count = _count + runs.Sum(static run => run.Slabs.Count - (run.End - run.First));
        (var slabs, long[] firstAddresses, int from, int to) = (new Slab[count + SpareSlots], new long[count + SpareSlots], 0, 0);
        foreach ((int first, int end, List<Slab> replacements) in runs.Append((_count, _count, [])))
        {
            Array.Copy(_slabs, from, slabs, to, first - from);
            Array.Copy(_firstAddresses, from, firstAddresses, to, first - from);
            (to, from) = (to + first - from, end);
            foreach (Slab slab in replacements) (slabs[to], firstAddresses[to++]) = (slab, slab.FirstAddress);
        }

        return new SlabTable(slabs, firstAddresses, count);
    }

    /// <summary>
    /// Returns the memory that this table keeps alive and a later table does not, including slabs that were later appended to this table's arrays. Call it only
    /// on the writer's thread.
    /// </summary>
    public long BytesNotIn(SlabTable later)
    {
        if (_slabs == later._slabs) return 0;
        long bytes = 2L * sizeof(long) * _slabs.Length;
        for (int at = 0, other = 0; at < _slabs.Length && _slabs[at] is { } slab; at++)
        {
            while (other < later._slabs.Length && later._slabs[other] is not null && later._firstAddresses[other] < _firstAddresses[at]) other++;
            if (other == later._slabs.Length || later._slabs[other] != slab) bytes += slab.Bytes;
        }

        return bytes;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private Slab Locate(long address, out int slot)
    {
        Slab slab = _slabs[IndexOf(address)];
        slot = slab.SlotOf(address);
        Invariant.Holds(slot >= 0, "a state has the row of every version that it references (V5)");
        return slab;
    }
}
