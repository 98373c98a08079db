using System.Buffers;
using DEngine.Core.StateMachine;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;

namespace DEngine.Simulation.Machines;

/// <summary>Specifies a fault that occurs once in one process's <see cref="Meter"/>.</summary>
internal enum LocalFault
{
    None,
    Throws,
    WrongReply,
    WrongState,
    CannotSave,
}

/// <summary>
/// The simulator's state machine for testing releases and faults. Its state is one number that depends on every command. Version 2 adds a command, and corrects
/// the formula for the others. It changes its state before it throws, so only a rebuild restores a correct state. Below feature level 0.2, both versions behave
/// the same.
/// </summary>
internal sealed class Meter(int version, MachineForms forms = default) : CustomMachine(forms, new CustomState(1), defaultPieceBytes: 3), IVersionedStateMachine
{
    public const byte Poison = (byte)'!';

    private const byte NewCommand = (byte)'N';

    private LocalFault _fault;
    private int _commandsUntilFault;

    /// <summary>The variant in which nodes are upgraded and rolled back, and the state machine has no other faults.</summary>
    public static MachineDefinition Releases { get; } = new(() => new Meter(2), dice => [Generate(dice)], () => Check) { CreateOld = () => new Meter(1) };

    /// <summary>The variant in which, in addition, some commands fail on every node, and individual nodes have faults of their own.</summary>
    public static MachineDefinition Faults { get; } = Releases with { MakeCommand = dice => [dice.Next(40) == 0 ? Poison : Generate(dice)], MayFail = true };

    public int Version => version;

    /// <param name="random">The random stream of this process.</param>
    /// <param name="allDiffer">
    /// Whether every process diverges at a command that it picks independently, so that no majority agrees and an operator has to adopt a state.
    /// </param>
    public void Arm(ref DeterministicRandom random, bool allDiffer) => (_fault, _commandsUntilFault) =
        (allDiffer ? LocalFault.WrongReply : random.Chance(0.5) ? (LocalFault)(1 + random.Next(4)) : LocalFault.None, 1 + (int)random.Next(allDiffer ? 5 : 20));

    public override IStateMachine With(MachineForms forms) => new Meter(version, forms);

    public bool CanApply(ReadOnlySpan<byte> command) => command is not [NewCommand] || version >= 2;

    public int VersionOf(ReadOnlySpan<byte> command) => command is [NewCommand] ? 2 : 1;

    /// <summary>Returns true if the command fails on every node. No command does below feature level 0.2, where a fault would end the process.</summary>
    public static bool IsPoison(in ApplyContext context, ReadOnlySpan<byte> command) => command is [Poison] && context.Level >= FeatureLevel.Second;

    public override void Apply(in ApplyContext context, ReadOnlySpan<byte> command, IBufferWriter<byte> reply)
    {
        if (!CanApply(command) && context.Level >= FeatureLevel.Second) throw new NotSupportedException("Version 1 has no such command.");
        ulong correction = version >= 2 && context.Version >= 2 ? 7UL : 0;
        foreach (byte value in command) Current.Sum = (Current.Sum * 31) + value + correction + (ulong)context.Time.Ticks;
        if (context.BatchPosition > 0) Current.Sum += (ulong)context.NextRandom(int.MaxValue);
        LocalFault mishap = context.Level >= FeatureLevel.Second && --_commandsUntilFault == 0 ? _fault : LocalFault.None;
        if (mishap == LocalFault.Throws || IsPoison(context, command)) throw new InvalidOperationException("The meter is broken.");
        Current.IsTainted |= mishap is LocalFault.WrongReply or LocalFault.WrongState;
        if (mishap == LocalFault.WrongReply) Current.Sum++;
        Forms.Write(reply, BitConverter.GetBytes(Current.Sum));
    }

    public override IStateCapture Capture()
    {
        bool fails = _fault == LocalFault.CannotSave && _commandsUntilFault <= 0;
        if (fails) _fault = LocalFault.None;
        return Capture(fails);
    }

    private static byte Generate(Dice dice) => dice.Next(6) == 0 ? NewCommand : (byte)('a' + dice.Next(26));

    private static void Check(Applied<IStateMachine, byte[], byte[]> applied)
    {
        if (applied.Command is [NewCommand] && applied.Context.Version < 2 && applied.Context.Level >= FeatureLevel.Second)
            throw new InvalidOperationException($"a command of version 2 has entered the log under version {applied.Context.Version}");
    }
}
