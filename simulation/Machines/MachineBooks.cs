using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Named;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Invariants;
using DEngine.Simulation.Invariants.Answers;

namespace DEngine.Simulation.Machines;

/// <summary>
/// Judges an own state machine. Every node must give the same replies as a <see cref="ReferenceReplica"/>, and hold the same state at the
/// same index.
/// </summary>
internal sealed class MachineBooks(OwnMachine own, CommittedBranches branches)
{
    private readonly Dictionary<LogPosition, (ApplyContext Context, byte[] Command)> _commands = [];
    private readonly Dictionary<CommittedStates, ReferenceReplica> _replicas = [];
    private readonly Dictionary<int, MachineClient> _clients = [];
    private readonly HashSet<long> _poisoned = [];

    public int JsonCommands => own == Warehouse.Own ? _commands.Count : 0;

    public OwnMachine Own => own;

    public MachineClock Clock { get; set; } = new();

    /// <summary>The commands of the branch on which the cluster goes on, in the order of the log.</summary>
    public IReadOnlyList<Applied<IStateMachine, byte[], byte[]>> Committed => _replicas.GetValueOrDefault(branches.Current)?.Applied ?? [];

    /// <summary>The highest version under which a command has been written.</summary>
    public int Version { get; private set; }

    /// <summary>Whether the command at an index fails on every node.</summary>
    public bool IsPoison(long index) => _poisoned.Contains(index);

    public byte[] DrawCommand(int client, Dice dice) => ClientOf(client)?.Draw(dice, ReplicaOf(branches.Current).Machine) ?? own.MakeCommand(dice);

    /// <summary>A client has been told that its command was applied. The reply is the reference's, since a node with another reply fails the run.</summary>
    public void OnAnswered(int client, LogPosition position)
    {
        if (ClientOf(client) is { } answered && ReplicaOf(branches.Of(position)).LastUpTo(position.Index) is var (applied, _))
            answered.OnReply(applied.Command, applied.Reply);
    }

    /// <summary>A node has come to a command, whether its replica runs or not.</summary>
    public void OnApplying(ApplyContext context, byte[] command)
    {
        ReferenceReplica replica = ReplicaOf(branches.Of(PositionOf(context)));
        _commands.TryAdd(PositionOf(context), (context, command));
        Version = Math.Max(Version, context.Version);
        if (own.MayFail && Meter.IsPoison(context, command)) _poisoned.Add(context.Index);
        if (replica.LastIndex < context.Index) replica.Apply(context, command);
    }

    /// <summary>Judges a node's reply, and gives the events that the node must tell. The failure is what the command has thrown on that node.</summary>
    public IReadOnlyList<StateMachineEvent> OnApplied(NodeId node, ApplyContext context, ReadOnlyMemory<byte> kept, Exception? failure = null)
    {
        Applied<IStateMachine, byte[], byte[]> reference = ReplicaOf(branches.Of(PositionOf(context))).LastUpTo(context.Index)!.Value.Applied;
        (ApplyContext known, _, byte[] expected, _) = reference;
        if (known != context) throw new ViolationException($"OWN {node} applies a command with {context}; elsewhere it was {known}");
        if (!NamedStateMachine.TryReadReply(kept, out ReadOnlyMemory<byte> reply))
            throw new ViolationException($"OWN the reply to entry {context.Index} is longer than {NamedStateMachine.ReplyBytesMax} bytes");
        if (reply.Span.SequenceEqual(expected)) return reference.Events;
        (string given, string right) = (ReferenceReplica.Show(reply.Span), ReferenceReplica.Show(expected));
        throw new ViolationException($"OWN {node} answers entry {context.Index} with {given}, a replica that was never restored with {right}", failure);
    }

    /// <summary>A node has published its state, or restored it. Which branch that is on, its store shows.</summary>
    public void OnPublished(NodeId node, long index, IStateMachine machine)
    {
        if (machine is Meter { IsTainted: true }) return;
        if (machine is Meter meter) machine = meter.Copy();
        if (branches.All.All(branch => ReplicaOf(branch).LastUpTo(index) is { } last && last.Digest != ReferenceReplica.DigestOf(machine)))
            throw new ViolationException($"OWN the state of {node} at entry {index} differs from that of a replica that was never restored");
    }

    /// <summary>At the end: each command was told the term and time of its entry.</summary>
    public void JudgeContexts()
    {
        foreach ((ApplyContext context, _) in _commands.Values.OrderBy(known => PositionOf(known.Context)))
        {
            Entry entry = branches.Of(PositionOf(context)).EntryAt(context.Index);
            if ((context.Term, context.Time) != (entry.Term, Clock.TimeOf(entry.Index, entry.Stamp.Time)))
                throw new ViolationException($"OWN {entry} of {entry.Stamp} was applied with {context}");
        }
    }

    private static LogPosition PositionOf(ApplyContext context) => new(context.Term, context.Index);

    /// <summary>Null: the workload does not look at the run.</summary>
    private MachineClient? ClientOf(int client)
    {
        if (own.CreateClient is null) return null;
        if (!_clients.TryGetValue(client, out MachineClient? known)) _clients.Add(client, known = own.CreateClient());
        return known;
    }

    /// <summary>That of a new branch begins with the commands that have survived.</summary>
    private ReferenceReplica ReplicaOf(CommittedStates branch)
    {
        if (_replicas.TryGetValue(branch, out ReferenceReplica? replica)) return replica;
        _replicas.Add(branch, replica = new ReferenceReplica(own.Create(), own.CreateModel()));
        foreach (LogPosition position in branch.Positions.Where(_commands.ContainsKey)) replica.Apply(_commands[position].Context, _commands[position].Command);
        return replica;
    }
}
