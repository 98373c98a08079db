using System.Buffers;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Named;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Invariants;
using DEngine.Simulation.Invariants.Answers;
using DEngine.Simulation.Scenarios.Language;

namespace DEngine.Simulation.Machines;

/// <summary>
/// Judges an own state machine. A reference replica applies each command once and is never restored; the model judges that replica. Every node must give the
/// same replies, and hold the same state at the same index.
/// </summary>
internal sealed class MachineBooks(OwnMachine own, CommittedBranches branches)
{
    private const int ShownMax = 200;

    private readonly Dictionary<LogPosition, (ApplyContext Context, byte[] Command)> _commands = [];
    private readonly Dictionary<CommittedStates, Replica> _replicas = [];
    private readonly HashSet<long> _poisoned = [];

    public int JsonCommands => own == Warehouse.Own ? _commands.Count : 0;

    public OwnMachine Own => own;

    /// <summary>The highest version under which a command has been written.</summary>
    public int Version { get; private set; }

    /// <summary>Whether the command at an index fails on every node.</summary>
    public bool IsPoison(long index) => _poisoned.Contains(index);

    /// <summary>A node has come to a command, whether its replica runs or not.</summary>
    public void OnApplying(ApplyContext context, byte[] command)
    {
        Replica replica = ReplicaOf(branches.Of(PositionOf(context)));
        _commands.TryAdd(PositionOf(context), (context, command));
        Version = Math.Max(Version, context.Version);
        if (own.MayFail && Meter.IsPoison(context, command)) _poisoned.Add(context.Index);
        if (replica.LastIndex < context.Index) replica.Apply(context, command);
    }

    public void OnApplied(NodeId node, ApplyContext context, ReadOnlyMemory<byte> kept)
    {
        (ApplyContext known, byte[] expected, _) = ReplicaOf(branches.Of(PositionOf(context))).LastUpTo(context.Index)!.Value;
        if (known != context) throw new ViolationException($"OWN {node} applies a command with {context}; elsewhere it was {known}");
        if (!NamedStateMachine.TryReadReply(kept, out ReadOnlyMemory<byte> reply))
            throw new ViolationException($"OWN the reply to entry {context.Index} is longer than {NamedStateMachine.ReplyBytesMax} bytes");
        if (!reply.Span.SequenceEqual(expected))
            throw new ViolationException($"OWN {node} answers entry {context.Index} with {Show(reply.Span)}, a replica that was never restored with {Show(expected)}");
    }

    /// <summary>A node has published its state, or restored it. Which branch that is on, its store shows.</summary>
    public void OnPublished(NodeId node, long index, IStateMachine machine)
    {
        if (machine is Meter { IsTainted: true }) return;
        if (machine is Meter meter) machine = meter.Copy();
        if (branches.All.All(branch => ReplicaOf(branch).LastUpTo(index) is { } last && last.Digest != DigestOf(machine)))
            throw new ViolationException($"OWN the state of {node} at entry {index} differs from that of a replica that was never restored");
    }

    /// <summary>At the end: each command was told the term and time of its entry.</summary>
    public void JudgeContexts()
    {
        foreach ((ApplyContext context, _) in _commands.Values.OrderBy(known => PositionOf(known.Context)))
        {
            Entry entry = branches.Of(PositionOf(context)).EntryAt(context.Index);
            if ((context.Term, context.Time) != (entry.Term, entry.Stamp.Time)) throw new ViolationException($"OWN {entry} of {entry.Stamp} was applied with {context}");
        }
    }

    private static LogPosition PositionOf(ApplyContext context) => new(context.Term, context.Index);

    /// <summary>That of a new branch begins with the commands that have survived.</summary>
    private Replica ReplicaOf(CommittedStates branch)
    {
        if (_replicas.TryGetValue(branch, out Replica? replica)) return replica;
        _replicas.Add(branch, replica = new Replica(own.Create(), own.CreateModel()));
        foreach (LogPosition position in branch.Positions.Where(_commands.ContainsKey)) replica.Apply(_commands[position].Context, _commands[position].Command);
        return replica;
    }

    private static string Show(ReadOnlySpan<byte> bytes) => ProposalText.Show(bytes) is var text && text.Length > ShownMax ? text[..ShownMax] : text;

    private static ulong DigestOf(IStateMachine machine)
    {
        var hash = default(StateHash);
        var pieces = new ArrayBufferWriter<byte>();
        using IStateCapture capture = machine.Capture();
        for (; capture.WriteNext(pieces); pieces.ResetWrittenCount()) hash.Add(pieces.WrittenSpan);
        hash.Add(machine.StateDigest);
        return hash.Value();
    }

    private sealed class Replica(IStateMachine reference, Action<Applied<IStateMachine, byte[], byte[]>> model)
    {
        private readonly List<long> _indexes = [];
        private readonly List<(ApplyContext Context, byte[] Reply, ulong Digest)> _results = [];

        public long LastIndex => _indexes.Count == 0 ? 0 : _indexes[^1];

        /// <summary>What came of the last command up to an index; null: there was none.</summary>
        public (ApplyContext Context, byte[] Reply, ulong Digest)? LastUpTo(long index)
        {
            int last = _indexes.BinarySearch(index) is var found && found >= 0 ? found : ~found - 1;
            return last < 0 ? null : _results[last];
        }

        public void Apply(ApplyContext context, byte[] command)
        {
            // No node gets past it until it is skipped.
            if (reference is Meter && Meter.IsPoison(context, command)) return;
            var reply = new ArrayBufferWriter<byte>();
            try
            {
                reference.Apply(context, command, reply);
                reference.Publish(context.Index);
                model(new(context, command, reply.WrittenSpan.ToArray(), reference));
                _results.Add((context, reply.WrittenSpan.ToArray(), DigestOf(reference)));
                _indexes.Add(context.Index);
            }
            catch (Exception wrong) when (wrong is not OutOfMemoryException)
            {
                throw new ViolationException(
                    $"MODEL entry {context.Index}, {Show(command)}, is answered {Show(reply.WrittenSpan)}: {wrong.Message.ReplaceLineEndings(" ")}");
            }
        }
    }
}
