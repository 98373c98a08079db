using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>
/// The built-in state machine: an ordered, in-memory map from keys to values, which the test kit uses as its sample. Only the event loop applies and
/// publishes. Any thread can read the published state, without locks and without blocking the writer.
/// </summary>
public sealed class KeyValueStore : IStateMachine, IKeyValueReader, IStore, IStoreHolder
{
    /// <summary>The approximate size of a snapshot piece, in bytes. Stores must split a snapshot in the same way to produce identical snapshots.</summary>
    internal const int PieceBytes = 64 << 10;

    private readonly PublishedRootCell<NoSteps> _published = new();
    private readonly OpenViews _views = new();
    private readonly int _pieceBytes;
    private readonly NodeFill _fill;
    private readonly IValueStore _values;
    private StoreEngine _engine;
    private Action? _onChanged;

    /// <summary>Creates an empty store.</summary>
    public KeyValueStore()
        : this(PieceBytes, NodeFill.Default)
    {
    }

    /// <param name="pieceBytes">The approximate size of a snapshot piece, in bytes. With a small size, even a small state has many pieces.</param>
    /// <param name="fill">The fill settings for the tree's nodes. They affect no reply, digest or snapshot.</param>
    /// <param name="values">
    /// The value store, or null to keep values in memory. Other value stores are for tools that restore, count and save a store, but serve no gets.
    /// </param>
    internal KeyValueStore(int pieceBytes, NodeFill fill, IValueStore? values = null)
    {
        (_pieceBytes, _fill, _values) = (pieceBytes, fill, values ?? MemoryValues.Instance);
        _engine = new StoreEngine(fill, _values);
    }

    /// <inheritdoc/>
    public ulong StateDigest => _engine.Digest;

    StoreEngine IStore.Engine => _engine;

    Action? IStore.OnChanged
    {
        get => _onChanged;
        set => _onChanged = value;
    }

    PublishedRoot IStore.Newest => _published.Peek();

    OpenViews IStore.Views => _views;

    IStore IStoreHolder.Store => this;

    /// <summary>Returns the newest published state. Thread-safe, and does not allocate.</summary>
    internal KeyValueView View() => new(_published.Hold());

    internal bool TryGet(ReadOnlySpan<byte> key, [NotNullWhen(true)] out KeyValueRecord? record)
    {
        if (!_published.TryGetWithoutView(key, out record)) record = _published.Load(_views, key);
        return record is not null;
    }

    internal KeyValueScan Scan(ReadOnlySpan<byte> prefix, ReadOnlySpan<byte> after, int limit, long bytesMax, IList<KeyValueRecord> output) =>
        _published.Hold().Scan(prefix, after, limit, bytesMax, output);

    bool IKeyValueReader.TryGet(ReadOnlySpan<byte> key, [NotNullWhen(true)] out KeyValueRecord? record) => TryGet(key, out record);

    KeyValueScan IKeyValueReader.Scan(ReadOnlySpan<byte> prefix, ReadOnlySpan<byte> after, int limit, long bytesMax, IList<KeyValueRecord> output) =>
        Scan(prefix, after, limit, bytesMax, output);

    bool IStore.TryGetWithoutView(ReadOnlySpan<byte> key, out KeyValueRecord? found) => _published.TryGetWithoutView(key, out found);

    StoreView IStore.Open(ViewOptions options) => _published.Open(_views, options);

    void IStore.Release()
    {
        _engine = _engine.ToReleased(_values);
        _published.Release();
    }

    void IStore.Tidy()
    {
        if (_engine.TryCleanLeftovers(_published.Peek().AppliedIndex)) Publish(_engine.AppliedIndex);
    }

    /// <inheritdoc/>
    /// <remarks>
    /// Replies to a <see cref="KeyValueCommand"/> with a <see cref="KeyValueReply"/>. docs/internals/wal-format.md describes the commands of feature level 0.2.
    /// The size limits (<see cref="KeyValueLimits"/>) are not checked here: they protect the log, may differ between versions, and must not determine the
    /// effect of a committed entry.
    /// </remarks>
    public void Apply(in ApplyContext context, ReadOnlySpan<byte> command, IBufferWriter<byte> reply) => _engine.Apply(context, command, reply);

    /// <inheritdoc/>
    public void Publish(long appliedIndex)
    {
        long before = _published.Peek().Header.Revision;
        _published.Publish(_engine.Freeze(appliedIndex), _engine.Keys.Live, _engine.Keys.Deleted);
        if (_engine.Header.Revision != before) _onChanged?.Invoke();
    }

    /// <inheritdoc/>
    public ulong ComputeDigest() => _engine.ComputeDigest();

    /// <inheritdoc/>
    public IStateCapture Capture() => new ViewCapture(_published.Open(_views, ViewOptions.None), _pieceBytes);

    IStateCapture ICapturesForPurpose.CaptureFor(CapturePurpose purpose) => Capture();

    /// <inheritdoc/>
    public IStateRestore BeginRestore() => new StoreRestore(new StoreEngine(_fill, _values));

    /// <inheritdoc/>
    public void Restore(IStateRestore restore, long appliedIndex)
    {
        var built = restore as StoreRestore;
        Invariant.Holds(built is not null, "a store is restored only from the result of its own BeginRestore");
        _engine = built.Engine;
        Publish(appliedIndex);
    }

    /// <inheritdoc cref="VersionedKeys.Validate"/>
    internal int Validate() => _engine.Keys.Validate();
}
