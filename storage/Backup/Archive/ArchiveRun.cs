using System.Buffers;
using System.Buffers.Binary;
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

/// <summary>A file of consecutive committed entries. Its checksum covers its name too, so a renamed or misplaced file is not believed. See docs/internals/archive.md.</summary>
/// <param name="Previous">The state before the first entry.</param>
/// <param name="Entries">Their payloads lie in small arrays, as those of a node's log do.</param>
internal sealed record ArchiveRun(ArchivePoint Previous, RaftLog Entries)
{
    /// <summary>Far more than a run and the largest entry together. It bounds what a foreign file can make a reader allocate.</summary>
    private const int FileBytesMax = 1 << 30;

    /// <summary>A run is handed over in pieces of this size, so that writing it allocates nothing large.</summary>
    private const int PieceBytes = 64 << 10;

    private static ReadOnlySpan<byte> Magic => "ENGARUN1"u8;

    /// <summary>The name that a job's file gets.</summary>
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

    /// <summary>The time and the date after the next entry, as an applier computes them. The digest is left out.</summary>
    public static ArchivePoint After(in ArchivePoint previous, in Entry entry)
    {
        TimeSpan time = entry.Stamp.Time > previous.Time ? entry.Stamp.Time : previous.Time;
        RecordedDate date = RecordedDate.In(entry) ?? RecordedDate.Of(previous.DateMs, previous.Time)!.Value;
        return new ArchivePoint(entry.Position, time, date.DateMsAt(time), Digest: 0);
    }

    /// <returns>The size of the file.</returns>
    public static long Write(ArchiveJob.Run job, string name, IArchiveUpload upload, StepLimits limits = default)
    {
        var piece = new ArrayBufferWriter<byte>(PieceBytes + (PieceBytes / 4));
        var fields = new FieldWriter(piece);
        (uint checksum, long bytes, ArchivePoint previous) = (ChecksumOf(name), 0, job.Previous);
        piece.Write(Magic);
        fields.Numbers(previous.Position.Term, previous.Time.Ticks / TimeSpan.TicksPerMillisecond, previous.DateMs, (long)previous.Digest);
        foreach (Entry entry in job.Entries)
        {
            fields.Numbers(entry.Term, (long)entry.Kind, entry.Stamp.Level.Value, entry.Stamp.Time.Ticks / TimeSpan.TicksPerMillisecond).Bytes(entry.Payload.Span);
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

    /// <exception cref="InvalidDataException">The file is missing, short or damaged, or of a newer feature level.</exception>
    public static ArchiveRun Read(IArchive archive, ArchiveFile file)
    {
        if (file.Bytes < Magic.Length + sizeof(uint) || file.Bytes > FileBytesMax) throw ArchiveDamage.Of(archive, file, $"it has {file.Bytes} bytes, which no run has");
        byte[] bytes = new byte[file.Bytes];
        using (Stream source = ArchiveDamage.Open(archive, file))
        {
            if (source.ReadAtLeast(bytes, bytes.Length, throwOnEndOfStream: false) < bytes.Length) throw ArchiveDamage.Of(archive, file, "it ends early");
        }

        Memory<byte> content = bytes.AsMemory(..^sizeof(uint));
        if (Crc32C.Compute(content.Span, ChecksumOf(file.Name)) != BinaryPrimitives.ReadUInt32LittleEndian(bytes.AsSpan(content.Length)))
            throw ArchiveDamage.Of(archive, file, "its checksum is wrong, so it was cut, changed or renamed");
        return (content.Span.StartsWith(Magic) ? Parse(new FieldReader(content[Magic.Length..]), file) : null)
            ?? throw new InvalidDataException($"{file.Name} in {archive.Location} is of a format that this program does not know. Use the program that wrote it.");
    }

    private static ArchiveRun? Parse(FieldReader fields, ArchiveFile file)
    {
        long timeMsMax = EntryStamp.TimeMax.Ticks / TimeSpan.TicksPerMillisecond;
        var previous = new ArchivePoint(
            new LogPosition(fields.Number(min: 1), file.FirstIndex - 1), TimeSpan.FromMilliseconds(fields.Number(0, timeMsMax)), fields.Number(1, EntryDate.MsMax), (ulong)fields.Number());
        var entries = new RaftLog((int)Math.Min(file.Last.Index - previous.Index, file.Bytes), previous.Position);

        // The store copies a value at once if it would keep a large array alive, which makes a replay several times slower.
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
