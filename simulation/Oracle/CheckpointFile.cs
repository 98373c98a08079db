using System.Globalization;
using DEngine.Testing.Disk;

namespace DEngine.Simulation.Oracle;

/// <summary>
/// The page information in a snapshot file. It is parsed according to docs/internals/snapshot-format.md, after undoing any injected bit flips.
/// </summary>
/// <param name="FirstRevision">The revision of the oldest change that the checkpoint keeps, or 0 if the file is a full snapshot.</param>
/// <param name="Pages">The pages that the checkpoint refers to. The list is empty for a full snapshot.</param>
internal sealed record CheckpointFile(long FirstRevision, List<NamedPage> Pages)
{
    private const int HeaderBytes = 36, ChunkHeaderBytes = 12, PagesSection = 8;

    public long PageBytes => Pages.Sum(page => page.Bytes);

    public static bool IsSnapshot(string file) => file.EndsWith(".snap", StringComparison.Ordinal);

    public static bool IsSetAside(string file) => file.EndsWith(".damaged", StringComparison.Ordinal);

    public static bool IsPage(string file) => file.EndsWith(".page", StringComparison.Ordinal);

    /// <summary>Returns the index of a snapshot's last entry, which is parsed from the file name.</summary>
    public static long IndexOf(string file) => Convert.ToInt64(file.Split('-')[1], 16);

    public static CheckpointFile Read(SimulatedDisk disk, string name) => Read(disk.InodeOf(name));

    public static CheckpointFile Read(SimulatedInode file)
    {
        // A full snapshot may be large, and the first chunk is enough to distinguish it from a checkpoint.
        byte[] bytes = Front(file, HeaderBytes + ChunkHeaderBytes);
        if (HasPagesAt(bytes, HeaderBytes)) bytes = Front(file, file.Length);
        (long firstRevision, List<NamedPage> pages) = (0, []);
        for (int at = HeaderBytes, end; HasPagesAt(bytes, at); at = end)
        {
            int field = at + ChunkHeaderBytes;
            end = field + BitConverter.ToInt32(bytes, at);
            if (end > bytes.Length) break;
            if (at == HeaderBytes) firstRevision = Number(bytes, ref field);
            else pages.Add(new NamedPage(Number(bytes, ref field), Number(bytes, ref field), Number(bytes, ref field)));
        }

        return new CheckpointFile(firstRevision, pages);
    }

    private static bool HasPagesAt(byte[] bytes, int at) => at + ChunkHeaderBytes <= bytes.Length && BitConverter.ToUInt32(bytes, at + 4) == PagesSection;

    private static byte[] Front(SimulatedInode file, long length)
    {
        byte[] bytes = new byte[Math.Min(length, file.Length)];
        file.Read(0, bytes);
        foreach ((long at, byte bits) in file.Flips.Where(flip => flip.Key < bytes.Length)) bytes[at] ^= bits;
        return bytes;
    }

    private static long Number(byte[] bytes, ref int at)
    {
        long number = 0;
        for (int shift = 0; ; shift += 7)
        {
            number |= (long)(bytes[at] & 0x7F) << shift;
            if (bytes[at++] < 0x80) return number;
        }
    }
}

/// <summary>A checkpoint's reference to a page. The page file ends with the page's summary.</summary>
internal readonly record struct NamedPage(long Number, long SummaryOffset, long SummaryLength)
{
    public string File => string.Create(CultureInfo.InvariantCulture, $"snapshot-{Number:x16}.page");

    public long Bytes => SummaryOffset + SummaryLength;
}
