using DEngine.Core.Persistence;
using DEngine.Protocol.Identity;
using DEngine.Storage.Disk;
using DEngine.Storage.Wal.Format;

namespace DEngine.Storage.Wal;

/// <summary>Makes, drops and recycles the files of segments. A name is given only to what is complete and synced.</summary>
internal sealed class SegmentFiles(IDisk disk, WriteAheadLogOptions options)
{
    private readonly Queue<string> _spares = [];

    /// <summary>Dropped, and still there under their names.</summary>
    private readonly SortedSet<long> _stranded = [];

    /// <summary>Segments wait to be used again.</summary>
    public bool HasSpares => _spares.Count > 0;

    /// <summary>So little room is left that none is kept for later use.</summary>
    public bool IsRoomShort => disk.FreeBytes < 4L * options.SegmentBytes;

    /// <summary>Numbers of the segments that are there, ascending.</summary>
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

    /// <summary>Whose segments these are, as far as their headers can be read.</summary>
    public IEnumerable<(string File, NodeIdentity Owner)> Owners()
    {
        byte[] block = new byte[SegmentHeader.Bytes];
        foreach (string name in disk.List())
        {
            if (!SegmentName.TryParse(name, out _) && !SegmentName.TryParseAgain(name, out _)) continue;
            using IDiskFile file = disk.Open(name);
            int count = file.Read(0, block);
            if (SegmentHeader.TryRead(block.AsSpan(0, count), out SegmentHeader header)) yield return (name, header.Owner);
        }
    }

    /// <summary>Gives segments back their names that a process was giving them again when it ended.</summary>
    public void FinishNaming()
    {
        foreach (string name in disk.List())
        {
            if (SegmentName.TryParseAgain(name, out long sequence) && !disk.Exists(SegmentName.Of(sequence)))
                disk.Rename(name, SegmentName.Of(sequence));
        }
    }

    /// <summary>
    /// Gives a segment the name it has. A directory sync that failed under an earlier process leaves a name that can be seen, counts as clean and is not on
    /// the device; only naming the file again makes the next sync tell the truth.
    /// </summary>
    public void NameAgain(long sequence)
    {
        disk.Rename(SegmentName.Of(sequence), SegmentName.Again(sequence));
        disk.Rename(SegmentName.Again(sequence), SegmentName.Of(sequence));
    }

    /// <summary>Makes a segment, durable in content and name when this returns.</summary>
    /// <exception cref="DiskFullException">There is no such segment, nor anything in its way.</exception>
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
    /// Makes the creations and renames so far durable. A failure leaves unknown which names there are, so it is final, "full" included.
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
    /// Takes the first segments out of the log, which has it in writing already that they are not needed; durable on return. The last of them goes first:
    /// what a crash leaves of the others does not join the log then, and is not read as its beginning. Where room is short, theirs is given back.
    /// </summary>
    /// <param name="sequences">Ascending; those that follow stay.</param>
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
            if (_spares.Count >= options.RecycledSegmentsMax || IsRoomShort)
            {
                disk.Delete(name);
                return;
            }
            disk.Rename(name, spare);
        }
        catch (DiskFullException)
        {
            // A directory that has no room for a name: the file stays until its room is asked for, or the next opening removes it.
            _stranded.Add(sequence);
            return;
        }
        _spares.Enqueue(spare);
    }

    /// <summary>Deletes dropped segments that a full directory has kept; in the order of <see cref="Drop(ReadOnlySpan{long})"/>.</summary>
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
                // It is tried again as long as room is short.
                return;
            }

            _stranded.Remove(_stranded.Max);
            SyncDirectory();
        }
    }

    /// <summary>Gives back the room of what waits to be used again.</summary>
    public void DeleteSpares()
    {
        while (_spares.TryDequeue(out string? spare)) disk.Delete(spare);
        SyncDirectory();
    }

    /// <summary>Removes what earlier processes left half made or half dropped; in the order of <see cref="Drop(ReadOnlySpan{long})"/>.</summary>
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

    /// <returns>Up to where the file has zeros.</returns>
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
