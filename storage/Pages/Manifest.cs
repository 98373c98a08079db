using System.Buffers;
using DEngine.Protocol.KeyValue;

namespace DEngine.Storage.Pages;

/// <summary>A checkpoint's list of its pages (docs/internals/snapshot-format.md). It has one piece for itself, followed by one piece for each page.</summary>
internal sealed class Manifest
{
    private bool _hasBegun;

    /// <summary>
    /// The revision of the oldest change that the history keeps. The versions from this revision on are the history's changes, in page order.
    /// </summary>
    public long FirstRevision { get; private set; }

    public List<ListedPage> Pages { get; } = [];

    public static IEnumerable<byte[]> Write(long firstRevision, IEnumerable<Page> pages, Func<Page, bool> hasLost)
    {
        var piece = new ArrayBufferWriter<byte>();
        new FieldWriter(piece).Number(firstRevision);
        yield return piece.WrittenSpan.ToArray();
        foreach (Page page in pages)
        {
            piece.ResetWrittenCount();
            (long number, long offset, int length, uint checksum, ulong hash) = page.Head;
            new FieldWriter(piece).Number(number).Number(offset).Number(length).Number(checksum).Number((long)hash).Number(page.Slots).Bytes(BitsOf(page))
                .Flags(hasLost(page));
            yield return piece.WrittenSpan.ToArray();
        }
    }

    /// <exception cref="InvalidDataException">The piece was written by a different version.</exception>
    public void Add(ReadOnlySpan<byte> piece)
    {
        var fields = new FieldReader(piece.ToArray());
        if (_hasBegun) Pages.Add(ReadPage(fields));
        else (FirstRevision, _hasBegun) = (fields.Number(min: 1), true);
        if (!fields.IsComplete) throw new InvalidDataException(
            "A snapshot's list of the store's page files cannot be read: it was written by another version of DEngine.");
    }

    private static ListedPage ReadPage(FieldReader fields)
    {
        var head = new PageHead(fields.Number(min: 1), fields.Number(min: 0),
            (int)fields.Number(0, int.MaxValue), (uint)fields.Number(0, uint.MaxValue), (ulong)fields.Number());
        var page = new ListedPage(head, (int)fields.Number(1, Page.SlotsMax), fields.Bytes(), fields.Flags(1)[0]);
        fields.Require(page.Alive.IsEmpty || page.Alive.Length == (page.Slots + 7) / 8);
        return page;
    }

    private static byte[] BitsOf(Page page)
    {
        if (page.LiveCount == page.Slots) return [];
        byte[] bits = new byte[(page.Slots + 7) / 8];
        for (int slot = 0; slot < page.Slots; slot++)
        {
            if (page.IsAlive(slot)) bits[slot / 8] |= (byte)(1 << (slot % 8));
        }

        return bits;
    }
}

/// <summary>A page as it is listed in a checkpoint.</summary>
/// <param name="Head">The location and checksums of the file's summary.</param>
/// <param name="Slots">How many versions it holds.</param>
/// <param name="Alive">One bit for each version, which is set if the version is live. It is empty if all versions are live.</param>
/// <param name="HasLost">Whether a value in the page could not be read.</param>
internal readonly record struct ListedPage(PageHead Head, int Slots, ReadOnlyMemory<byte> Alive, bool HasLost)
{
    public bool IsAlive(int slot) => Alive.IsEmpty || (Alive.Span[slot / 8] >> (slot % 8) & 1) != 0;
}
