using System.Buffers.Binary;
using System.IO.Hashing;
using DEngine.Core.Persistence;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Disk;

namespace DEngine.Storage.Pages;

/// <summary>Reads what <see cref="PageWriter"/> has written, and believes only what its digest confirms (K6). A single flipped bit is put right in memory.</summary>
/// <remarks>A read that the system refuses marks nothing, and throws a <see cref="ReadFailure"/>.</remarks>
internal static class PageReader
{
    /// <summary>Reads one value.</summary>
    /// <returns>The key and then the value; null: it is damaged or missing.</returns>
    /// <param name="reads">Of the files.</param>
    /// <param name="page">Marked as flawed unless the file has the value as it was written.</param>
    /// <param name="offset">Of its checksum.</param>
    /// <param name="record">Its value is not in the summary.</param>
    /// <param name="digest">The record's.</param>
    public static byte[]? ReadValue(IPageReads reads, Page page, long offset, KeyValueRecord record, ulong digest)
    {
        // The checksum is read to where the key will be, so that there is one read and one array.
        int start = Math.Max(record.KeyLength, PageWriter.ChecksumBytes);
        byte[] bytes = new byte[start + record.ValueLength];
        Span<byte> stored = bytes.AsSpan(start - PageWriter.ChecksumBytes), value = bytes.AsSpan(start);
        bool isRead = TryRead(reads, page.Number, offset, stored);
        bool isSound = isRead && record.Facts.Digest(record.KeyBytes, value) == digest;
        if (!isSound) page.IsFlawed = true;
        if (!isSound && !(isRead && TryFlipBack(value, BinaryPrimitives.ReadUInt32LittleEndian(stored)) && record.Facts.Digest(record.KeyBytes, value) == digest)) return null;
        record.KeyBytes.CopyTo(bytes.AsSpan(start - record.KeyLength));
        return bytes;
    }

    /// <returns>Null: it is damaged or missing.</returns>
    public static byte[]? ReadSummary(IPageReads reads, PageHead head, out bool isFlawed)
    {
        byte[] summary = new byte[head.SummaryLength];
        bool isRead = TryRead(reads, head.Number, head.SummaryOffset, summary);
        isFlawed = !isRead || XxHash3.HashToUInt64(summary) != head.Hash;
        return !isFlawed || (isRead && TryFlipBack(summary, head.Checksum) && XxHash3.HashToUInt64(summary) == head.Hash) ? summary : null;
    }

    /// <summary>Builds a page and the versions that are alive in it, and reads no value but the short ones of its summary.</summary>
    /// <exception cref="StorageDamagedException">The page is missing, or its summary is damaged.</exception>
    public static (Page Page, List<KeyValueRecord> Alive) Open(IPageReads reads, ListedPage listed, long firstAddress)
    {
        byte[] summary = ReadSummary(reads, listed.Head, out bool isFlawed) ?? throw new StorageDamagedException(
            $"{PageName.Of(listed.Head.Number)} is missing, or damaged behind offset {listed.Head.SummaryOffset}");
        var page = new Page(listed.Head.Number, listed.Slots) { Head = listed.Head, IsFlawed = isFlawed };
        List<KeyValueRecord> alive = [];
        foreach ((int slot, KeyValueRecord record) in Rows(summary, page.Number, page.Slots, slot => firstAddress + slot).Index())
        {
            page.Add(record, listed.IsAlive(slot));
            if (page.IsAlive(slot)) alive.Add(record);
        }

        return (page, alive);
    }

    /// <summary>The versions of a sound summary, dead or alive.</summary>
    public static IEnumerable<KeyValueRecord> Rows(byte[] summary, long page, int slots, Func<int, long> addressOf)
    {
        var fields = new FieldReader(summary);
        for (int slot = 0; slot < slots && VersionRow.Read(fields) is { } record; slot++)
        {
            record.Address = addressOf(slot);
            yield return record;
        }

        if (!fields.IsComplete) throw new InvalidDataException($"The summary of {PageName.Of(page)} cannot be read: another version wrote it.");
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
            // The next attempt opens the file anew.
            reads.Close(page);
            throw ReadFailure.Of(PageName.Of(page), error);
        }
    }

    private static bool TryFlipBack(Span<byte> bytes, uint checksum)
    {
        uint difference = Crc32C.Compute(bytes) ^ checksum;
        long bit = difference == 0 ? -1 : FlippedBit.Find(bytes.Length, difference);
        if (bit >= 0) bytes[(int)(bit / 8)] ^= (byte)(1 << (int)(bit % 8));
        return bit >= 0;
    }
}
