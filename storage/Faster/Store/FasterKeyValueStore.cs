using System.Buffers;
using System.ComponentModel;
using System.Diagnostics.CodeAnalysis;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Storage.Disk;

namespace DEngine.Storage.Faster.KeyValue;

/// <summary>
/// The key-value store for more than fits into memory: the same commands, replies, digests and snapshots as <see cref="KeyValueStore"/>, byte for byte, with
/// the order of keys in memory and the values in FASTER. One thread (the loop) applies and publishes; any thread reads, and may wait for the disk then.
/// </summary>
/// <remarks>
/// A value is written once, under a number of its own, and stays until neither the newest state nor an open view shows it. So every state is
/// consistent for as long as it is read, and a snapshot is captured by keeping its state from being tidied up. The files are room to work in, not a copy to
/// come back to: a start begins with none and takes snapshot and log. Only commands that compare a value that is not in memory wait for the disk.
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed partial class FasterKeyValueStore : IStateMachine, IKeyValueReader, IStore, IStoreHolder, IDisposable
{
    private const string Prefix = "values-";

    private readonly RealDisk _disk;
    private readonly FasterKeyValueOptions _options;
    private readonly PublishedRootCell<NoSteps> _published = new();
    private readonly OpenViews _views = new();
    private readonly ReleasedValues _released;
    private readonly Housekeeper _housekeeper;
    private StoreEngine _engine;
    private ValueVolume _volume;
    private Action? _onChanged;
    private volatile bool _isDisposed;
    private int _volumeCount;

    /// <param name="directory">Its own, made where it is not there. Files that an earlier process has left there are deleted.</param>
    /// <param name="options">Null: the defaults.</param>
    /// <exception cref="ArgumentException">An option is out of its range.</exception>
    /// <exception cref="IOException">Another process has the directory, or it cannot be made.</exception>
    public FasterKeyValueStore(string directory, FasterKeyValueOptions? options = null)
    {
        _options = options ?? new FasterKeyValueOptions();
        _options.Check();
        _disk = new RealDisk(directory);
        _housekeeper = new Housekeeper();
        try
        {
            DeleteFiles(_disk);
            _volume = NewVolume();
        }
        catch
        {
            _housekeeper.Dispose();
            _disk.Dispose();
            throw;
        }

        _engine = new StoreEngine(NodeFill.Default, _volume);
        _released = new ReleasedValues(_views);
    }

    /// <summary>Bytes of values in memory and files, those that have not been tidied away included. The loop's thread.</summary>
    public long ValueBytes => _volume.LogBytes;

    /// <summary>Deletes the files that a store has left in a directory.</summary>
    /// <exception cref="IOException">Another process has the directory, or the device failed.</exception>
    public static void DeleteFiles(string directory)
    {
        using var disk = new RealDisk(directory);
        DeleteFiles(disk);
    }

    /// <inheritdoc cref="RealDisk.WaitForDescriptors"/>
    public void WaitForDescriptors(Action<IOException, Func<bool>> wait) => _disk.WaitForDescriptors(wait);

    /// <inheritdoc/>
    /// <remarks>See <see cref="KeyValueStore.Apply"/>.</remarks>
    /// <exception cref="IOException">The device failed or is full: the state can only be rebuilt.</exception>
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

    /// <summary>The volume stays until a restore replaces it, because its memory has a fixed size.</summary>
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
    /// Closes and deletes the files. Reads under way are waited for, later ones throw <see cref="ObjectDisposedException"/>. Call it when nothing is applied
    /// any more, and no capture is being written out.
    /// </summary>
    public void Dispose()
    {
        if (_isDisposed) return;
        _isDisposed = true;
        _released.Dispose();
        _volume.Dispose();
        _housekeeper.Dispose();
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

    private ValueVolume NewVolume() => new(_disk, $"{Prefix}{Interlocked.Increment(ref _volumeCount)}-", _options, _housekeeper);

    private static void DeleteFiles(RealDisk disk)
    {
        foreach (string name in disk.List())
        {
            if (name.StartsWith(Prefix, StringComparison.Ordinal)) disk.Delete(name);
        }
    }
}
