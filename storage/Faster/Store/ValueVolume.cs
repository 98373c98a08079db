using System.Buffers;
using System.Buffers.Binary;
using System.Collections.Concurrent;
using DEngine.Core.Persistence;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Disk;
using DEngine.Storage.Faster.Device;
using FASTER.core;
using ValueSession = FASTER.core.ClientSession<
    DEngine.Storage.Faster.KeyValue.ValueKey, FASTER.core.SpanByte, FASTER.core.SpanByte, DEngine.Storage.Faster.KeyValue.ValueBytes, FASTER.core.Empty,
    DEngine.Storage.Faster.KeyValue.ValueFunctions>;

namespace DEngine.Storage.Faster.KeyValue;

/// <summary>
/// Stores the long values of one state in their own FasterKV, keyed by address. Disposing of the volume also deletes its files. One thread puts and removes
/// values. Any thread may read, and each read uses a session exclusively.
/// The <see cref="CompactionThread"/> rewrites the files when most of their bytes have been removed.
/// </summary>
/// <remarks>
/// Each part of a value consists of a CRC-32C (u32) over its bytes and its key, followed by the bytes. Scratch files have no other protection.
/// </remarks>
internal sealed class ValueVolume : IValueStore, IDisposable
{
    private const int HeaderBytes = sizeof(uint);
    private const int PagesOfStep = 4;

    /// <summary>The most that a part takes in addition to its bytes: its header, and FASTER's own header, key, length and alignment.</summary>
    private const int OverheadBytes = HeaderBytes + 36;

    /// <summary>The limit on lookups per read, which is far more than the number of times that files can be compacted away during one read.</summary>
    private const int LookupsMax = 100;

    private readonly FasterKeyValueOptions _options;
    private readonly IDisk _disk;
    private readonly string _prefix;
    private readonly DiskDevice _device;
    private readonly FasterKV<ValueKey, SpanByte> _store;
    private readonly ValueSession _writer;
    private readonly ConcurrentBag<ValueSession> _readers = [];
    private readonly ActiveReads _reads = new();
    private readonly int _partBytesMax;
    private readonly CompactionThread _compactionThread;
    private readonly CompactionPace _pace;
    private byte[] _buffer = new byte[4 << 10];
    private List<StoredValue>? _released;
    private long _liveBytes;

    /// <summary>Whether a value has been removed since the last compaction began.</summary>
    private bool _hasNewGarbage;

    private volatile bool _isDisposed;

    /// <param name="disk">The disk that holds the files. Several threads use it concurrently. The caller still owns it.</param>
    /// <param name="prefix">The prefix of the file names, which no other file may have.</param>
    /// <param name="options">The options, which must have been validated.</param>
    /// <param name="compactionThread">The background thread, which the caller still owns.</param>
    public ValueVolume(IDisk disk, string prefix, FasterKeyValueOptions options, CompactionThread compactionThread)
    {
        _compactionThread = compactionThread;
        _pace = new CompactionPace(options.GarbageBytes / 2);
        _options = options;
        _disk = disk;
        _prefix = prefix;
        _partBytesMax = PageShare.RecordBytesMax(options.PageBytes) - OverheadBytes;
        _device = new DiskDevice(disk, prefix, firstSegment: 0, DeviceRemoval.WhenAsked);
        _store = new FasterKV<ValueKey, SpanByte>(new FasterKVSettings<ValueKey, SpanByte>
        {
            LogDevice = _device,
            PageSize = options.PageBytes,
            SegmentSize = options.SegmentBytes,
            MemorySize = options.MemoryBytes,
            IndexSize = options.IndexBytes,
            EqualityComparer = new ValueKeyComparer(),
            ConcurrencyControlMode = ConcurrencyControlMode.None,
        });
        _writer = NewSession();
    }

    /// <summary>The bytes that the values' records take in memory and in files, including removed records that have not been cleaned up yet.</summary>
    public long LogBytes => _store.Log.TailAddress - _store.Log.BeginAddress;

    public void OnAdded(long address, in NewRow row)
    {
        if (row.ValueLength > Row.ShortValueBytesMax) Put(new StoredValue(address, row.ValueLength), row.Value);
    }

    public void OnDropped(in Row row)
    {
        if (row.HasLongValue) (_released ??= []).Add(new StoredValue(row.Address, row.ValueLength));
    }

    /// <exception cref="ObjectDisposedException">The volume has been closed.</exception>
    public ReadOnlyMemory<byte> Load(in Row row)
    {
        if (row.TryGetValue(out ReadOnlyMemory<byte> value)) return value;
        _reads.Enter();
        try
        {
            return Read(new StoredValue(row.Address, row.ValueLength));
        }
        finally
        {
            _reads.Leave();
        }
    }

    /// <summary>Returns the values that were dropped since the last call, or null if there are none. Call it only on the writer's thread.</summary>
    public List<StoredValue>? TakeReleased()
    {
        (List<StoredValue>? released, _released) = (_released, null);
        return released;
    }

    /// <summary>Stores a value. Call it only on the writer's thread.</summary>
    /// <exception cref="IOException">The device failed or is full.</exception>
    private unsafe void Put(StoredValue stored, ReadOnlySpan<byte> value)
    {
        ReadOnlySpan<byte> rest = value;
        long part = 0;
        do
        {
            int count = Math.Min(rest.Length, _partBytesMax);
            var key = new ValueKey(stored.Number, part++);
            if (_buffer.Length < HeaderBytes + count) _buffer = new byte[Math.Max(HeaderBytes + count, 2 * _buffer.Length)];
            Span<byte> bytes = _buffer.AsSpan(0, HeaderBytes + count);
            rest[..count].CopyTo(bytes[HeaderBytes..]);
            BinaryPrimitives.WriteUInt32LittleEndian(bytes, Checksum(key, bytes));
            fixed (byte* pointer = bytes)
            {
                SpanByte desired = SpanByte.FromPointer(pointer, bytes.Length);
                Status status = _writer.Upsert(ref key, ref desired);
                if (status.IsPending) _writer.CompletePending(wait: true);
            }
            rest = rest[count..];
        }
        while (!rest.IsEmpty);
        _liveBytes += BytesOf(stored);
        _pace.OnWritten(BytesOf(stored));
        ThrowIfFailed();
    }

    /// <summary>Reads a value into a new array. Thread-safe.</summary>
    /// <exception cref="StorageDamagedException">The file's contents differ from what was written.</exception>
    /// <exception cref="IOException">The device failed.</exception>
    private byte[] Read(StoredValue stored)
    {
        if (!_readers.TryTake(out ValueSession? session)) session = NewSession();
        byte[] buffer = ArrayPool<byte>.Shared.Rent(HeaderBytes + Math.Min(stored.Length, _partBytesMax));
        try
        {
            byte[] value = GC.AllocateUninitializedArray<byte>(stored.Length);
            for (int part = 0; part < PartsOf(stored); part++)
                Read(session, new ValueKey(stored.Number, part), buffer)[HeaderBytes..].CopyTo(value.AsSpan(part * _partBytesMax));
            return value;
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(buffer);
            _readers.Add(session);
        }
    }

    /// <summary>Removes a value that will not be read again. Call it only on the writer's thread.</summary>
    public void Remove(StoredValue stored)
    {
        for (int part = 0; part < PartsOf(stored); part++)
        {
            var key = new ValueKey(stored.Number, part);
            if (_writer.Delete(ref key).IsPending) _writer.CompletePending(wait: true);
        }
        _liveBytes -= BytesOf(stored);
        _pace.OnWritten(PartsOf(stored) * OverheadBytes);
        ThrowIfFailed();
        _hasNewGarbage = true;
        CompactIfDue();
    }

    /// <summary>
    /// Starts a compaction if there is enough garbage. Values that are removed during a compaction need another one, even if no further long value is removed
    /// for a long time. Call it only on the writer's thread.
    /// </summary>
    public void CompactIfDue()
    {
        if (!_hasNewGarbage || _isDisposed) return;
        long fileBytes = _store.Log.SafeReadOnlyAddress - _store.Log.BeginAddress;
        if (fileBytes - (2 * _liveBytes) > _options.GarbageBytes && _pace.TryBegin())
        {
            _hasNewGarbage = false;
            _compactionThread.Post(Compact);
        }
    }

    /// <summary>Closes the volume in the background, because deleting large files takes longer than the loop may be blocked.</summary>
    public void Dispose()
    {
        _isDisposed = true;
        _compactionThread.Post(Close);
    }

    private int PartsOf(StoredValue stored) => 1 + ((stored.Length - 1) / _partBytesMax);

    private long BytesOf(StoredValue stored) => stored.Length + ((long)PartsOf(stored) * OverheadBytes);

    private void Close()
    {
        _reads.Close();
        _device.Close();
        _writer.Dispose();
        foreach (ValueSession session in _readers) session.Dispose();
        _store.Dispose();
        _device.Dispose();
        foreach (int segment in DeviceFile.List(_disk, _prefix)) _disk.Delete(DeviceFile.Of(_prefix, segment));
    }

    private ValueSession NewSession() => _store.For(new ValueFunctions()).NewSession<ValueFunctions>();

    /// <summary>Reads one part, and retries if it is not found, because files may be compacted away between the lookup and the end of the read.</summary>
    private ReadOnlySpan<byte> Read(ValueSession session, ValueKey key, byte[] buffer)
    {
        for (int look = 1; look < LookupsMax; look++)
        {
            if (TryRead(session, key, buffer, out ReadOnlySpan<byte> bytes)) return bytes;
        }

        throw Unreadable(key);
    }

    private bool TryRead(ValueSession session, ValueKey key, byte[] buffer, out ReadOnlySpan<byte> bytes)
    {
        var output = new ValueBytes { Buffer = buffer };
        Status status = session.Read(ref key, ref output);
        if (status.IsPending)
        {
            session.CompletePendingWithOutputs(out CompletedOutputIterator<ValueKey, SpanByte, SpanByte, ValueBytes, Empty> completed, wait: true);
            using (completed)
            {
                while (completed.Next()) (output, status) = (completed.Current.Output, completed.Current.Status);
            }
        }

        _device.ThrowIfFailed();
        bytes = buffer.AsSpan(0, Math.Max(0, output.Length));
        if (!status.Found) return false;
        if (bytes.Length >= HeaderBytes && Checksum(key, bytes) == BinaryPrimitives.ReadUInt32LittleEndian(bytes)) return true;
        throw Unreadable(key);
    }

    private StorageDamagedException Unreadable(ValueKey key) => new(
        $"The store's files ({_prefix}*) are corrupted: part {key.Part} of value {key.Number} differs from what was written. The store is rebuilt from the "
        + "snapshot and the log at the next startup. Check the disk before you restart the node.");

    private static uint Checksum(ValueKey key, ReadOnlySpan<byte> bytes) =>
        Crc32C.Compute(bytes[sizeof(uint)..], (uint)key.Number ^ (uint)(key.Part << 20));

    /// <summary>Has FASTER move the live records of the files to the tail of its log. Each file is deleted as soon as the compaction has passed it.</summary>
    private void Compact()
    {
        try
        {
            long until = _store.Log.SafeReadOnlyAddress;
            for (long from = _store.Log.BeginAddress & -(long)_options.PageBytes; from < until && !_isDisposed;)
            {
                long to = Math.Min(until, from + (PagesOfStep * _options.PageBytes));
                _store.Log.Compact<SpanByte, ValueBytes, Empty, ValueFunctions>(new ValueFunctions(), to, CompactionType.Lookup);
                _device.ThrowIfFailed();

                // Log.Truncate would leave this to the thread pool.
                _device.TruncateUntilAddress(_store.Log.BeginAddress);
                _pace.OnCompacted(to - from);
                from = to;
            }
        }
        finally
        {
            _pace.End();
        }
    }

    private void ThrowIfFailed()
    {
        _device.ThrowIfFailed();
        _compactionThread.ThrowIfFailed();
    }
}
