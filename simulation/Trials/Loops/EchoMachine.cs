using System.Buffers;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.KeyValue;

namespace DEngine.Simulation.Trials.Loops;

/// <summary>A state machine without a state: it replies with the command, and refuses one that begins with 0.</summary>
internal sealed class EchoMachine : IStateMachine
{
    private readonly KeyValueStore _empty = new();

    public void Apply(in ApplyContext context, ReadOnlySpan<byte> command, IBufferWriter<byte> reply) => reply.Write(command);

    public bool CanApply(ReadOnlySpan<byte> command) => command is not [0, ..];

    public void Publish(long appliedIndex) => _empty.Publish(appliedIndex);

    public IStateCapture Capture() => _empty.Capture();

    public IStateRestore BeginRestore() => _empty.BeginRestore();

    public void Restore(IStateRestore restore, long appliedIndex) => _empty.Restore(restore, appliedIndex);
}
