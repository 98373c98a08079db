using DEngine.Core.StateMachine.KeyValue;
using DEngine.Simulation.Invariants;
using DEngine.Storage.Pages;
using DEngine.Testing.Disk;

namespace DEngine.Simulation.World.Disks;

/// <summary>
/// Uncorrupted copies of every page that one incarnation of a node has had. Checkers read values from here, because they keep old states indefinitely, must not
/// run into faults, and must not fill the node's cache or discover corruption for it.
/// </summary>
internal sealed class PageCopies(SimulatedDisk disk) : IValueStore, IPageReads
{
    private readonly Dictionary<long, byte[]> _pages = [];

    /// <summary>The values, keyed by the digest of their version, so that the lookup is independent of the store's own.</summary>
    private readonly Dictionary<ulong, ReadOnlyMemory<byte>> _values = [];

    /// <summary>Returns the numbers of the pages in a data directory.</summary>
    public static IEnumerable<long> In(SimulatedDisk disk) =>
        disk.Shown().Select(name => PageName.TryParse(name, out long page) ? page : 0).Where(page => page > 0);

    /// <summary>Copies a page. It is called when a state starts to use the page.</summary>
    public void Copy(Page page)
    {
        byte[] bytes = _pages[page.Number] = disk.Peek(PageName.Of(page.Number));
        foreach ((long at, byte bits) in disk.FlipsOf(PageName.Of(page.Number)).Where(flip => flip.Key < bytes.Length)) bytes[at] ^= bits;
        int end = 0;
        foreach (Row record in PageReader.Rows(PageReader.ReadSummary(this, page.Head, out _)!, page.Number, page.Slots, page.AddressOf))
        {
            end += PageWriter.StoredBytesOf(record);
            if (record.HasLongValue) _values[record.Digest] = bytes.AsMemory(end - record.ValueLength, record.ValueLength);
        }
    }

    public int Read(long page, long offset, Span<byte> bytes)
    {
        _pages[page].AsSpan((int)offset, bytes.Length).CopyTo(bytes);
        return bytes.Length;
    }

    public ReadOnlyMemory<byte> Load(in Row row) => row.TryGetValue(out ReadOnlyMemory<byte> value) || _values.TryGetValue(row.Digest, out value)
        ? value
        : throw new ViolationException($"PAGE a value of revision {row.ModifyRevision} has left memory, but is in no page");
}
