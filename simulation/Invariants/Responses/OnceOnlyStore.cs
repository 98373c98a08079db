using System.Buffers;
using System.Buffers.Binary;
using System.Runtime.InteropServices;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Scenarios.Steps;
using DEngine.Simulation.Workload;
using DEngine.Simulation.World;
using DEngine.Simulation.World.Disks;
using DEngine.Simulation.World.Nodes;

namespace DEngine.Simulation.Invariants.Responses;

/// <summary>
/// Wraps a node's store to detect commands that are applied twice. Every value that clients write, every text that they append, every addition's name and every
/// transaction is unique, so a second application is detected immediately. Failed compare-and-swaps and deletions may be repeated unnoticed, and are not
/// checked.
/// </summary>
internal sealed class OnceOnlyStore(NodeId node, NodeFill fill, SimulatedPages? pages = null, IStateMachine? store = null) : IStateMachine, IStoreHolder
{
    private HashSet<ulong> _applied = [];
    private bool _willDiverge;

    /// <summary>Called with each point that a pass reaches.</summary>
    public Action<PassPoint>? Reached { get; set; }

    /// <summary>Counts the open captures and restores that begin after it is set.</summary>
    public ResourceLeakChecker Resources { get; set; } = new(node);

    public WorkloadStore Inner { get; } = new(fill, pages, store);

    IStore IStoreHolder.Store => Inner.Store;

    /// <summary>Whether the state shows that a command had a different effect, on this node or on the one that wrote its snapshot.</summary>
    public bool HasDiverged => WrongEffect.IsIn(Inner.View());

    public void Apply(in ApplyContext context, ReadOnlySpan<byte> command, IBufferWriter<byte> reply)
    {
        long index = context.Index;
        Reached?.Invoke(PassPoint.Apply);
        if (WorkloadCommand.TryRead(command, out WorkloadCommand own)) RecordApplied(index, own.Text);
        else if (KeyValueCommand.TryRead(command, out KeyValueCommand parsed) && parsed.Operation == KeyValueOperation.Put) RecordApplied(index, parsed.Value);
        else if (StoreCommand.TryRead(command) is StoreCommand.Transact && !Core.DiskSpace.RevisionMarker.IsIn(command)) RecordApplied(index, command);
        Inner.Apply(context, command, reply);
        if (!_willDiverge) return;
        _willDiverge = false;
        Inner.Publish(index);
        WrongEffect.AddTo(Inner, index);
    }

    public void Publish(long appliedIndex)
    {
        Reached?.Invoke(PassPoint.Publish);
        Inner.Publish(appliedIndex);
        Reached?.Invoke(PassPoint.Answer);
    }

    /// <summary>Makes the next command have a different effect on this node than on the others.</summary>
    public void Diverge() => _willDiverge = true;

    public IStateCapture Capture() => CaptureFor(new CapturePurpose.Backup());

    public IStateCapture CaptureFor(CapturePurpose purpose)
    {
        Resources.States++;
        return new WatchedCapture(_applied, Inner.CaptureFor(purpose), Resources);
    }

    public IStateRestore BeginRestore()
    {
        Resources.States++;
        return new WatchedRestore(Inner.BeginRestore(), Resources);
    }

    public void Restore(IStateRestore restore, long appliedIndex)
    {
        var built = (WatchedRestore)restore;
        Resources.States--;
        _applied = built.Applied;
        Inner.Restore(built.Inner, appliedIndex);
    }

    public ulong StateDigest => Inner.StateDigest;

    public ulong ComputeDigest() => Inner.ComputeDigest();

    private void RecordApplied(long index, ReadOnlySpan<byte> value)
    {
        if (!_applied.Add(Fingerprint(value))) throw new ViolationException($"XO {node} applied a write a second time, at index {index}");
    }

    /// <summary>
    /// Returns a 64-bit hash of a value. Two checksums with the same polynomial would not do: they differ only by a constant, so all the combined values would
    /// fall into one hash bucket.
    /// </summary>
    private static ulong Fingerprint(ReadOnlySpan<byte> value)
    {
        var hash = new TraceHash();
        hash.Add((ulong)value.Length);
        for (; value.Length >= sizeof(ulong); value = value[sizeof(ulong)..]) hash.Add(BinaryPrimitives.ReadUInt64LittleEndian(value));
        foreach (byte last in value) hash.Add(last);
        hash.Add(0);
        hash.Add(0);
        return hash.Value;
    }

    /// <summary>A capture that writes the set of applied commands as the first piece of the snapshot, because that set is part of the state.</summary>
    private sealed class WatchedCapture(HashSet<ulong> applied, IStateCapture inner, ResourceLeakChecker holdings) : IStateCapture
    {
        private ulong[]? _applied = [.. applied];

        public bool WriteNext(IBufferWriter<byte> output)
        {
            if (_applied is null) return inner.WriteNext(output);
            output.Write(MemoryMarshal.AsBytes(_applied.AsSpan()));
            _applied = null;
            return true;
        }

        public void Dispose()
        {
            holdings.States--;
            inner.Dispose();
        }
    }

    private sealed class WatchedRestore(IStateRestore inner, ResourceLeakChecker holdings) : IStateRestore
    {
        private bool _hasApplied;

        public HashSet<ulong> Applied { get; } = [];

        public IStateRestore Inner => inner;

        public ulong StateDigest => inner.StateDigest;

        public void Read(ReadOnlySpan<byte> piece)
        {
            if (_hasApplied)
            {
                inner.Read(piece);
                return;
            }

            _hasApplied = true;
            Applied.UnionWith(MemoryMarshal.Cast<byte, ulong>(piece).ToArray());
        }

        public void Dispose()
        {
            holdings.States--;
            inner.Dispose();
        }
    }
}
