using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Storage.Disk;

namespace DEngine.Storage.Faster.KeyValue;

/// <summary>
/// A key-value store for more data than fits into memory. It has the same commands, replies, digests and snapshots as <see cref="KeyValueStore"/>, byte for
/// byte, and keeps the ordered keys in memory and the values in FASTER. One thread (the event loop) applies and publishes. Any thread may read, and may then
/// block on the disk.
/// </summary>
/// <remarks>
/// A value is written once, under a unique number, and stays until neither the newest state nor an open view contains it. So every state is consistent for as
/// long as it is being read, and a snapshot is captured by keeping its state from being cleaned up. The files are scratch space, not a durable copy: startup
/// begins without them, and loads the snapshot and the log. A command waits for the disk only if it compares a value that is not in memory.
/// </remarks>
internal sealed partial class FasterKeyValueStore : IStateMachine, IKeyValueReader, IStore, IStoreHolder, IDisposable
{
    private const string Prefix = "values-";

    private readonly RealDisk _disk;
    private readonly FasterKeyValueOptions _options;
    private readonly PublishedRootCell<NoSteps> _published = new();
    private readonly OpenViews _views = new();
    private readonly ReleasedValues _released;
    private readonly CompactionThread _compactionThread;
    private StoreEngine _engine;
    private ValueVolume _volume;
    private Action? _onChanged;
    private volatile bool _isDisposed;
    private int _volumeCount;

    /// <param name="directory">
    /// A directory for this store only, which is created if it does not exist. Files that an earlier process left there are deleted.
    /// </param>
    /// <param name="options">The options, or null for the defaults.</param>
    /// <exception cref="ArgumentException">An option is out of its range.</exception>
    /// <exception cref="IOException">Another process is using the directory, or it cannot be created.</exception>
    public FasterKeyValueStore(string directory, FasterKeyValueOptions? options = null)
    {
        _options = options ?? new FasterKeyValueOptions();
        _options.Check();
        _disk = new RealDisk(directory);
        _compactionThread = new CompactionThread();
        try
        {
            DeleteFiles(_disk);
            _volume = NewVolume();
        }
        catch
        {
            _compactionThread.Dispose();
            _disk.Dispose();
            throw;
        }

        _engine = new StoreEngine(NodeFill.Default, _volume);
        _released = new ReleasedValues(_views);
    }

    /// <summary>The bytes of values in memory and in files, including those that have not been cleaned up yet. Read it only on the event loop.</summary>
    public long ValueBytes => _volume.LogBytes;

    /// <summary>Deletes the files that a store has left in a directory.</summary>
    /// <exception cref="IOException">Another process is using the directory, or the device failed.</exception>
    public static void DeleteFiles(string directory)
    {
        using var disk = new RealDisk(directory);
        DeleteFiles(disk);
    }

    /// <inheritdoc cref="RealDisk.WaitForDescriptors"/>
    public void WaitForDescriptors(Action<IOException, Func<bool>> wait) => _disk.WaitForDescriptors(wait);

    /// <inheritdoc/>
    /// <remarks>See <see cref="KeyValueStore.Apply"/>.</remarks>
    /// <exception cref="IOException">The device failed or is full, so the state has to be rebuilt.</exception>
    public void Apply(in ApplyContext context, ReadOnlySpan<byte> command, IBufferWriter<byte> reply) => _engine.Apply(context, command, reply);

    /// <inheritdoc/>
    public void Publish(long appliedIndex)
    {
        long before = _published.Peek().Header.Revision;
        _published.Publish(_engine.Freeze(appliedIndex), _engine.Keys.Live, _engine.Keys.Deleted);
        if (_volume.TakeReleased() is { } values) _released.Add(_volume, values);
        FreeValues();
        if (_engine.Header.Revision != before) _onChanged?.Invoke();
    }

    /// <inheritdoc/>
    public bool TryGet(ReadOnlySpan<byte> key, [NotNullWhen(true)] out KeyValueRecord? record)
    {
        ObjectDisposedException.ThrowIf(_isDisposed, this);
        return (record = _published.Load(_views, key)) is not null;
    }

    /// <inheritdoc/>
    public KeyValueScan Scan(ReadOnlySpan<byte> prefix, ReadOnlySpan<byte> after, int limit, long bytesMax, IList<KeyValueRecord> output)
    {
        using StoreView view = Open(ViewOptions.None);
        return view.Root.Scan(prefix, after, limit, bytesMax, output);
    }

    StoreView IStore.Open(ViewOptions options) => Open(options);

    /// <summary>Releases the store's state. The volume stays until a restore replaces it, because its memory has a fixed size.</summary>
    void IStore.Release()
    {
        _engine = _engine.ToReleased(_volume);
        _published.Release();
    }

    void IStore.Tidy()
    {
        if (_engine.TryCleanLeftovers(_published.Peek().AppliedIndex)) Publish(_engine.AppliedIndex);
        else FreeValues();
    }

    PublishedRoot IStore.Newest => _published.Peek();

    OpenViews IStore.Views => _views;

    /// <inheritdoc/>
    public ulong StateDigest => _engine.Digest;

    StoreEngine IStore.Engine => _engine;

    Action? IStore.OnChanged
    {
        get => _onChanged;
        set => _onChanged = value;
    }

    IStore IStoreHolder.Store => this;

    /// <inheritdoc/>
    public ulong ComputeDigest() => _engine.ComputeDigest();

    /// <summary>
    /// Closes and deletes the files. It waits for reads in progress, and later reads throw <see cref="ObjectDisposedException"/>. Call it only when no more
    /// entries are being applied and no capture is being written.
    /// </summary>
    public void Dispose()
    {
        if (_isDisposed) return;
        _isDisposed = true;
        _released.Dispose();
        _volume.Dispose();
        _compactionThread.Dispose();
        _disk.Dispose();
    }

    private void FreeValues()
    {
        _released.RemoveUnneeded();
        _volume.CompactIfDue();
    }

    private StoreView Open(ViewOptions options)
    {
        ObjectDisposedException.ThrowIf(_isDisposed, this);
        return _published.Open(_views, options);
    }

    private ValueVolume NewVolume() => new(_disk, $"{Prefix}{Interlocked.Increment(ref _volumeCount)}-", _options, _compactionThread);

    private static void DeleteFiles(RealDisk disk)
    {
        foreach (string name in disk.List())
        {
            if (name.StartsWith(Prefix, StringComparison.Ordinal)) disk.Delete(name);
        }
    }
}
