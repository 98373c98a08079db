using DEngine.Core.Log;
using DEngine.Core.Persistence;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Disk;
using DEngine.Storage.Faster.Device;
using DEngine.Storage.Wal;
using FASTER.core;

namespace DEngine.Storage.Faster.Log;

/// <summary>Stores the Raft log in Microsoft FASTER's FasterLog, on an <see cref="IDisk"/>.</summary>
/// <remarks>
/// <para>
/// <see cref="Write"/> adds records to FasterLog's memory, where they do not survive a process crash. When <see cref="Sync"/> returns, the records and the
/// commit that covers them are durable. FasterLog cannot truncate a suffix, so a later record supersedes the earlier ones instead.
/// </para>
/// <para>Use the log from one thread at a time. After any I/O error other than a full disk, the log is unusable. See storage/Faster/README.md.</para>
/// </remarks>
public sealed partial class FasterLogStorage : ILogStorage
{
    private const string Prefix = "faster-log.";

    /// <summary>The most that a record takes in addition to its payload: its header, and FasterLog's length and alignment.</summary>
    private const int OverheadBytes = FasterRecord.HeaderBytes + 8;

    private readonly IDisk _disk;
    private readonly FasterLogOptions _options;
    private readonly List<EntryLocation> _locations = [];
    private long _firstLocationIndex = 1;
    private LogExtent _extent = LogExtent.New;
    private LogExtent _extentBefore = LogExtent.New;
    private DroppedPrefix _dropped;
    private HardState _hardState;
    private RecoveryReason _recovery;
    private uint _chain;
    private uint _chainBefore;
    private long _begin;
    private bool _isDirty;
    private long _freeBytes;
    private byte[] _record = new byte[4 << 10];
    private CommitFile? _commits;
    private DiskDevice? _device;
    private FasterLog? _log;
    private int _fragmentBytesMax;
    private bool _isOpened;
    private bool _isUsable;

    /// <summary>Initializes a FASTER log on the specified disk. Call <see cref="Open"/> before you use it.</summary>
    /// <param name="disk">
    /// The disk that stores the log's files. It may contain other files, but not those of a <see cref="WriteAheadLog"/>. The caller keeps ownership of it.
    /// </param>
    /// <param name="options">The options, or null to use the defaults. An existing log keeps the page and segment sizes that it was created with.</param>
    /// <exception cref="ArgumentException">An option is out of range.</exception>
    public FasterLogStorage(IDisk disk, FasterLogOptions? options = null)
    {
        ArgumentNullException.ThrowIfNull(disk);
        _options = options ?? new FasterLogOptions();
        _options.Check();
        _disk = disk;
    }

    /// <inheritdoc/>
    public long FreeBytes => _disk.FreeBytes;

    /// <summary>Determines whether a disk contains the files of a FASTER log.</summary>
    public static bool IsIn(IDisk disk)
    {
        ArgumentNullException.ThrowIfNull(disk);
        return CommitFile.IsIn(disk) || DeviceFile.List(disk, Prefix).Count > 0;
    }

    /// <summary>Reads, from the FASTER log on a disk, the unique ID of the data directory that the log belongs to. The disk is not modified.</summary>
    /// <returns>The identity, or the default value if there is no FASTER log or it does not record an identity.</returns>
    /// <exception cref="StorageDamagedException">The log's commit file cannot be read.</exception>
    public static NodeIdentity OwnerOf(IDisk disk)
    {
        ArgumentNullException.ThrowIfNull(disk);
        if (!CommitFile.IsIn(disk)) return default;
        using CommitFile commits = CommitFile.Open(disk);
        return commits.Newest.Owner;
    }

    /// <inheritdoc/>
    /// <exception cref="InvariantViolationException">The entries are not contiguous with the existing log.</exception>
    public void Write(PersistBatch batch)
    {
        ArgumentNullException.ThrowIfNull(batch);
        FasterLog log = Usable();
        if (batch.IsEmpty) return;
        Check(batch);
        if (batch.EntryCount > 0 || batch.TruncateFrom is not null) EnsureFreeSpace(Measure(batch));
        Guarded(() => Enqueue(log, batch));
        _isDirty = true;
    }

    /// <inheritdoc/>
    public void Sync()
    {
        FasterLog log = Usable();
        if (!_isDirty) return;
        Guarded(() => Commit(log));
        _isDirty = false;
    }

    /// <summary>Closes the log's files without flushing them to disk. Writes since the last <see cref="Sync"/> are lost.</summary>
    public void Dispose()
    {
        _isUsable = false;
        _device?.Close();
        _log?.Dispose();
        _log = null;
        _device?.Dispose();
        _commits?.Dispose();
    }

    private FasterLog Usable()
    {
        Invariant.Holds(_isOpened, "a log is opened before it is used");
        if (_isUsable && _log is not null) return _log;
        throw new IOException("The log has failed or is closed, and writes since its last fsync are lost. Reopen the data directory.");
    }

    /// <summary>
    /// Runs an action, and leaves the log unusable if it throws for any reason, because a half-finished operation leaves a state that cannot be trusted.
    /// </summary>
    private void Guarded(Action action)
    {
        _isUsable = false;
        try
        {
            action();
        }
        catch (DiskFullException error)
        {
            // Space that was available when the batch was accepted has been denied later. As with any failed write, the contents are now unknown.
            throw new IOException("The log could not be written: the disk is full.", error);
        }
        catch (FasterException error)
        {
            throw new IOException($"The FASTER log has failed: {error.Message}", error);
        }
        _isUsable = true;
    }

    /// <summary>
    /// Rejects a batch if the device might not have space for it and everything else that may be in memory, because a record cannot be withdrawn once it is in
    /// FasterLog. It queries the device only every few MiB. A batch that adds no record is always accepted, because dropping a prefix is what frees space.
    /// </summary>
    private void EnsureFreeSpace(long bytes)
    {
        if (_freeBytes < bytes)
        {
            long reserve = _options.MemoryBytes;
            long free = _disk.FreeBytes - reserve;
            if (free < bytes) throw new DiskFullException(
                $"Not enough disk space for {bytes} bytes of log entries: {Math.Max(0, free)} bytes are free, excluding a reserve of {reserve} bytes.");
            _freeBytes = Math.Min(free, Math.Max(bytes, reserve / 2));
        }
        _freeBytes -= bytes;
    }

    /// <summary>Returns the most space that a batch takes, including the ends of pages that it leaves empty.</summary>
    private long Measure(PersistBatch batch)
    {
        long bytes = OverheadBytes;
        foreach (ref readonly Entry entry in batch.Entries) bytes += entry.Payload.Length + (OverheadBytes * (1L + (entry.Payload.Length / _fragmentBytesMax)));
        int page = _commits!.Newest.Sizes.Page;
        return bytes * page / (page - PageShare.RecordBytesMax(page));
    }

    private void Enqueue(FasterLog log, PersistBatch batch)
    {
        if (batch.DropBefore is { } index) Drop(log, index);
        if (batch.HardState is { } hardState) _hardState = hardState;
        if (batch.Recovery is { } reason) _recovery = reason;
        if (batch.TruncateFrom is { } from)
        {
            bool removesEntries = from <= _extent.Last;
            _extent.Truncate(from);
            _dropped.Cut(batch.RestartsAfter);
            TruncateLocations(from);
            // If an entry replaces the suffix, that entry's own record implies the truncation.
            if (removesEntries && batch.EntryCount == 0) Enqueue(log, new FasterRecord(FasterRecordKind.Truncate, default, 0, from, 0), default);
        }
        foreach (ref readonly Entry entry in batch.Entries) Enqueue(log, entry);
    }

    /// <summary>Validates a batch before anything is changed.</summary>
    private void Check(PersistBatch batch)
    {
        LogExtent extent = _extent;
        if (batch.DropBefore is { } index) extent.Drop(index);
        if (batch.TruncateFrom is { } from) extent.Truncate(from);
        if (batch.EntryCount > 0 && batch.Entries[0].Index != extent.Last + 1) extent.Restart(batch.Entries[0].Index);
    }

    private void Enqueue(FasterLog log, in Entry entry)
    {
        FasterRecordKind kind = FasterRecordKind.Entry;
        if (entry.Index != _extent.Last + 1)
        {
            kind = FasterRecordKind.Restart;
            TruncateLocations(0);
            _extent.Restart(entry.Index);
            _dropped.Restart(entry.Index);
        }
        else
        {
            _extent.Append(entry.Index);
            _dropped.Append(entry.Index);
        }
        if (_locations.Count == 0) _firstLocationIndex = entry.Index;
        ReadOnlySpan<byte> payload = entry.Payload.Span;
        uint chainBefore = _chain;
        int count = Math.Min(payload.Length, _fragmentBytesMax);
        long address = Enqueue(log, new FasterRecord(kind, entry.Kind, payload.Length, entry.Index, entry.Term, entry.Stamp), payload[..count]);
        _locations.Add(new EntryLocation(address, chainBefore));
        for (payload = payload[count..]; !payload.IsEmpty; payload = payload[count..])
        {
            count = Math.Min(payload.Length, _fragmentBytesMax);
            Enqueue(log, new FasterRecord(FasterRecordKind.Continuation, default, payload.Length, entry.Index, entry.Term), payload[..count]);
        }
    }

    private long Enqueue(FasterLog log, in FasterRecord header, ReadOnlySpan<byte> payload)
    {
        int length = FasterRecord.HeaderBytes + payload.Length;
        if (_record.Length < length) _record = new byte[Math.Max(length, Math.Min(2 * length, FasterRecord.HeaderBytes + _fragmentBytesMax))];
        Span<byte> record = _record.AsSpan(0, length);
        payload.CopyTo(record[FasterRecord.HeaderBytes..]);
        _chain = header.Seal(record, _chain);
        long address = log.Enqueue(record);
        _device!.ThrowIfFailed();
        return address;
    }

    /// <summary>Drops a prefix immediately. Its space is freed by the next sync.</summary>
    private void Drop(FasterLog log, long index)
    {
        _dropped.Drop(index);
        if (index <= _extent.First) return;
        _extent.Drop(index);
        int dropped = (int)Math.Clamp(index - _firstLocationIndex, 0, _locations.Count);
        _locations.RemoveRange(0, dropped);
        _firstLocationIndex += dropped;
        if (_locations.Count > 0)
        {
            _begin = _locations[0].Address;
            _chainBefore = _locations[0].ChainBefore;
            _extentBefore = new LogExtent(_firstLocationIndex, _firstLocationIndex - 1);
        }
        else
        {
            _begin = log.TailAddress;
            _chainBefore = _chain;
            _extentBefore = _extent;
        }
    }

    private void TruncateLocations(long from)
    {
        int kept = (int)Math.Clamp(from - _firstLocationIndex, 0, _locations.Count);
        _locations.RemoveRange(kept, _locations.Count - kept);
    }

    private void Commit(FasterLog log)
    {
        // FasterLog writes its pages on this thread. The rest of its commit runs on the thread pool, which the application may have blocked.
        log.CommitStrongly(out _, out _, spinWait: false);
        _device!.ThrowIfFailed();
        Invariant.Holds(log.FlushedUntilAddress >= log.TailAddress, "FasterLog has written all its records", log.FlushedUntilAddress, log.TailAddress);

        // An acknowledgment depends on the order of these three steps: sync the records, write the commit that covers them, and then delete the files that it
        // no longer needs.
        _device.Sync();
        FasterCommit commit = MakeCommit(log);
        _commits!.Write(commit);
        _device.DeleteBefore((int)(commit.Addresses().Begin / commit.Sizes.Segment));
    }

    private FasterCommit MakeCommit(FasterLog log) => _commits!.Newest with
    {
        Sequence = _commits.Newest.Sequence + 1,
        HardState = _hardState,
        Recovery = _recovery,
        Extent = _extent,
        DroppedBefore = _dropped.Before,
        ExtentBefore = _extentBefore,
        ChainBefore = _chainBefore,
        Chain = _chain,
        Metadata = log.TailAddress == log.BeginAddress
            ? _commits.Newest.Metadata
            : new FasterLogRecoveryInfo { BeginAddress = _begin, UntilAddress = log.TailAddress, CommitNum = _commits.Newest.Sequence }.ToByteArray(),
    };
}
