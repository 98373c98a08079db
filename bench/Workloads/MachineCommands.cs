using System.Buffers;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Named;
using DEngine.Core.StateMachine.Services;
using DEngine.Core.StateMachine.Sessions;
using DEngine.Protocol.Client;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Services;

namespace DEngine.Bench.Workloads;

/// <summary>
/// Repeatedly applies one command to a named state machine, from one client session. The replica's journal is trimmed as snapshots would trim it.
/// </summary>
internal sealed class MachineCommands : IWorkload, IDisposable
{
    private const string Name = "counter";
    private const int SnapshotInterval = 1000;

    private static readonly EntryStamp Stamp = new(TimeSpan.Zero, FeatureLevel.Fifth);

    private readonly StateMachineSet _set;
    private readonly Applier _applier;
    private readonly CommandBuffer _command;
    private readonly ulong _session;
    private ulong _sequence;

    private MachineCommands(IStateMachine machine, CommandBuffer command)
    {
        (_set, _command) = (new StateMachineSet(store: null, new NamedStateMachine(Name, machine)), command);
        _applier = new Applier(_set, new SessionOptions());
        _applier.Apply(new Entry(new LogPosition(1, 1), EntryKind.RegisterSession, default, Stamp), out ReadOnlySpan<byte> reply);
        bool registered = SessionReply.TryReadSessionId(reply, out _session);
        Invariant.Holds(registered, "a session is registered");
    }

    /// <summary>Creates a workload whose state machine allocates nothing, so that all measured allocations are the engine's.</summary>
    public static MachineCommands OfCustomMachine() => new(new Echo(), CommandBuffer.Copy([.. NamePrefix.Of(Name), .. new byte[Sizes.Payload]]));

    public static MachineCommands OfService()
    {
        var counter = new Counter();
        MessageType type = ((IServiceHolder)counter).Service.Messages.Find(typeof(Add))!;
        byte[] json = type.Format.Write(new Add(1, new string('x', Sizes.Payload)), "command");
        return new(counter, new ServiceCommand.Call(type.Name, IdempotencyKey: "", json, IsRemote: false).Encode(NamePrefix.Of(Name)));
    }

    public void Run()
    {
        _sequence++;
        ReadOnlyMemory<byte> payload = _command.Fill(_session, _sequence, _sequence - 1);
        ApplyStatus status = _applier.Apply(new Entry(new LogPosition(1, _applier.AppliedIndex + 1), EntryKind.Command, payload, Stamp), out _);
        Invariant.Holds(status == ApplyStatus.Applied && _set.Replicas[0].IsRunning, "a new command is applied");
        if (_sequence % Sizes.SyncThreshold == 0) _applier.Publish();
        if (_sequence % SnapshotInterval == 0) _set.Replicas[0].OnSnapshot(_applier.AppliedIndex);
    }

    public void Dispose() => _set.Dispose();

    internal sealed record Add(int Amount, string Note) : ICommand<bool>;

    private sealed class Counter : ReplicatedService<long>
    {
        public Counter()
            : base(initial: 0) => AddCommand<Add, bool>(static (sum, add, _) => (sum + add.Amount, true));
    }

    /// <summary>Replies with the start of each command, and has no state.</summary>
    private sealed class Echo : IStateMachine, IStateCapture
    {
        public void Apply(in ApplyContext context, ReadOnlySpan<byte> command, IBufferWriter<byte> reply) => reply.Write(command[..sizeof(long)]);

        public void Publish(long appliedIndex)
        {
        }

        public IStateCapture Capture() => this;

        public bool WriteNext(IBufferWriter<byte> output) => false;

        public IStateRestore BeginRestore() => throw new NotSupportedException("The workload restores no snapshot.");

        public void Restore(IStateRestore restore, long appliedIndex) => throw new NotSupportedException("The workload restores no snapshot.");

        public void Dispose()
        {
        }
    }
}
