using System.Buffers;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Named;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Invariants;
using DEngine.Simulation.Invariants.Answers;

namespace DEngine.Simulation.Machines;

/// <summary>
/// Judges an own state machine. A reference replica applies each command once and is never restored; the model judges that replica. Every node must give the
/// same replies, and hold the same state at the same index.
/// </summary>
internal sealed class MachineBooks(OwnMachine own, CommittedStates states)
{
    private const int ShownMax = 200;

    private readonly IStateMachine _reference = own.Create();
    private readonly Action<Applied<IStateMachine, byte[], byte[]>> _model = own.CreateModel();
    private readonly List<long> _indexes = [];
    private readonly List<(ApplyContext Context, byte[] Reply, ulong Digest)> _results = [];

    public IStateMachine Create() => own.Create();

    /// <summary>Before a node applies a command.</summary>
    public void OnApplying(ApplyContext context, byte[] command)
    {
        if (_indexes.Count > 0 && context.Index <= _indexes[^1]) return;
        var reply = new ArrayBufferWriter<byte>();
        try
        {
            _reference.Apply(context, command, reply);
            _reference.Publish(context.Index);
            _model(new(context, command, reply.WrittenSpan.ToArray(), _reference));
            _results.Add((context, reply.WrittenSpan.ToArray(), DigestOf(_reference)));
            _indexes.Add(context.Index);
        }
        catch (Exception wrong) when (wrong is not OutOfMemoryException)
        {
            throw new ViolationException(
                $"MODEL entry {context.Index}, {Show(command)}, is answered {Show(reply.WrittenSpan)}: {wrong.Message.ReplaceLineEndings(" ")}");
        }
    }

    public void OnApplied(NodeId node, ApplyContext context, ReadOnlyMemory<byte> kept)
    {
        (ApplyContext known, byte[] expected, _) = _results[_indexes.BinarySearch(context.Index)];
        if (known != context) throw new ViolationException($"OWN {node} applies a command with {context}; elsewhere it was {known}");
        if (!NamedStateMachine.TryReadReply(kept, out ReadOnlyMemory<byte> reply))
            throw new ViolationException($"OWN the reply to entry {context.Index} is longer than {NamedStateMachine.ReplyBytesMax} bytes");
        if (!reply.Span.SequenceEqual(expected))
            throw new ViolationException($"OWN {node} answers entry {context.Index} with {Show(reply.Span)}, a replica that was never restored with {Show(expected)}");
    }

    /// <summary>A node has published its state, or restored it.</summary>
    public void OnPublished(NodeId node, long index, IStateMachine machine)
    {
        int last = _indexes.BinarySearch(index) is var found && found >= 0 ? found : ~found - 1;
        if (last >= 0 && _results[last].Digest != DigestOf(machine))
            throw new ViolationException($"OWN the state of {node} at entry {index} differs from that of a replica that was never restored");
    }

    /// <summary>At the end: each command was told the term and time of its entry.</summary>
    public void JudgeContexts()
    {
        foreach ((ApplyContext context, _, _) in _results)
        {
            Entry entry = states.EntryAt(context.Index);
            if ((context.Term, context.Time) != (entry.Term, entry.Stamp.Time)) throw new ViolationException($"OWN {entry} of {entry.Stamp} was applied with {context}");
        }
    }

    private static string Show(ReadOnlySpan<byte> bytes) => OwnMachine.Escape(bytes[..Math.Min(bytes.Length, ShownMax)].ToArray());

    private static ulong DigestOf(IStateMachine machine)
    {
        var hash = default(StateHash);
        var pieces = new ArrayBufferWriter<byte>();
        using IStateCapture capture = machine.Capture();
        for (; capture.WriteNext(pieces); pieces.ResetWrittenCount()) hash.Add(pieces.WrittenSpan);
        hash.Add(machine.StateDigest);
        return hash.Value();
    }
}
