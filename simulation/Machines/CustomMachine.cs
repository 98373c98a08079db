using System.Buffers;
using DEngine.Core.StateMachine;

namespace DEngine.Simulation.Machines;

/// <summary>The state of a <see cref="CustomMachine"/>.</summary>
/// <param name="Sum">A number that depends on every command.</param>
/// <param name="IsTainted">
/// Whether a fault has made the state incorrect, on this node or on the one that it was copied from. The model cannot predict such a state.
/// </param>
internal record struct CustomState(ulong Sum, bool IsTainted = false);

/// <summary>The base of the simulator's hand-written state machines. Any of them can be made durable: see <see cref="Durable.DurableMachine"/>.</summary>
/// <param name="forms">The run's choices of how to use the state machine interfaces, such as the size of snapshot pieces.</param>
/// <param name="initial">The state before the first command.</param>
/// <param name="defaultPieceBytes">The size of a snapshot piece, unless the forms specify another size.</param>
internal abstract class CustomMachine(MachineForms forms, CustomState initial, int defaultPieceBytes) : IStateMachine, IVariedMachine
{
    private readonly StatePieces _pieces = new(forms, defaultPieceBytes);
    private readonly CustomState _initial = initial;
    private CustomState _applied = initial;

    public CustomState Published { get; private set; } = initial;

    public bool IsTainted => _applied.IsTainted;

    public bool HasUnpublishedChanges => _applied != Published;

    public virtual ulong StateDigest => 0;

    protected MachineForms Forms => forms;

    protected ref CustomState Current => ref _applied;

    /// <summary>Returns the hand-written state machine that an instance is or keeps in files, or null if it is of another kind.</summary>
    public static CustomMachine? In(IStateMachine? machine) => machine as CustomMachine ?? (machine as Durable.DurableMachine)?.Inner;

    public abstract IStateMachine With(MachineForms forms);

    public abstract void Apply(in ApplyContext context, ReadOnlySpan<byte> command, IBufferWriter<byte> reply);

    public virtual void Publish(long appliedIndex) => Published = _applied;

    public virtual IStateCapture Capture() => Capture(fails: false);

    public virtual IStateRestore BeginRestore() => new StatePieces.Reader();

    public void Restore(IStateRestore restore, long appliedIndex) => Reset(StateIn(_pieces.StateOf(restore)));

    public virtual void Reset(CustomState state) => _applied = Published = state;

    /// <summary>Returns an instance with the published state and no pending fault, so that a checker can capture it.</summary>
    public CustomMachine Copy()
    {
        var copy = (CustomMachine)With(forms);
        copy.Reset(Published);
        return copy;
    }

    protected IStateCapture Capture(bool fails)
    {
        bool isEmpty = forms.HasEmptyState && Published == _initial;
        return _pieces.Capture(isEmpty ? [] : [.. BitConverter.GetBytes(Published.Sum), Published.IsTainted ? (byte)1 : (byte)0], fails);
    }

    protected CustomState StateIn(byte[] bytes) => bytes.Length <= sizeof(ulong) ? _initial : new(BitConverter.ToUInt64(bytes), bytes[sizeof(ulong)] == 1);
}
