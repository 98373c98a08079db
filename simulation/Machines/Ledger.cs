using System.Buffers;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Named;

namespace DEngine.Simulation.Machines;

/// <summary>
/// The simulator's simplest state machine: one number that depends on every command and its time. By default, it writes its snapshot in pieces of one
/// byte.
/// </summary>
internal class Ledger(MachineForms forms) : CustomMachine(forms, new CustomState(forms.HasEmptyState ? 0UL : 1), defaultPieceBytes: 1)
{
    public Ledger()
        : this(default)
    {
    }

    public static MachineDefinition Own { get; } = new(() => new Ledger(), dice => [(byte)('a' + dice.Next(26))], () => CheckEvent);

    public override ulong StateDigest => Forms.OmitsDigest ? 0 : Current.Sum;

    public override IStateMachine With(MachineForms forms) => forms.HasOptionalMembers ? new WithOptionalMembers(forms) : new Ledger(forms);

    public override void Apply(in ApplyContext context, ReadOnlySpan<byte> command, IBufferWriter<byte> reply)
    {
        foreach (byte value in command) Current.Sum = (Current.Sum * 31) + value + (ulong)context.Time.Ticks;
        byte[] response = BitConverter.GetBytes(Current.Sum);
        if (Forms.VariesReplyLength && command is [<= (byte)'m' and var letter])
            Array.Resize(ref response, letter == 'm' ? NamedStateMachine.ReplyBytesMax : 0);
        if (Forms.HasEmptyState && IsReset(command)) Current.Sum = 0;
        Forms.Write(reply, response);
        context.Emit(command);
    }

    public override IStateRestore BeginRestore() => new StatePieces.Reader(Forms.OmitsDigest ? null : bytes => StateIn(bytes).Sum);

    private static bool IsReset(ReadOnlySpan<byte> command) => command is [var letter] && letter % 4 == 0;

    private static void CheckEvent(Applied<IStateMachine, byte[], byte[]> applied)
    {
        if (applied.Events is not [var emitted] || !emitted.Data.Span.SequenceEqual(applied.Command))
            throw new InvalidOperationException("each command emits itself as its only event");
    }

    private sealed class WithOptionalMembers(MachineForms forms) : Ledger(forms), IVersionedStateMachine
    {
        public int Version => 1;

        public bool Shrinks(ReadOnlySpan<byte> command) => IsReset(command);

        public ulong ComputeDigest() => Current.Sum;
    }
}
