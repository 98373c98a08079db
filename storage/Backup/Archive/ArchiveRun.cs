using System.Buffers;
using System.Buffers.Binary;
using System.IO.Compression;
using System.Text;
using DEngine.Core.Archive;
using DEngine.Core.Log;
using DEngine.Core.Replication;
using DEngine.Protocol.Archive;
using DEngine.Protocol.Identity;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;

namespace DEngine.Storage.Archive;

/// <summary>
/// A run: an archive file of consecutive committed entries. Its checksum also covers its name, so a renamed or misplaced file is rejected.
/// See docs/internals/archive.md.
/// </summary>
/// <param name="Previous">The state before the first entry.</param>
/// <param name="Entries">The entries. Their payloads are stored in small arrays, like those in a node's log.</param>
internal sealed record ArchiveRun(ArchivePoint Previous, RaftLog Entries)
{
    /// <summary>Limits how much memory a foreign file can make a reader allocate. It is far more than a run and the largest entry together.</summary>
    private const int FileBytesMax = 1 << 30;

    /// <summary>A run is uploaded in pieces of this size, so that writing it needs no large allocation.</summary>
    private const int PieceBytes = 64 << 10;

    /// <summary>The approximate size of the numeric fields before a payload.</summary>
    private const int EntryHeaderBytes = 16;

    /// <summary>The Brotli settings. Higher qualities cost the leader several times as much.</summary>
    private const int Quality = 4, WindowBits = 22;

    private static ReadOnlySpan<byte> Magic => "ENGARUN1"u8;

    private static ReadOnlySpan<byte> MergedMagic => "ENGARUN2"u8;

    /// <summary>Returns the description, and thus the name, of a job's file.</summary>
    public static ArchiveFile Describe(ArchiveJob.Run job)
    {
        (ArchivePoint point, long min, long max) = (job.Previous, job.Previous.DateMs, job.Previous.DateMs);
        foreach (Entry entry in job.Entries)
        {
            point = After(point, entry);
            (min, max) = (Math.Min(min, point.DateMs), Math.Max(max, point.DateMs));
        }

        return new ArchiveFile(job.History, ArchiveFileKind.Run, job.Previous.Index + 1, point with { Digest = job.Digest }, min, max);
    }

    /// <summary>Returns the time and the date after the next entry, as an applier computes them. The digest is omitted.</summary>
    public static ArchivePoint After(in ArchivePoint previous, in Entry entry)
    {
        TimeSpan time = entry.Stamp.Time > previous.Time ? entry.Stamp.Time : previous.Time;
        RecordedDate date = RecordedDate.FromEntry(entry) ?? RecordedDate.Of(previous.DateMs, previous.Time)!.Value;
        return new ArchivePoint(entry.Position, time, date.DateMsAt(time), Digest: 0);
    }

    /// <returns>The size of the file.</returns>
    public static long Write(ArchiveJob.Run job, string name, IArchiveUpload upload, StepLimits limits = default)
    {
        var piece = new ArrayBufferWriter<byte>(PieceBytes + (PieceBytes / 4));
        var fields = new FieldWriter(piece);
        (uint checksum, long bytes) = (ChecksumOf(name), 0);
        piece.Write(Magic);
        Write(fields, job.Previous);
        foreach (Entry entry in job.Entries)
        {
            Write(fields, entry);
            if (piece.WrittenCount < limits.Of(StepLimit.RunPieceBytes, PieceBytes)) continue;
            (checksum, bytes) = (Crc32C.Compute(piece.WrittenSpan, checksum), bytes + piece.WrittenCount);
            upload.Write(piece.WrittenMemory);
            piece.ResetWrittenCount();
        }

        checksum = Crc32C.Compute(piece.WrittenSpan, checksum);
        BinaryPrimitives.WriteUInt32LittleEndian(piece.GetSpan(sizeof(uint)), checksum);
        piece.Advance(sizeof(uint));
        upload.Write(piece.WrittenMemory);
        return bytes + piece.WrittenCount;
    }

    /// <summary>Writes the entries as a compressed, merged file. Its tier is its merge level, which is higher than that of the files it replaces.</summary>
    public static ArchiveFile WriteMerged(IArchive archive, ArchiveJob.Run job, int tier)
    {
        var plain = new ArrayBufferWriter<byte>(PieceBytes + job.Entries.Sum(static entry => entry.Payload.Length + EntryHeaderBytes));
        var fields = new FieldWriter(plain);
        Write(fields, job.Previous);
        foreach (Entry entry in job.Entries) Write(fields, entry);
        ArchiveFile file = Describe(job) with { Tier = tier, MergedBytes = plain.WrittenCount };
        byte[] bytes = new byte[MergedMagic.Length + BrotliEncoder.GetMaxCompressedLength(plain.WrittenCount) + sizeof(uint)];
        MergedMagic.CopyTo(bytes);
        if (!BrotliEncoder.TryCompress(plain.WrittenSpan, bytes.AsSpan(MergedMagic.Length..^sizeof(uint)), out int count, Quality, WindowBits))
            throw new IOException($"{file.Name} cannot be compressed.");
        count += MergedMagic.Length;
        BinaryPrimitives.WriteUInt32LittleEndian(bytes.AsSpan(count), Crc32C.Compute(bytes.AsSpan(0, count), ChecksumOf(file.Name)));
        using IArchiveUpload upload = archive.Create(file.Name);
        upload.Write(bytes.AsMemory(0, count + sizeof(uint)));
        upload.Complete();
        return file;
    }

    /// <exception cref="InvalidDataException">The file is missing, truncated or corrupted, or has a newer feature level.</exception>
    public static ArchiveRun Read(IArchive archive, ArchiveFile file)
    {
        ReadOnlyMemory<byte> bytes = ReadBytes(archive, file), content = bytes[..^sizeof(uint)];
        if (Crc32C.Compute(content.Span, ChecksumOf(file.Name)) != BinaryPrimitives.ReadUInt32LittleEndian(bytes.Span[content.Length..]))
            throw ArchiveErrors.Of(archive, file, "its checksum does not match, so it was truncated, modified or renamed");
        ArchiveRun? run = file.Tier == 0
            ? content.Span.StartsWith(Magic) ? Parse(content[Magic.Length..], file) : null
            : content.Span.StartsWith(MergedMagic) ? ParseMerged(content.Span[MergedMagic.Length..], file) : null;
        return run ?? throw new InvalidDataException(
            $"{file.Name} in {archive.Location} has a format that this release does not support. Use the release that wrote it.");
    }

    private static void Write(FieldWriter fields, in ArchivePoint previous) =>
        fields.Numbers(previous.Position.Term, previous.Time.Ticks / TimeSpan.TicksPerMillisecond, previous.DateMs, (long)previous.Digest);

    private static void Write(FieldWriter fields, in Entry entry) =>
        fields.Numbers(entry.Term, (long)entry.Kind, entry.Stamp.Level.Value, entry.Stamp.Time.Ticks / TimeSpan.TicksPerMillisecond).Bytes(entry.Payload.Span);

    /// <summary>Reads an entire file. The listed size is only a hint, because the storage may keep a file in a different form than it returns.</summary>
    private static ReadOnlyMemory<byte> ReadBytes(IArchive archive, ArchiveFile file)
    {
        long count = file.Bytes;
        if (count <= FileBytesMax)
        {
            var bytes = new ArrayBufferWriter<byte>((int)file.Bytes + 1);
            using Stream source = ArchiveErrors.Open(archive, file);
            while (bytes.WrittenCount <= FileBytesMax && source.Read(bytes.GetSpan()) is > 0 and var read) bytes.Advance(read);
            count = bytes.WrittenCount;
            if (count >= Magic.Length + sizeof(uint) && count <= FileBytesMax) return bytes.WrittenMemory;
        }

        throw ArchiveErrors.Of(archive, file, $"its size of {count} bytes is not valid for a log file");
    }

    private static ArchiveRun? ParseMerged(ReadOnlySpan<byte> compressed, ArchiveFile file)
    {
        if (file.MergedBytes > FileBytesMax) return null;
        byte[] plain = new byte[file.MergedBytes];
        return BrotliDecoder.TryDecompress(compressed, plain, out int count) && count == plain.Length ? Parse(plain, file) : null;
    }

    private static ArchiveRun? Parse(ReadOnlyMemory<byte> content, ArchiveFile file)
    {
        var fields = new FieldReader(content);
        long timeMsMax = EntryStamp.TimeMax.Ticks / TimeSpan.TicksPerMillisecond;
        var previous = new ArchivePoint(
            new LogPosition(fields.Number(min: 1), file.FirstIndex - 1),
            TimeSpan.FromMilliseconds(fields.Number(0, timeMsMax)), fields.Number(1, EntryDate.MsMax), (ulong)fields.Number());
        var entries = new RaftLog((int)Math.Min(file.Last.Index - previous.Index, content.Length), previous.Position);

        // The store copies a value immediately if it would keep a large array alive, which makes a replay several times slower.
        var slabs = new PayloadSlabs();
        while (!fields.IsAtEnd)
        {
            var position = new LogPosition(fields.Number(min: entries.Last.Term), entries.LastIndex + 1);
            long kind = fields.Number();
            var level = FeatureLevel.From((ushort)fields.Number(0, ushort.MaxValue));
            if (level.IsNewer) throw new InvalidDataException(level.Refusal(file.Name));
            fields.Require(kind is >= (long)EntryKind.Noop and <= (long)EntryKind.Membership);
            var stamp = new EntryStamp(TimeSpan.FromMilliseconds(fields.Number(0, timeMsMax)), level);
            entries.Append(new Entry(position, (EntryKind)kind, slabs.Copy(fields.Bytes().Span), stamp));
        }

        return fields.IsValid && entries.Last == file.Last.Position ? new ArchiveRun(previous, entries) : null;
    }

    private static uint ChecksumOf(string name) => Crc32C.Compute(Encoding.ASCII.GetBytes(name));
}
