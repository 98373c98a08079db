using System.Buffers;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Named;
using DEngine.Simulation.Invariants;
using DEngine.Simulation.Scenarios.Language;

namespace DEngine.Simulation.Machines;

/// <summary>A replica that applies each command once and is never restored. The model judges it, and the nodes are compared with it.</summary>
internal sealed class ReferenceReplica(IStateMachine machine, Action<Applied<IStateMachine, byte[], byte[]>> model) : IStateMachineObserver
{
    private const int ShownMax = 200;

    private readonly List<long> _indexes = [];
    private readonly List<Applied<IStateMachine, byte[], byte[]>> _applied = [];
    private readonly List<ulong> _digests = [];
    private readonly List<StateMachineEvent> _emitted = [];

    public IStateMachine Machine => machine;

    /// <summary>The commands that the model has accepted, in the order of the log.</summary>
    public IReadOnlyList<Applied<IStateMachine, byte[], byte[]>> Applied => _applied;

    public long LastIndex => _indexes.Count == 0 ? 0 : _indexes[^1];

    public static string Show(ReadOnlySpan<byte> bytes) => ProposalText.Show(bytes) is var text && text.Length > ShownMax ? text[..ShownMax] : text;

    public static ulong DigestOf(IStateMachine machine)
    {
        var hash = default(StateHash);
        var pieces = new ArrayBufferWriter<byte>();
        using IStateCapture capture = machine.Capture();
        for (; capture.WriteNext(pieces); pieces.ResetWrittenCount()) hash.Add(pieces.WrittenSpan);
        hash.Add(machine.StateDigest);
        return hash.Value();
    }

    /// <summary>The last command up to an index, and the digest of the state after it; null: there was none.</summary>
    public (Applied<IStateMachine, byte[], byte[]> Applied, ulong Digest)? LastUpTo(long index)
    {
        int last = _indexes.BinarySearch(index) is var found && found >= 0 ? found : ~found - 1;
        return last < 0 ? null : (_applied[last], _digests[last]);
    }

    public void Apply(ApplyContext context, byte[] command)
    {
        // No node gets past it until it is skipped.
        if (machine is Meter && Meter.IsPoison(context, command)) return;
        var reply = new ArrayBufferWriter<byte>();
        var events = new EventBuffer(this);
        try
        {
            machine.Apply(context with { Events = events }, command, reply);
            machine.Publish(context.Index);
            _emitted.Clear();
            events.Flush();
            Applied<IStateMachine, byte[], byte[]> applied = new(context, command, reply.WrittenSpan.ToArray(), machine) { Events = [.. _emitted] };
            model(applied);
            _digests.Add(DigestOf(machine));
            _applied.Add(applied);
            _indexes.Add(context.Index);
        }
        catch (Exception wrong) when (wrong is not OutOfMemoryException)
        {
            // A JSON state machine catches what its Apply throws. That exception, and not the model's complaint about it, shows the place.
            throw new ViolationException(
                $"MODEL entry {context.Index}, {Show(command)}, is answered {Show(reply.WrittenSpan)}: {wrong.Message.ReplaceLineEndings(" ")}",
                events.Failure ?? wrong);
        }
    }

    void IStateMachineObserver.OnEvent(StateMachineEvent emitted) => _emitted.Add(emitted);

    void IStateMachineObserver.OnRestored()
    {
    }

    void IStateMachineObserver.OnFailed(long index, Exception failure)
    {
    }
}
