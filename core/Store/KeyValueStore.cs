using System.Buffers;
using System.ComponentModel;
using System.Diagnostics.CodeAnalysis;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>
/// The built-in state machine: an ordered map from keys to values, all in memory. One thread (the loop) applies and publishes; any thread takes a
/// <see cref="View"/> and reads it, without locks and without disturbing the writer.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class KeyValueStore : IStateMachine, IKeyValueReader, IStore, IStoreHolder
{
    /// <summary>Bytes of a snapshot's pieces, about. Every store that is to give the same snapshot cuts it alike.</summary>
    internal const int PieceBytes = 64 << 10;

    private readonly PublishedRootCell<NoSteps> _published = new();
    private readonly OpenViews _views = new();
    private readonly int _pieceBytes;
    private readonly NodeFill _fill;
    private readonly IValueStore _values;
    private StoreEngine _engine;
    private Action? _onChanged;

    public KeyValueStore()
        : this(PieceBytes, NodeFill.Default)
    {
    }

    /// <param name="pieceBytes">Bytes of a snapshot's pieces, about; small ones let a small state have many.</param>
    /// <param name="fill">Of the nodes of the tree. It changes no reply, digest or snapshot.</param>
    /// <param name="values">Null: in memory. Others are for tools, which restore, count and save a store, and serve no gets.</param>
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

    /// <summary>The newest published state. Any thread; allocates nothing.</summary>
    public KeyValueView View() => new(_published.Hold());

    /// <inheritdoc/>
    public bool TryGet(ReadOnlySpan<byte> key, [NotNullWhen(true)] out KeyValueRecord? record)
    {
        if (!_published.TryGetAtOnce(key, out record)) record = _published.Load(_views, key);
        return record is not null;
    }

    /// <inheritdoc/>
    public KeyValueScan Scan(ReadOnlySpan<byte> prefix, ReadOnlySpan<byte> after, int limit, long bytesMax, IList<KeyValueRecord> output) =>
        _published.Hold().Scan(prefix, after, limit, bytesMax, output);

    bool IStore.TryGetAtOnce(ReadOnlySpan<byte> key, out KeyValueRecord? found) => _published.TryGetAtOnce(key, out found);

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
    /// Answers a <see cref="KeyValueCommand"/> with a <see cref="KeyValueReply"/>; docs/internals/wal-format.md has the commands of feature level 0.2. Size limits
    /// (<see cref="KeyValueLimits"/>) are not looked at: they guard the log, may differ between versions, and must not decide what a committed entry does.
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
        Invariant.Holds(built is not null, "a store is restored from what it has begun itself");
        _engine = built.Engine;
        Publish(appliedIndex);
    }

    /// <inheritdoc cref="VersionedKeys.Validate"/>
    internal int Validate() => _engine.Keys.Validate();
}
