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
/// Turns a whole snapshot that has arrived into pages and a checkpoint, on a disk that cannot hold both. The file is freed while it is read, so the two together
/// take little more than one of them. The snapshots' thread.
/// </summary>
/// <remarks>
/// Nothing rests on any of these files until the checkpoint gets its name, in the last step. A crash before that costs the transfer and nothing else.
/// </remarks>
internal sealed class PagedIntake : IDisposable
{
    private const int CopyBytes = 64 << 10;

    private static readonly string CheckpointName = PageName.Scratch("checkpoint", 0);

    private readonly PageFiles _files;
    private readonly PagedStore _store;
    private readonly SnapshotFiles _snapshots;
    private readonly SnapshotId _id;
    private readonly SnapshotRestore _restore;
    private readonly long _segmentBytes;

    /// <summary>The snapshot as it has arrived.</summary>
    private readonly Spool _arrived;

    /// <summary>Its chunks that are not the store's. They wait here, because a checkpoint begins with the list of its pages.</summary>
    private readonly Spool _others;
    private readonly IEnumerator<SnapshotCheck> _steps;

    /// <summary>Null: the snapshot has had no piece of the store yet.</summary>
    private PagedRestore? _built;
    private long _othersBeforeStore;
    private long _otherCount;
    private bool _isStorePiece;
    private IDiskFile? _file;
    private SnapshotOutput? _output;

    /// <param name="files">Of the directory.</param>
    /// <param name="store">Has begun the store's part of <paramref name="restore"/>.</param>
    /// <param name="snapshots">Has received all bytes of the snapshot.</param>
    /// <param name="id">Of the snapshot; <see cref="MayTake"/> has allowed it.</param>
    /// <param name="restore">Empty. It stays the caller's.</param>
    public PagedIntake(PageFiles files, PagedStore store, SnapshotFiles snapshots, SnapshotId id, SnapshotRestore restore)
    {
        (_files, _store, _snapshots, _id, _restore) = (files, store, snapshots, id, restore);
        _segmentBytes = files.Options.PageBytesBeside(id.Bytes);
        _arrived = new Spool(files.Disk, "arrived", _segmentBytes);
        _others = new Spool(files.Disk, "others", _segmentBytes);
        _steps = Steps().GetEnumerator();
    }

    /// <summary>The disk space that it takes now or was about to take, beyond the size of the snapshot.</summary>
    public long ExtraBytes => _arrived.HeldBytes + _others.HeldBytes + (_built?.Bytes ?? 0) + (_output?.Bytes ?? 0) + _segmentBytes - _id.Bytes;

    /// <summary>Each segment costs reads of its own, and the leader sees progress only between steps.</summary>
    private long StepBytes => Math.Min(_snapshots.PortionBytes, _segmentBytes);

    /// <summary>Whether the pages of a snapshot may not fit beside it. Those of short values take a third more than the snapshot.</summary>
    /// <param name="snapshotBytes">The size of the snapshot.</param>
    /// <param name="freeBytes">What is free beside it.</param>
    /// <param name="options">The sizes.</param>
    public static bool IsNeeded(long snapshotBytes, long freeBytes, PageOptions options) =>
        snapshotBytes > options.PageBytes && freeBytes - options.Floors.Saves < snapshotBytes + (snapshotBytes / 2);

    /// <summary>The free space that it needs at least: for a segment that has been read in part, and for the page that is written meanwhile.</summary>
    public static long FreeBytesMin(long snapshotBytes, PageOptions options) => Math.Min(snapshotBytes, 2 * options.PageBytesBeside(snapshotBytes));

    /// <summary>Whether the snapshot's feature level allows a checkpoint in its place. That of a backup needs <see cref="SnapshotSection.Origin"/>.</summary>
    public static bool MayTake(IDiskFile snapshot)
    {
        try
        {
            SnapshotReader reader = SnapshotReader.Open(snapshot);
            return reader.TryRead(out SnapshotSection first, out _) && reader.Level >= (first == SnapshotSection.Membership ? FeatureLevel.Third : FeatureLevel.Fifth);
        }
        catch (InvalidDataException)
        {
            // It is of another version, which the ordinary check reports.
            return false;
        }
    }

    /// <summary>Does about a portion of the work. After any result but <see cref="SnapshotCheck.GoesOn"/>, the caller calls <see cref="Discard"/>.</summary>
    /// <exception cref="DiskFullException">The snapshot has to be received again.</exception>
    public SnapshotCheck Step()
    {
        try
        {
            return _steps.MoveNext() ? _steps.Current : SnapshotCheck.Wrong;
        }
        catch (InvalidDataException problem)
        {
            // It is of another version, or for a witness: by what a leader sends this node does not end (M2).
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

        // The pages are durable before the checkpoint names them (K7).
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
            _others.FreeBefore(waiting.Sound);
            _ = _output.Write(section, other);
            if (waiting.Sound < stepEnd) continue;
            stepEnd = waiting.Sound + StepBytes;
            yield return SnapshotCheck.GoesOn;
        }

        // Without a store the file is the snapshot again, byte for byte.
        SnapshotId written = _output.Finish();
        Name();
        if (state is not null) _restore.KeptAs = written;
        yield return SnapshotCheck.Whole;
    }

    /// <summary>A file can be cut only at its end, so the last segment moves first.</summary>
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

    /// <returns>False: nothing more can be read.</returns>
    private bool ReadPortion(SnapshotReader reader, SnapshotOutput others)
    {
        long portionEnd = reader.Sound + StepBytes;
        _store.OnRestoring = built => (_built, _isStorePiece) = (built, true);
        try
        {
            while (reader.TryRead(out SnapshotSection section, out ReadOnlySpan<byte> piece))
            {
                _arrived.FreeBefore(reader.Sound);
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

                if (reader.Sound >= portionEnd) return true;
            }

            return false;
        }
        finally
        {
            _store.OnRestoring = null;
        }
    }

    /// <summary>What a checkpoint has before the chunks of a whole snapshot.</summary>
    private IEnumerable<(SnapshotSection Section, byte[] Piece)> Front(PublishedRoot state)
    {
        foreach (byte[] piece in Manifest.Write(state.Changes.FirstRevision, _built!.Pages, hasLost: static _ => false)) yield return (SnapshotSection.Pages, piece);
        yield return (SnapshotSection.Ages, HistoryAges.Unknown);
        if (_restore is { Membership: null, Origin.IsNone: true }) yield return (SnapshotSection.Origin, SnapshotOrigin.Write(HistoryId.OfBackup(_id)));
    }

    private IEnumerable<byte[]> StorePieces(PublishedRoot state)
    {
        using var capture = new StoreCapture(state, _files.Options.PieceBytes, isCheckpoint: true);
        for (var piece = new ArrayBufferWriter<byte>(); capture.WriteNext(piece); piece.ResetWrittenCount()) yield return piece.WrittenSpan.ToArray();
    }

    private void Name()
    {
        _file!.Dispose();
        _file = null;
        Dictionary<long, long> pages = (_built?.Pages ?? []).ToDictionary(static page => page.Number, static page => page.Head.FileBytes);

        // The position may have a checkpoint already. After a failed rename or sync a start may find either one, so the pages of both stay until then.
        _files.Checkpoints[_id.Last] = new(pages.Concat(_files.Checkpoints.GetValueOrDefault(_id.Last) ?? []));
        _snapshots.NameReceived(CheckpointName, _id.Last);
        if (_built is null) _files.Checkpoints.Remove(_id.Last);
        else _files.Checkpoints[_id.Last] = pages;
    }
}
