using System.Buffers;
using DEngine.Core.Persistence;
using DEngine.Core.Snapshots;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Disk;

namespace DEngine.Storage.Pages;

/// <summary>
/// A paged state as the bytes of a whole snapshot. The store's part is made anew from the pinned state for each pass. The other parts can be captured only
/// once, so they wait in a scratch file.
/// </summary>
/// <param name="files">Of the directory.</param>
/// <param name="capture">With <see cref="StoreCapture.PagesMark"/> for all of the store; this disposes of it.</param>
/// <param name="root">The store's state at the capture, held.</param>
/// <param name="pin">Keeps its pages.</param>
/// <param name="name">Of the scratch file.</param>
internal sealed class PagedOffer(PageFiles files, SnapshotCapture capture, PublishedRoot root, IDisposable pin, string name) : StateOffer(capture.Last)
{
    /// <summary>A peer's place keeps so many times the bytes of one read, more than a sender repeats after a loss. Going further back begins at the front.</summary>
    private const int ReadsKept = 6;

    private readonly List<Part> _parts = [];
    private readonly Dictionary<NodeId, Pass> _passes = [];
    private readonly ArrayBufferWriter<byte> _piece = new();
    private readonly FeatureLevel _level = capture.Level;
    private SnapshotCapture? _capture = capture;
    private PublishedRoot? _root = root;
    private Pass? _first;
    private long _scratchBytes;

    public override bool Step()
    {
        if (_root is null) return false;
        try
        {
            if (_capture is { } rest) return KeepParts(rest);
            Pass first = _first ??= new Pass(Chunks(_root));
            if (first.TryReach(first.End + files.Options.PortionBytes, keptFrom: long.MaxValue)) return true;
        }
        catch (Exception failure) when (failure is DiskFullException or StorageDamagedException or CaptureFailedException)
        {
            // It has no name then, and the leader tries again later.
        }

        _first = null;
        return false;
    }

    public override int Read(NodeId peer, long offset, Span<byte> bytes)
    {
        if (_root is null) return 0;
        if (!_passes.TryGetValue(peer, out Pass? pass) || offset < pass.Start) _passes[peer] = pass = new Pass(Chunks(_root));
        long keptFrom = offset - ((long)ReadsKept * bytes.Length), portionEnd = pass.End + files.Options.PortionBytes;
        try
        {
            if (!pass.TryReach(offset > portionEnd ? portionEnd : offset + bytes.Length, keptFrom)) return 0;
            return offset > portionEnd ? ISnapshotStorage.ReadGoesOn : pass.CopyTo(offset, bytes);
        }
        catch (StorageDamagedException)
        {
            _passes.Remove(peer);
            return 0;
        }
    }

    public override void Close()
    {
        if (_root is null) return;
        (_root, _first) = (null, null);
        _passes.Clear();
        _capture?.Dispose();
        pin.Dispose();
        files.Disk.Delete(name);
    }

    private bool KeepParts(SnapshotCapture rest)
    {
        using IDiskFile file = _parts.Count == 0 ? files.Disk.Create(name) : files.Disk.Open(name);
        for (long end = _scratchBytes + files.Options.PortionBytes; _scratchBytes < end; _scratchBytes += _piece.WrittenCount)
        {
            _piece.ResetWrittenCount();
            if (!rest.WriteNext(_piece, out SnapshotSection section))
            {
                _capture = null;
                rest.Dispose();
                return true;
            }

            file.Write(_scratchBytes, _piece.WrittenSpan);
            _parts.Add(new Part(section, _scratchBytes, _piece.WrittenCount, Crc32C.Compute(_piece.WrittenSpan)));
        }

        Snapshots.SnapshotFiles.Sync(file);
        return true;
    }

    private IEnumerable<byte[]> Chunks(PublishedRoot state)
    {
        var encoder = new SnapshotEncoder(Last, _level);
        ArrayBufferWriter<byte> output = new(), piece = new();
        encoder.Begin(output);
        foreach (Part part in _parts)
        {
            byte[] bytes = ReadBack(part);
            if (part.Section != SnapshotSection.State || !bytes.AsSpan().SequenceEqual(StoreCapture.PagesMark))
            {
                encoder.Write(output, part.Section, bytes);
                yield return Take(output);
                continue;
            }

            using var store = new StoreCapture(state, files.Options.PieceBytes);
            for (piece.ResetWrittenCount(); store.WriteNext(piece); piece.ResetWrittenCount())
            {
                encoder.Write(output, SnapshotSection.State, piece.WrittenSpan);
                yield return Take(output);
            }
        }

        encoder.End(output);
        if (Id.IsNone) Id = encoder.Id;
        yield return Take(output);
    }

    private static byte[] Take(ArrayBufferWriter<byte> output)
    {
        byte[] chunk = output.WrittenSpan.ToArray();
        output.ResetWrittenCount();
        return chunk;
    }

    private byte[] ReadBack(Part part) => ScratchFile.TryRead(files.Disk, name, part.Offset, part.Length, part.Checksum) ?? throw new StorageDamagedException($"{name} is damaged");

    private readonly record struct Part(SnapshotSection Section, long Offset, int Length, uint Checksum);

    /// <summary>One way through the bytes, and those from <see cref="Start"/> to <see cref="End"/>.</summary>
    private sealed class Pass(IEnumerable<byte[]> chunks)
    {
        private readonly IEnumerator<byte[]> _chunks = chunks.GetEnumerator();
        private readonly Queue<byte[]> _kept = new();

        public long Start { get; private set; }

        public long End { get; private set; }

        /// <returns>False: the bytes end before that.</returns>
        public bool TryReach(long end, long keptFrom)
        {
            while (End < end && _chunks.MoveNext())
            {
                _kept.Enqueue(_chunks.Current);
                End += _chunks.Current.Length;
                while (_kept.TryPeek(out byte[]? oldest) && Start + oldest.Length <= keptFrom) Start += _kept.Dequeue().Length;
            }

            return End >= end;
        }

        public int CopyTo(long offset, Span<byte> bytes)
        {
            long at = Start;
            foreach (byte[] chunk in _kept)
            {
                (long from, long to) = (Math.Max(at, offset), Math.Min(at + chunk.Length, offset + bytes.Length));
                if (from < to) chunk.AsSpan((int)(from - at), (int)(to - from)).CopyTo(bytes[(int)(from - offset)..]);
                at += chunk.Length;
            }

            return bytes.Length;
        }
    }
}
