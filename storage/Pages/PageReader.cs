using System.Buffers.Binary;
using System.IO.Hashing;
using DEngine.Core.Persistence;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Disk;

namespace DEngine.Storage.Pages;

/// <summary>
/// Reads what <see cref="PageWriter"/> has written, and accepts only data that matches its digest (K6). A single flipped bit is repaired in memory.
/// </summary>
/// <remarks>A read that fails with an I/O error marks nothing, and throws a <see cref="ReadFailure"/>.</remarks>
internal static class PageReader
{
    /// <summary>Reads one long value.</summary>
    /// <returns>The value, or null if it is corrupted or missing.</returns>
    /// <param name="reads">Reads the page files.</param>
    /// <param name="page">The page. It is marked as corrupted if the value is missing or differs from what was written.</param>
    /// <param name="slot">The version's slot in the page.</param>
    /// <param name="row">The version.</param>
    public static ReadOnlyMemory<byte>? ReadValue(IPageReads reads, Page page, int slot, in Row row)
    {
        byte[] stored = new byte[PageWriter.ChecksumBytes + row.ValueLength];
        Span<byte> value = stored.AsSpan(PageWriter.ChecksumBytes);
        bool isRead = TryRead(reads, page.Number, page.OffsetOf(slot), stored);
        bool isSound = isRead && row.Facts.Digest(row.KeyBytes, value) == row.Digest;
        if (!isSound) page.IsCorrupted = true;
        if (!isSound && !(isRead && TryRepairFlippedBit(value, BinaryPrimitives.ReadUInt32LittleEndian(stored))
            && row.Facts.Digest(row.KeyBytes, value) == row.Digest)) return null;
        return stored.AsMemory(PageWriter.ChecksumBytes);
    }

    /// <returns>The summary, or null if it is corrupted or missing.</returns>
    public static byte[]? ReadSummary(IPageReads reads, PageHead head, out bool isFlawed)
    {
        byte[] summary = new byte[head.SummaryLength];
        bool isRead = TryRead(reads, head.Number, head.SummaryOffset, summary);
        isFlawed = !isRead || XxHash3.HashToUInt64(summary) != head.Hash;
        return !isFlawed || (isRead && TryRepairFlippedBit(summary, head.Checksum) && XxHash3.HashToUInt64(summary) == head.Hash) ? summary : null;
    }

    /// <summary>Builds a page from its summary, and reads no long value.</summary>
    /// <returns>The page and its live versions.</returns>
    /// <exception cref="StorageDamagedException">The page is missing, or its summary is corrupted.</exception>
    public static (Page Page, IEnumerable<Row> Alive) Open(IPageReads reads, ListedPage listed, long firstAddress)
    {
        byte[] summary = ReadSummary(reads, listed.Head, out bool isFlawed) ?? throw new StorageDamagedException(
            $"{PageName.Of(listed.Head.Number)} is missing, or is corrupted after offset {listed.Head.SummaryOffset}");
        var page = new Page(listed.Head.Number, listed.Slots) { Head = listed.Head, IsCorrupted = isFlawed };
        IEnumerable<Row> rows = Rows(summary, page.Number, page.Slots, slot => firstAddress + slot);
        foreach (Row row in rows) page.Add(row, listed.IsAlive((int)(row.Address - firstAddress)));
        return (page, rows.Where((_, slot) => listed.IsAlive(slot)));
    }

    /// <summary>Returns all versions in a valid summary, whether dead or live.</summary>
    public static IEnumerable<Row> Rows(byte[] summary, long page, int slots, Func<int, long> addressOf)
    {
        (int slot, int start) = (0, 0);
        for (; slot < slots && new Row(summary, start, addressOf(slot)) is { IsValid: true } row; slot++)
        {
            start += row.Encoded.Length;
            yield return row;
        }

        if (slot < slots || start < summary.Length) throw new InvalidDataException(
            $"The summary (key index) of the page file {PageName.Of(page)} cannot be read: it was written by another version of DEngine.");
    }

    private static bool TryRead(IPageReads reads, long page, long offset, Span<byte> bytes)
    {
        try
        {
            return reads.Read(page, offset, bytes) == bytes.Length;
        }
        catch (FileNotFoundException)
        {
            return false;
        }
        catch (Exception error) when (ReadFailure.Is(error))
        {
            // The next attempt reopens the file.
            reads.Close(page);
            throw ReadFailure.Of(PageName.Of(page), error);
        }
    }

    private static bool TryRepairFlippedBit(Span<byte> bytes, uint checksum)
    {
        uint difference = Crc32C.Compute(bytes) ^ checksum;
        long bit = difference == 0 ? -1 : FlippedBit.Find(bytes.Length, difference);
        if (bit >= 0) bytes[(int)(bit / 8)] ^= (byte)(1 << (int)(bit % 8));
        return bit >= 0;
    }
}
