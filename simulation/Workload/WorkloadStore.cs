using System.Buffers;
using System.Buffers.Binary;
using System.Buffers.Text;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Services;
using DEngine.Simulation.Plans;
using DEngine.Simulation.World.Nodes;

namespace DEngine.Simulation.Workload;

/// <summary>
/// The real key-value store, extended with appends and increments that are implemented as puts. They go through the log and the sessions like any other
/// command, so a bug that applies a command twice applies them twice too.
/// </summary>
internal sealed class WorkloadStore(NodeFill fill, SimulatedPages? pages = null, IStateMachine? store = null) : IStateMachine, IStoreHolder
{
    private readonly IStateMachine _store = store ?? (pages is null ? new KeyValueStore(PagePlan.PieceBytes, fill) : pages.Store);
    private byte[] _value = new byte[256];
    private byte[] _command = new byte[256];
    private long _applied;
    private long _innerPublishedIndex;

    public IStore Store => (IStore)_store;

    /// <summary>The newest state that has been published.</summary>
    public PublishedRoot Root { get; private set; } = PublishedRoot.Initial;

    public KeyValueView View() => new(Root);

    /// <summary>
    /// Returns the store's newest view. While a batch of entries is being applied, it may be ahead of <see cref="View"/>, because an append command
    /// publishes the inner store's state early in order to read the key's current value.
    /// </summary>
    public KeyValueView NewestView() => new(NewestRoot());

    public void Apply(in ApplyContext context, ReadOnlySpan<byte> command, IBufferWriter<byte> reply)
    {
        long index = context.Index;
        if (NamePrefix.IsIn(command) || ServiceCommand.TryFind(command, out _))
        {
            // Only a store that is not wrapped in the set of state machines receives these commands. They must not advance its clock, because they do not
            // advance it on any node.
            new KeyValueReply(KeyValueStatus.Invalid, false, index).Write(reply);
            return;
        }

        if (!WorkloadCommand.TryRead(command, out WorkloadCommand read))
        {
            _store.Apply(context, command, reply);
            _applied = index;
            return;
        }

        ReadOnlySpan<byte> before = Lookup(read.Key);
        long count = 0;
        int length;
        if (read.Adds)
        {
            _ = Utf8Parser.TryParse(before, out count, out _);
            count++;
            _ = Utf8Formatter.TryFormat(count, _value, out length);
        }
        else
        {
            length = before.Length + read.Text.Length;
            Reserve(ref _value, length);
            before.CopyTo(_value);
            read.Text.CopyTo(_value.AsSpan(before.Length));
        }

        Put(context, read.Key, _value.AsSpan(0, length), reply);
        if (!read.Adds) return;
        BinaryPrimitives.WriteInt64LittleEndian(reply.GetSpan(sizeof(long)), count);
        reply.Advance(sizeof(long));
    }

    public void Publish(long appliedIndex)
    {
        _store.Publish(appliedIndex);
        OnPublished(appliedIndex);
    }

    public IStateCapture Capture() => _store.Capture();

    public IStateCapture CaptureFor(CapturePurpose purpose) => ICapturesForPurpose.Capture(_store, purpose);

    public IStateRestore BeginRestore() => _store.BeginRestore();

    public void Restore(IStateRestore restore, long appliedIndex)
    {
        _store.Restore(restore, appliedIndex);
        OnPublished(appliedIndex);
    }

    public ulong StateDigest => _store.StateDigest;

    public ulong ComputeDigest() => Store.Engine.ComputeDigest(pages?.Copies);

    private void OnPublished(long appliedIndex)
    {
        Root = NewestRoot();
        _applied = _innerPublishedIndex = appliedIndex;
    }

    public PublishedRoot NewestRoot()
    {
        PublishedRoot root = Store.Read(0, static (root, _) => root);
        return pages is null ? root : new PublishedRoot(root.Tree, root.AppliedIndex, root.Count, pages.Copies)
        {
            Shared = new(),
            Deleted = root.Deleted,
            Changes = root.Changes,
            Leases = root.Leases,
            LeasesByOwner = root.LeasesByOwner,
            Quotas = root.Quotas,
            Header = root.Header,
            Digest = root.Digest,
            LiveBytes = root.LiveBytes,
            HistoryBytes = root.HistoryBytes,
            Limits = root.Limits,
        };
    }

    /// <summary>
    /// Returns a key's value after everything that has been applied so far. The inner store shows only what it has published, so it is published first. Readers
    /// of this class do not see that state yet.
    /// </summary>
    private ReadOnlySpan<byte> Lookup(ReadOnlySpan<byte> key)
    {
        if (_innerPublishedIndex < _applied)
        {
            _store.Publish(_applied);
            _innerPublishedIndex = _applied;
        }

        return NewestView().TryGet(key, out KeyValueRecord? record) ? record.Value.Span : default;
    }

    private void Put(in ApplyContext context, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, IBufferWriter<byte> reply)
    {
        KeyValueCommand put = KeyValueCommand.Put(key, value);
        Reserve(ref _command, put.Size);
        int size = put.Write(_command);
        _store.Apply(context, _command.AsSpan(0, size), reply);
        _applied = context.Index;
    }

    private static void Reserve(ref byte[] buffer, int size)
    {
        if (buffer.Length < size) buffer = new byte[size * 2];
    }
}
