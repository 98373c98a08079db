using System.Buffers;
using System.Buffers.Binary;
using DEngine.Core.StateMachine;

namespace DEngine.Simulation.Machines;

/// <summary>The swarm's own state machine: one number that depends on every command and its time. Its snapshot is one piece a byte.</summary>
internal sealed class Ledger : IStateMachine
{
    private ulong _published = 1;

    public static OwnMachine Own { get; } = new(() => new Ledger(), dice => [(byte)('a' + dice.Next(26))], () => _ => { });

    public ulong StateDigest { get; private set; } = 1;

    public void Apply(in ApplyContext context, ReadOnlySpan<byte> command, IBufferWriter<byte> reply)
    {
        foreach (byte sign in command) StateDigest = (StateDigest * 31) + sign + (ulong)context.Time.Ticks;
        BinaryPrimitives.WriteUInt64LittleEndian(reply.GetSpan(sizeof(ulong)), StateDigest);
        reply.Advance(sizeof(ulong));
        context.Emit(command);
    }

    public void Publish(long appliedIndex) => _published = StateDigest;

    public IStateCapture Capture() => new Pieces(_published);

    public IStateRestore BeginRestore() => new Pieces(0);

    public void Restore(IStateRestore restore, long appliedIndex) => StateDigest = _published = restore.StateDigest;

    private sealed class Pieces(ulong number) : IStateCapture, IStateRestore
    {
        private int _count;

        public ulong StateDigest { get; private set; } = number;

        public bool WriteNext(IBufferWriter<byte> output)
        {
            if (_count == sizeof(ulong)) return false;
            output.Write([(byte)(StateDigest >> (8 * _count++))]);
            return true;
        }

        public void Read(ReadOnlySpan<byte> piece) => StateDigest |= (ulong)piece[0] << (8 * _count++);

        public void Dispose()
        {
        }
    }
}
