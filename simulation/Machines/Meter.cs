using System.Buffers;
using DEngine.Core.StateMachine;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;

namespace DEngine.Simulation.Machines;

/// <summary>What goes wrong in one process's <see cref="Meter"/>, once.</summary>
internal enum Mishap
{
    None,
    Throws,
    WrongReply,
    WrongState,
    CannotSave,
}

/// <summary>
/// The swarm's state machine for releases and faults: one number that depends on every command. Version 2 has a new command, and mends the formula for the
/// others. It changes its state before it throws, so only a rebuild makes it whole again. Below feature level 0.2 both versions behave alike.
/// </summary>
internal class Meter(int version, MachineForms forms = default) : IVersionedStateMachine, IVariedMachine
{
    public const byte Poison = (byte)'!';

    private const byte NewCommand = (byte)'N';

    private readonly StatePieces _pieces = new(forms, defaultPieceBytes: 3);
    private (ulong Sum, bool IsTainted) _applied = (1, false);
    private (ulong Sum, bool IsTainted) _published = (1, false);
    private Mishap _mishap;
    private int _commandsToMishap;

    /// <summary>Nodes are updated and put back, and nothing else goes wrong with it.</summary>
    public static OwnMachine Releases { get; } = new(() => new Meter(2), dice => [Draw(dice)], () => Judge) { CreateOld = () => new Meter(1) };

    /// <summary>Also commands fail on every node, and single nodes have mishaps.</summary>
    public static OwnMachine Faults { get; } = Releases with { MakeCommand = dice => [dice.Next(40) == 0 ? Poison : Draw(dice)], MayFail = true };

    public int Version => version;

    /// <summary>A mishap has made the state wrong, here or where it came from.</summary>
    public bool IsTainted => _applied.IsTainted;

    public (ulong Sum, bool IsTainted) Published => _published;

    protected bool HasUnpublishedChanges => _applied != _published;

    /// <param name="random">Of this process.</param>
    /// <param name="allDiffer">Every process goes wrong at a command of its own, so no majority agrees, and an operator has to adopt a state.</param>
    public void Arm(ref DeterministicRandom random, bool allDiffer) => (_mishap, _commandsToMishap) =
        (allDiffer ? Mishap.WrongReply : random.Chance(0.5) ? (Mishap)(1 + random.Next(4)) : Mishap.None, 1 + (int)random.Next(allDiffer ? 5 : 20));

    public IStateMachine With(MachineForms forms) => new Meter(version, forms);

    public bool CanApply(ReadOnlySpan<byte> command) => command is not [NewCommand] || version >= 2;

    public int VersionOf(ReadOnlySpan<byte> command) => command is [NewCommand] ? 2 : 1;

    /// <summary>Below feature level 0.2 a fault would end the process, so there is none.</summary>
    public static bool IsPoison(in ApplyContext context, ReadOnlySpan<byte> command) => command is [Poison] && context.Level >= FeatureLevel.Second;

    public void Apply(in ApplyContext context, ReadOnlySpan<byte> command, IBufferWriter<byte> reply)
    {
        if (!CanApply(command) && context.Level >= FeatureLevel.Second) throw new NotSupportedException("Version 1 has no such command.");
        ulong mend = version >= 2 && context.Version >= 2 ? 7UL : 0;
        foreach (byte sign in command) _applied.Sum = (_applied.Sum * 31) + sign + mend + (ulong)context.Time.Ticks;
        if (context.BatchPosition > 0) _applied.Sum += (ulong)context.NextRandom(int.MaxValue);
        Mishap mishap = context.Level >= FeatureLevel.Second && --_commandsToMishap == 0 ? _mishap : Mishap.None;
        if (mishap == Mishap.Throws || IsPoison(context, command)) throw new InvalidOperationException("The meter is broken.");
        _applied.IsTainted |= mishap is Mishap.WrongReply or Mishap.WrongState;
        if (mishap == Mishap.WrongReply) _applied.Sum++;
        forms.Write(reply, BitConverter.GetBytes(_applied.Sum));
    }

    public void Publish(long appliedIndex) => _published = _applied;

    public IStateCapture Capture()
    {
        bool fails = _mishap == Mishap.CannotSave && _commandsToMishap <= 0;
        if (fails) _mishap = Mishap.None;
        bool isEmpty = forms.HasEmptyState && _published == (1, false);
        return _pieces.Capture(isEmpty ? [] : [.. BitConverter.GetBytes(_published.Sum), _published.IsTainted ? (byte)1 : (byte)0], fails);
    }

    /// <summary>The published state, without spending a mishap.</summary>
    public Meter Copy() => new(version, forms) { _applied = _published, _published = _published };

    public IStateRestore BeginRestore() => new StatePieces.Reader();

    public void Restore(IStateRestore restore, long appliedIndex)
    {
        byte[] bytes = _pieces.StateOf(restore);
        _applied = _published = bytes.Length == 0 ? (1, false) : (BitConverter.ToUInt64(bytes), bytes[^1] == 1);
    }

    protected void Reset((ulong Sum, bool IsTainted) state) => _applied = _published = state;

    private static byte Draw(Dice dice) => dice.Next(6) == 0 ? NewCommand : (byte)('a' + dice.Next(26));

    private static void Judge(Applied<IStateMachine, byte[], byte[]> applied)
    {
        if (applied.Command is [NewCommand] && applied.Context.Version < 2 && applied.Context.Level >= FeatureLevel.Second)
            throw new InvalidOperationException($"a command of version 2 has entered the log under version {applied.Context.Version}");
    }
}
