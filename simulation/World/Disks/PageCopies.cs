using DEngine.Core.StateMachine.KeyValue;
using DEngine.Simulation.Invariants;
using DEngine.Storage.Pages;
using DEngine.Testing.Disk;

namespace DEngine.Simulation.World.Disks;

/// <summary>
/// Every page that one life of a node has had, as it was written. Checkers read values here: they keep old states for as long as they like, must not meet
/// faults, and must not fill the node's cache or find damage for it.
/// </summary>
internal sealed class PageCopies(SimulatedDisk disk) : IValueStore, IPageReads
{
    private readonly Dictionary<long, byte[]> _pages = [];

    /// <summary>By the digest of their version, and so apart from the store's own way to find them.</summary>
    private readonly Dictionary<ulong, ReadOnlyMemory<byte>> _values = [];

    /// <summary>The numbers of the pages in a directory.</summary>
    public static IEnumerable<long> In(SimulatedDisk disk) => disk.Shown().Select(name => PageName.TryParse(name, out long page) ? page : 0).Where(page => page > 0);

    /// <summary>When a state takes a page.</summary>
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
        : throw new ViolationException($"PAGE a value of revision {row.ModifyRevision} has left memory, and is in no page");
}
