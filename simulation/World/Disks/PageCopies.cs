using DEngine.Core.StateMachine.KeyValue;
using DEngine.Simulation.Invariants;
using DEngine.Storage.Pages;
using DEngine.Testing.Disk;

namespace DEngine.Simulation.World.Disks;

/// <summary>
/// Every page that one life of a node has had, as it was written. Checkers read values here: they keep old states for as long as they like, must not meet
/// faults, and must not fill the node's cache or find damage for it.
/// </summary>
internal sealed class PageCopies(SimulatedDisk disk) : IValueStore
{
    private readonly Dictionary<long, byte[]> _pages = [];

    /// <summary>The numbers of the pages in a directory.</summary>
    public static IEnumerable<long> In(SimulatedDisk disk) => disk.Shown().Select(name => PageName.TryParse(name, out long page) ? page : 0).Where(page => page > 0);

    /// <summary>After each step that may have written one, and so before the next can delete it.</summary>
    public void CopyNew()
    {
        foreach (long page in In(disk).Where(page => !_pages.ContainsKey(page)))
        {
            byte[] bytes = _pages[page] = disk.Peek(PageName.Of(page));
            foreach ((long at, byte bits) in disk.FlipsOf(PageName.Of(page)).Where(flip => flip.Key < bytes.Length)) bytes[at] ^= bits;
        }
    }

    public int Read(long page, long offset, Span<byte> bytes)
    {
        if (!_pages.ContainsKey(page)) CopyNew();
        _pages[page].AsSpan((int)offset, bytes.Length).CopyTo(bytes);
        return bytes.Length;
    }

    public KeyValueRecord Load(KeyValueRecord record)
    {
        if (record.TryCopy() is { } resident) return resident;
        PagePlace place = PagePlace.Of(record);
        if (!_pages.ContainsKey(place.Key)) CopyNew();
        if (!_pages.TryGetValue(place.Key, out byte[]? page)) throw new ViolationException($"PAGE a value of revision {record.ModifyRevision} has left memory, and is in no page");
        return record.CopyWith([.. record.KeyBytes, .. page.AsSpan((int)place.Offset + sizeof(uint), record.ValueLength)]);
    }

    public int LengthOf(KeyValueRecord record) => record.ValueLength;

    public ReadOnlyMemory<byte> Keep(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, ulong digest, ReadOnlyMemory<byte> payload) => throw new NotSupportedException();

    public ulong Release(KeyValueRecord record) => throw new NotSupportedException();
}
