using DEngine.Core.Persistence;
using DEngine.Protocol.Identity;
using DEngine.Storage.Disk;
using DEngine.Storage.Wal.Format;

namespace DEngine.Storage.Wal;

/// <summary>Creates, drops and recycles segment files. A file gets its final name only when it is complete and synced.</summary>
internal sealed class SegmentFiles(IDisk disk, WriteAheadLogOptions options)
{
    private readonly Queue<string> _spares = [];

    /// <summary>The segments that were dropped but still exist under their names.</summary>
    private readonly SortedSet<long> _stranded = [];

    /// <summary>Whether any dropped segments are waiting to be reused.</summary>
    public bool HasSpares => _spares.Count > 0;

    /// <summary>Whether so little disk space is left that no segment is kept for reuse.</summary>
    public bool IsDiskSpaceLow => disk.FreeBytes < 4L * options.SegmentBytes;

    /// <summary>Returns the numbers of the existing segments, in ascending order.</summary>
    public List<long> List()
    {
        var found = new List<long>();
        foreach (string name in disk.List())
        {
            if (SegmentName.TryParse(name, out long sequence)) found.Add(sequence);
        }
        found.Sort();
        return found;
    }

    /// <summary>Returns the owner of each segment whose header can be read.</summary>
    public IEnumerable<(string File, NodeIdentity Owner)> Owners()
    {
        byte[] block = new byte[SegmentHeader.Bytes];
        foreach (string name in disk.List())
        {
            if (!SegmentName.TryParse(name, out _) && !SegmentName.TryParseTemporary(name, out _)) continue;
            using IDiskFile file = disk.Open(name);
            int count = file.Read(0, block);
            if (SegmentHeader.TryRead(block.AsSpan(0, count), out SegmentHeader header)) yield return (name, header.Owner);
        }
    }

    /// <summary>Restores the names of segments whose <see cref="RenameAndRestore"/> was interrupted by the end of a process.</summary>
    public void FinishNaming()
    {
        foreach (string name in disk.List())
        {
            if (SegmentName.TryParseTemporary(name, out long sequence) && !disk.Exists(SegmentName.Of(sequence)))
                disk.Rename(name, SegmentName.Of(sequence));
        }
    }

    /// <summary>
    /// Renames a segment and renames it back. A directory sync that failed in an earlier process leaves a name that is visible and counts as clean, but is not
    /// on the device. Only renaming the file makes the next sync reliable.
    /// </summary>
    public void RenameAndRestore(long sequence)
    {
        disk.Rename(SegmentName.Of(sequence), SegmentName.Temporary(sequence));
        disk.Rename(SegmentName.Temporary(sequence), SegmentName.Of(sequence));
    }

    /// <summary>Creates a segment, whose contents are durable on return. Its name is durable after <see cref="SyncDirectory"/>.</summary>
    /// <exception cref="DiskFullException">The segment was not created, and nothing is left that would block a retry.</exception>
    public OpenSegment Create(SegmentHeader header)
    {
        string name = _spares.TryPeek(out string? spare) ? spare : SegmentName.New(header.Sequence);
        IDiskFile? file = null;
        try
        {
            if (spare is null) disk.Delete(name);
            file = spare is null ? disk.Create(name) : disk.Open(name);
            WriteHeader(file, header with { IsRecycled = spare is not null });
            long zeroedThrough = spare is null ? WriteFirstZeros(file) : file.Length;
            file.Sync();
            disk.Rename(name, SegmentName.Of(header.Sequence));
            if (spare is not null) _spares.Dequeue();
            return new OpenSegment(file, header with { IsRecycled = spare is not null }, SegmentHeader.Bytes, zeroedThrough, options);
        }
        catch (IOException error)
        {
            file?.Dispose();
            if (spare is null && error is DiskFullException) disk.Delete(name);
            throw;
        }
    }

    /// <summary>
    /// Makes all previous creations and renames durable. After a failure it is unknown which names exist, so every failure is final, even a full disk.
    /// </summary>
    public void SyncDirectory()
    {
        try
        {
            disk.SyncDirectory();
        }
        catch (DiskFullException error)
        {
            throw new IOException("The data directory could not be flushed to disk (fsync): the disk is full.", error);
        }
    }

    /// <summary>
    /// Durably removes the first segments of the log, which must already record that they are not needed. The last of them is removed first, so that any others
    /// that a crash leaves do not connect to the log, and are not read as its beginning. If disk space is short, the files are deleted instead of being kept
    /// for reuse.
    /// </summary>
    /// <param name="sequences">The segments to drop, in ascending order. Later segments stay.</param>
    public void Drop(ReadOnlySpan<long> sequences)
    {
        for (int i = sequences.Length - 1; i >= 0; i--)
        {
            Drop(sequences[i]);
            if (i == sequences.Length - 1 || i == 0) SyncDirectory();
        }
    }

    private void Drop(long sequence)
    {
        string name = SegmentName.Of(sequence);
        string spare = SegmentName.Old(sequence);
        try
        {
            if (_spares.Count >= options.RecycledSegmentsMax || IsDiskSpaceLow)
            {
                disk.Delete(name);
                return;
            }
            disk.Rename(name, spare);
        }
        catch (DiskFullException)
        {
            // The directory has no space for a new name. The file stays until its space is requested, or until the log is next opened.
            _stranded.Add(sequence);
            return;
        }
        _spares.Enqueue(spare);
    }

    /// <summary>Deletes the dropped segments that stayed because the directory was full, in the same order as <see cref="Drop(ReadOnlySpan{long})"/>.</summary>
    public void DeleteStranded()
    {
        while (_stranded.Count > 0)
        {
            try
            {
                disk.Delete(SegmentName.Of(_stranded.Max));
            }
            catch (DiskFullException)
            {
                // This is retried for as long as disk space is short.
                return;
            }

            _stranded.Remove(_stranded.Max);
            SyncDirectory();
        }
    }

    /// <summary>Frees the space of the segments that are waiting to be reused.</summary>
    public void DeleteSpares()
    {
        while (_spares.TryDequeue(out string? spare)) disk.Delete(spare);
        SyncDirectory();
    }

    /// <summary>
    /// Removes the files that earlier processes left half created or half dropped, in the same order as <see cref="Drop(ReadOnlySpan{long})"/>.
    /// </summary>
    public void RemoveLeftovers(long firstNeeded)
    {
        foreach (string name in disk.List())
        {
            if (SegmentName.IsLeftover(name)) disk.Delete(name);
        }

        List<long> dropped = List().FindAll(sequence => sequence < firstNeeded);
        for (int i = dropped.Count - 1; i >= 0; i--)
        {
            disk.Delete(SegmentName.Of(dropped[i]));
            if (i == dropped.Count - 1 && i > 0) SyncDirectory();
        }
    }

    /// <returns>The offset up to which the file is filled with zeros.</returns>
    private long WriteFirstZeros(IDiskFile file)
    {
        long zeroedThrough = Math.Min(options.SegmentBytes, (long)SegmentHeader.Bytes + options.ZeroAheadBytes);
        OpenSegment.WriteZeros(file, SegmentHeader.Bytes, zeroedThrough);
        return zeroedThrough;
    }

    private static void WriteHeader(IDiskFile file, SegmentHeader header)
    {
        Span<byte> block = stackalloc byte[SegmentHeader.Bytes];
        header.Write(block);
        file.Write(0, block);
    }
}
