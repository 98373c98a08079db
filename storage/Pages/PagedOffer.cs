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
/// An offer, which is the state that a leader has prepared to send to a peer. It presents a paged state as the bytes of a full snapshot. The store's part is
/// generated again from a read view for each pass over the bytes. The other parts can be captured only once, so they are kept in a scratch file.
/// </summary>
/// <param name="files">The page files of the data directory.</param>
/// <param name="capture">
/// A capture that was made for <see cref="CapturePurpose.Offer"/>, and therefore lacks the store's part. The offer disposes of it.
/// </param>
/// <param name="view">A read view of the store at the time of the capture. The offer closes it.</param>
/// <param name="name">The name of the scratch file.</param>
internal sealed class PagedOffer(PageFiles files, ISnapshotCapture capture, StoreView view, string name) : StateOffer(capture.Last)
{
    /// <summary>
    /// Each peer's pass retains this many times the size of the longest read, which is more than a sender retransmits after a message loss. A read that goes
    /// further back restarts the pass from the beginning.
    /// </summary>
    private const int ReadsKept = 6;

    private readonly List<Part> _parts = [];
    private readonly Dictionary<NodeId, Pass> _passes = [];
    private readonly ArrayBufferWriter<byte> _piece = new();
    private readonly FeatureLevel _level = capture.Level;
    private readonly StorePlaceholder? _placeholder = (capture.Purpose as CapturePurpose.Offer)?.Placeholder;
    private ISnapshotCapture? _capture = capture;
    private PublishedRoot? _root = view.Root;
    private Pass? _first;
    private long _scratchBytes;
    private int _longestRead;

    /// <summary>The store's pieces precede the part with this index. There always is such a part, because a capture ends with its digest.</summary>
    private int? _partAfterStore;

    public override bool Step()
    {
        if (_root is null) return false;
        Steps++;
        try
        {
            if (_capture is { } rest) return KeepParts(rest);
            Pass first = _first ??= new Pass(Chunks(_root));
            if (first.Advance(first.Bytes.End + files.Options.PortionBytes, keptBytes: 0)) return true;
        }
        catch (Exception failure) when (failure is DiskFullException or StorageDamagedException or CaptureFailedException)
        {
            // The offer is left without a snapshot ID, and the leader tries again later.
            HasLackedSpace = failure is DiskFullException;
            if (failure is StorageDamagedException { IsReadFailure: true }) ReadFailure = failure.Message;
        }

        _first = null;
        return false;
    }

    public override int Read(NodeId peer, long offset, Span<byte> bytes)
    {
        if (_root is null) return 0;
        if (!_passes.TryGetValue(peer, out Pass? pass) || offset < pass.Bytes.Start) _passes[peer] = pass = new Pass(Chunks(_root));
        _longestRead = Math.Max(_longestRead, bytes.Length);
        long end = offset + bytes.Length, portionEnd = pass.Bytes.End + files.Options.PortionBytes;
        try
        {
            if (!pass.Advance(Math.Min(end, portionEnd), (long)ReadsKept * _longestRead)) return 0;
            if (pass.Bytes.End < end)
            {
                Steps++;
                return ISnapshotStorage.ReadGoesOn;
            }

            pass.Bytes.CopyTo(offset, bytes);
            return bytes.Length;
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
        view.Dispose();
        files.Disk.Delete(name);
    }

    private bool KeepParts(ISnapshotCapture rest)
    {
        if (rest.ReadAhead()) return true;
        using IDiskFile file = _parts.Count == 0 ? files.Disk.Create(name) : files.Disk.Open(name);
        for (long end = _scratchBytes + files.Options.PortionBytes; _scratchBytes < end; _scratchBytes += _piece.WrittenCount)
        {
            if (_parts.Count > 0 && rest.ReadAhead()) break;
            _piece.ResetWrittenCount();
            if (!rest.WriteNext(_piece, out SnapshotSection section))
            {
                _capture = null;
                rest.Dispose();
                return true;
            }

            if (_placeholder is { IsReached: true }) _partAfterStore ??= _parts.Count;
            if (FloorBytes > 0 && files.Disk.FreeBytes - _piece.WrittenCount < FloorBytes) throw new DiskFullException($"{name} does not fit on the disk.");
            file.Write(_scratchBytes, _piece.WrittenSpan);
            _parts.Add(new Part(section, _scratchBytes, _piece.WrittenCount, Crc32C.Compute(_piece.WrittenSpan)));
        }

        Snapshots.SnapshotFiles.Sync(file);
        return true;
    }

    /// <summary>
    /// Generates the bytes of the snapshot. Each chunk is valid until the next one is requested. An empty chunk means that one step's worth of values has been
    /// read.
    /// </summary>
    private IEnumerable<ReadOnlyMemory<byte>> Chunks(PublishedRoot state)
    {
        var encoder = new SnapshotEncoder(Last, _level);
        ArrayBufferWriter<byte> output = new(), piece = new();
        encoder.Begin(output);
        for (int i = 0; i < _parts.Count; i++)
        {
            if (i == _partAfterStore)
            {
                using var store = new StoreCapture(state, files.Options.PieceBytes) { ReadAhead = new PageReadAhead(files, (PageVolume)state.Values, Readers) };
                while (store.WriteNext(piece))
                {
                    if (!store.IsPaused) encoder.Write(output, SnapshotSection.State, Take(piece).Span);
                    yield return store.IsPaused ? default : Take(output);
                }
            }

            encoder.Write(output, _parts[i].Section, ReadBack(_parts[i]));
            yield return Take(output);
        }

        encoder.End(output);
        if (Id.IsNone) Id = encoder.Id;
        yield return Take(output);
    }

    private static ReadOnlyMemory<byte> Take(ArrayBufferWriter<byte> output)
    {
        ReadOnlyMemory<byte> written = output.WrittenMemory;
        output.ResetWrittenCount();
        return written;
    }

    private byte[] ReadBack(Part part) => ScratchFile.TryRead(files.Disk, name, part.Offset, part.Length, part.Checksum)
        ?? throw new StorageDamagedException($"{name} is corrupted");

    private readonly record struct Part(SnapshotSection Section, long Offset, int Length, uint Checksum);

    /// <summary>One sequential pass over the bytes of the snapshot.</summary>
    private sealed class Pass(IEnumerable<ReadOnlyMemory<byte>> chunks)
    {
        private readonly IEnumerator<ReadOnlyMemory<byte>> _chunks = chunks.GetEnumerator();

        public ByteRing Bytes { get; } = new();

        /// <summary>Advances to an offset, or until one step's worth of values has been read.</summary>
        /// <returns>False if the snapshot ends before that offset.</returns>
        public bool Advance(long end, long keptBytes)
        {
            while (Bytes.End < end)
            {
                if (!_chunks.MoveNext()) return false;
                if (_chunks.Current.IsEmpty) break;
                Bytes.Append(_chunks.Current.Span, keptBytes);
            }

            return true;
        }
    }
}
