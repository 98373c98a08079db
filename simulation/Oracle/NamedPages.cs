using System.Globalization;
using System.Numerics;
using DEngine.Testing.Disk;

namespace DEngine.Simulation.Oracle;

/// <summary>The pages that a directory's checkpoints name, read by docs/internals/snapshot-format.md and without the bits that have turned over.</summary>
internal sealed class NamedPages
{
    private const int HeaderBytes = 36, ChunkHeaderBytes = 12, PagesSection = 8;

    private readonly SimulatedDisk _disk;
    private readonly Dictionary<string, List<(long Page, long SummaryOffset, long SummaryLength)>> _named = [];
    private readonly HashSet<string> _readable;

    public NamedPages(SimulatedDisk disk)
    {
        _disk = disk;
        foreach (string name in disk.Shown().Where(name => name.Split('.')[^1] is "snap" or "damaged")) _named[name] = Read(name);
        _readable = [.. _named.Where(named => named.Value.TrueForAll(IsReadable)).Select(named => named.Key)];
    }

    public IEnumerable<long> All => _named.Values.SelectMany(pages => pages).Select(page => page.Page);

    /// <summary>Whether a start can read the summaries of all pages that a snapshot names.</summary>
    public bool AreReadable(string snapshot) => _readable.Contains(snapshot);

    private static string FileOf(long page) => string.Create(CultureInfo.InvariantCulture, $"snapshot-{page:x16}.page");

    private static long Number(byte[] bytes, ref int at)
    {
        long number = 0;
        for (int shift = 0; ; shift += 7)
        {
            number |= (long)(bytes[at] & 0x7F) << shift;
            if (bytes[at++] < 0x80) return number;
        }
    }

    /// <summary>One flipped bit is put right.</summary>
    private bool IsReadable((long Page, long SummaryOffset, long SummaryLength) page) => FileOf(page.Page) is var file && _disk.Shown().Contains(file)
        && _disk.Peek(file).Length >= page.SummaryOffset + page.SummaryLength
        && _disk.FlipsOf(file).Where(flip => flip.Key >= page.SummaryOffset).Sum(flip => BitOperations.PopCount(flip.Value)) <= 1;

    private List<(long Page, long SummaryOffset, long SummaryLength)> Read(string name)
    {
        byte[] bytes = _disk.Peek(name);
        foreach ((long at, byte bits) in _disk.FlipsOf(name).Where(flip => flip.Key < bytes.Length)) bytes[at] ^= bits;
        List<(long, long, long)> pages = [];
        for (int at = HeaderBytes, end; at + ChunkHeaderBytes <= bytes.Length && BitConverter.ToUInt32(bytes, at + 4) == PagesSection; at = end)
        {
            end = at + ChunkHeaderBytes + BitConverter.ToInt32(bytes, at);
            int field = at + ChunkHeaderBytes;
            if (at > HeaderBytes && end <= bytes.Length) pages.Add((Number(bytes, ref field), Number(bytes, ref field), Number(bytes, ref field)));
        }

        return pages;
    }
}
