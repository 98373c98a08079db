using System.Buffers;
using DEngine.Core.Nodes;
using DEngine.Core.Persistence;
using DEngine.Core.Snapshots;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Storage.Disk;
using DEngine.Storage.Snapshots;

namespace DEngine.Storage.Pages;

/// <summary>
/// Converts a received full snapshot into pages and a checkpoint, on a disk that cannot hold both forms. The snapshot's disk space is freed as it is read, so
/// the two forms together need little more than one of them. Use it only on the snapshot thread.
/// </summary>
/// <remarks>Nothing depends on these files until the last step renames the checkpoint. A crash before that loses only the transfer.</remarks>
internal sealed class SnapshotPageConverter : IDisposable
{
    private const int CopyBytes = 64 << 10;

    private static readonly string CheckpointName = PageName.Scratch("checkpoint", 0);

    private readonly PageFiles _files;
    private readonly PagedStore _store;
    private readonly SnapshotFiles _snapshots;
    private readonly SnapshotId _id;
    private readonly SnapshotRestore _restore;
    private readonly long _segmentBytes;

    /// <summary>The snapshot as it was received.</summary>
    private readonly Spool _arrived;

    /// <summary>
    /// The snapshot's chunks that do not belong to the store. They are held here until the pages are written, because a checkpoint begins with the list of its
    /// pages.
    /// </summary>
    private readonly Spool _others;
    private readonly IEnumerator<SnapshotCheck> _steps;

    /// <summary>The restore that builds the store, or null if no piece of the store has been read yet.</summary>
    private PagedRestore? _built;
    private long _othersBeforeStore;
    private long _otherCount;
    private bool _isStorePiece;
    private IDiskFile? _file;
    private SnapshotOutput? _output;

    /// <param name="files">The page files of the data directory.</param>
    /// <param name="store">The store that has begun its part of <paramref name="restore"/>.</param>
    /// <param name="snapshots">The snapshot files, which have received all bytes of the snapshot.</param>
    /// <param name="id">The ID of the snapshot, which <see cref="CanConvert"/> must have accepted.</param>
    /// <param name="restore">An empty restore. The caller keeps ownership of it.</param>
    public SnapshotPageConverter(PageFiles files, PagedStore store, SnapshotFiles snapshots, SnapshotId id, SnapshotRestore restore)
    {
        (_files, _store, _snapshots, _id, _restore) = (files, store, snapshots, id, restore);
        _segmentBytes = files.Options.PageBytesFor(id.Bytes);
        _arrived = new Spool(files.Disk, "arrived", _segmentBytes);
        _others = new Spool(files.Disk, "others", _segmentBytes);
        _steps = Steps().GetEnumerator();
    }

    /// <summary>The disk space that the conversion uses now or was about to use, in addition to the size of the snapshot.</summary>
    public long ExtraBytes => _arrived.HeldBytes + _others.HeldBytes + (_built?.Bytes ?? 0) + (_output?.Bytes ?? 0) + _segmentBytes - _id.Bytes;

    /// <summary>
    /// The number of bytes to process in one step. It is at most one segment, because each segment needs its own reads, and the leader sees progress only
    /// between steps.
    /// </summary>
    private long StepBytes => Math.Min(_snapshots.PortionBytes, _segmentBytes);

    /// <summary>
    /// Returns true if a snapshot's pages may not fit on the disk next to the snapshot. With short values, the pages are a third larger than the snapshot.
    /// </summary>
    /// <param name="snapshotBytes">The size of the snapshot.</param>
    /// <param name="freeBytes">The free disk space that remains with the snapshot on the disk.</param>
    /// <param name="options">The page size and the free space limits.</param>
    public static bool IsNeeded(long snapshotBytes, long freeBytes, PageOptions options) =>
        snapshotBytes > options.PageBytes && freeBytes - options.Floors.Saves < snapshotBytes + (snapshotBytes / 2);

    /// <summary>Returns the minimum free space that the conversion needs: enough for a partly read segment and for the page that is being written.</summary>
    public static long FreeBytesMin(long snapshotBytes, PageOptions options) => Math.Min(snapshotBytes, 2 * options.PageBytesFor(snapshotBytes));

    /// <summary>
    /// Returns true if the snapshot's feature level allows a checkpoint to replace it. A checkpoint that replaces a backup needs a level that supports
    /// <see cref="SnapshotSection.Origin"/>.
    /// </summary>
    public static bool CanConvert(IDiskFile snapshot)
    {
        try
        {
            SnapshotReader reader = SnapshotReader.Open(snapshot);
            return reader.TryRead(out SnapshotSection first, out _)
                && (first == SnapshotSection.Membership ? EntryRules.Of(reader.Level).HasCheckpoints : EntryRules.Of(reader.Level).RecordsOrigin);
        }
        catch (InvalidDataException)
        {
            // The snapshot has another format version, which the regular check reports.
            return false;
        }
    }

    /// <summary>
    /// Does about one portion of the work. After any result other than <see cref="SnapshotCheck.GoesOn"/>, the caller must call <see cref="Discard"/>.
    /// </summary>
    /// <exception cref="DiskFullException">The disk is full. The snapshot has to be received again.</exception>
    public SnapshotCheck Step()
    {
        try
        {
            return _steps.MoveNext() ? _steps.Current : SnapshotCheck.Wrong;
        }
        catch (InvalidDataException problem)
        {
            // The snapshot has another format version, or is meant for a witness. Nothing that a leader sends may stop this node (M2).
            _restore.Refuse(problem.Message);
            return SnapshotCheck.Wrong;
        }
    }

    /// <summary>Deletes the scratch files, and what is left of the snapshot. The pages belong to the restore.</summary>
    public void Discard()
    {
        Dispose();
        _snapshots.DropPart();
        _arrived.Delete();
        _others.Delete();
        _files.Disk.Delete(CheckpointName);
    }

    /// <summary>Closes the files.</summary>
    public void Dispose()
    {
        _steps.Dispose();
        _arrived.Dispose();
        _others.Dispose();
        _file?.Dispose();
        _file = null;
    }

    private IEnumerable<SnapshotCheck> Steps()
    {
        foreach (SnapshotCheck step in MoveToSpool(_snapshots.Part)) yield return step;
        _snapshots.DropPart();

        SnapshotReader reader = SnapshotReader.Open(_arrived);
        var others = new SnapshotOutput(_others, _id.Last, reader.Level, _snapshots.PortionBytes);
        while (ReadPortion(reader, others)) yield return SnapshotCheck.GoesOn;
        if (!reader.Is(_id) || _otherCount == 0) yield break;
        _arrived.Delete();
        _ = others.Finish();
        _restore.BackupLevel = reader.Level;

        while (_built?.TryWriteRest() == true) yield return SnapshotCheck.GoesOn;

        // The pages must be durable before the checkpoint references them (K7).
        SnapshotFiles.SyncDirectory(_files.Disk);
        _file = _files.Disk.Create(CheckpointName);
        _output = new SnapshotOutput(_file, _id.Last, reader.Level, _snapshots.PortionBytes);
        PublishedRoot? state = _built?.Engine.Freeze(_id.Last.Index);
        foreach ((SnapshotSection section, byte[] piece) in state is null ? [] : Front(state))
        {
            if (_output.Write(section, piece)) yield return SnapshotCheck.GoesOn;
        }

        SnapshotReader waiting = SnapshotReader.Open(_others);
        for (long i = 0, stepEnd = StepBytes; i < _otherCount; i++)
        {
            foreach (byte[] piece in state is not null && i == _othersBeforeStore ? StorePieces(state) : [])
            {
                if (_output.Write(SnapshotSection.State, piece)) yield return SnapshotCheck.GoesOn;
            }

            if (!waiting.TryRead(out SnapshotSection section, out ReadOnlySpan<byte> other)) yield break;
            _others.FreeBefore(waiting.VerifiedBytes);
            _ = _output.Write(section, other);
            if (waiting.VerifiedBytes < stepEnd) continue;
            stepEnd = waiting.VerifiedBytes + StepBytes;
            yield return SnapshotCheck.GoesOn;
        }

        // If there is no store, the new file is identical to the received snapshot.
        SnapshotId written = _output.Finish();
        RenameCheckpoint();
        if (state is not null) _restore.KeptAs = written;
        yield return SnapshotCheck.Whole;
    }

    /// <summary>Moves the received file into the spool. A file can be truncated only at its end, so the last segment is moved first.</summary>
    private IEnumerable<SnapshotCheck> MoveToSpool(IDiskFile part)
    {
        byte[] buffer = new byte[Math.Min(CopyBytes, StepBytes)];
        long moved = 0;
        for (long end = _id.Bytes, start; end > 0; end = start)
        {
            start = (end - 1) / _segmentBytes * _segmentBytes;
            for (long offset = start; offset < end; offset += buffer.Length)
            {
                int count = part.Read(offset, buffer.AsSpan(0, (int)Math.Min(buffer.Length, end - offset)));
                _arrived.Write(offset, buffer.AsSpan(0, count));
                if ((moved += count) < StepBytes) continue;
                moved = 0;
                _arrived.Sync();
                yield return SnapshotCheck.GoesOn;
            }

            part.SetLength(start);
        }
    }

    /// <returns>False if nothing more can be read.</returns>
    private bool ReadPortion(SnapshotReader reader, SnapshotOutput others)
    {
        long portionEnd = reader.VerifiedBytes + StepBytes;
        _store.OnRestoring = built => (_built, _isStorePiece) = (built, true);
        try
        {
            while (reader.TryRead(out SnapshotSection section, out ReadOnlySpan<byte> piece))
            {
                _arrived.FreeBefore(reader.VerifiedBytes);
                _isStorePiece = false;
                _restore.Read(section, piece);
                if (_isStorePiece && !piece.StartsWith(StoreCapture.Mark)) throw new InvalidDataException(
                    "The key-value store in a snapshot has an older format (feature level) than the snapshot itself.");
                if (_isStorePiece)
                {
                    _othersBeforeStore = _otherCount;
                }
                else
                {
                    _ = others.Write(section, piece);
                    _otherCount++;
                }

                if (reader.VerifiedBytes >= portionEnd) return true;
            }

            return false;
        }
        finally
        {
            _store.OnRestoring = null;
        }
    }

    /// <summary>Returns the chunks that a checkpoint has before the chunks that it shares with a full snapshot.</summary>
    private IEnumerable<(SnapshotSection Section, byte[] Piece)> Front(PublishedRoot state)
    {
        foreach (byte[] piece in Manifest.Write(state.Changes.FirstRevision, _built!.Pages, hasLost: static _ => false))
            yield return (SnapshotSection.Pages, piece);
        yield return (SnapshotSection.Ages, HistoryAges.Unknown);
        if (_restore is { Membership: null, Origin.IsNone: true }) yield return (SnapshotSection.Origin, SnapshotOrigin.Write(HistoryId.OfBackup(_id)));
    }

    private IEnumerable<byte[]> StorePieces(PublishedRoot state)
    {
        using var capture = new StoreCapture(state, _files.Options.PieceBytes, isCheckpoint: true);
        for (var piece = new ArrayBufferWriter<byte>(); capture.WriteNext(piece); piece.ResetWrittenCount()) yield return piece.WrittenSpan.ToArray();
    }

    private void RenameCheckpoint()
    {
        _file!.Dispose();
        _file = null;
        Dictionary<long, long> pages = (_built?.Pages ?? []).ToDictionary(static page => page.Number, static page => page.Head.FileBytes);

        // A checkpoint may already exist at this position. After a failed rename or sync, startup may find either checkpoint, so the pages of both are kept
        // until the rename is durable.
        _files.Checkpoints[_id.Last] = new(pages.Concat(_files.Checkpoints.GetValueOrDefault(_id.Last) ?? []));
        _snapshots.NameReceived(CheckpointName, _id.Last);
        if (_built is null) _files.Checkpoints.Remove(_id.Last);
        else _files.Checkpoints[_id.Last] = pages;
    }
}
