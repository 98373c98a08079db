using System.Collections.Immutable;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Named;

namespace DEngine.Simulation.Machines;

/// <summary>
/// The simulator's JSON state machine, which adds and removes goods. Removing more than is in stock throws an exception, which must leave the state unchanged.
/// </summary>
internal sealed class Warehouse : JsonStateMachine<Warehouse.Stock, Warehouse.Movement, int>, IVariedMachine
{
    private const int RecentMax = 2;

    private Warehouse(MachineForms forms = default)
        : base(new Stock(ImmutableSortedDictionary<int, int>.Empty, [])) => PieceBytes = forms.JsonPieceBytes(48);

    public static MachineDefinition Own { get; } = new(() => new Warehouse(), MakeCommand, () => new WarehouseModel().Check);

    /// <summary>Returns whether a reply, as a session keeps it, reports that the command has thrown.</summary>
    public static bool IsFailure(ReadOnlyMemory<byte> kept) =>
        NamedStateMachine.TryReadReply(kept, out ReadOnlyMemory<byte> reply) && reply.Span is [(byte)'!', ..];

    public IStateMachine With(MachineForms forms) => new Warehouse(forms);

    protected override (Stock State, int Reply) Apply(Stock state, Movement command, ApplyContext context)
    {
        int count = state.Counts.GetValueOrDefault(command.Item) + command.Change;
        context.Emit([(byte)command.Item]);
        if (count < 0) throw new InvalidOperationException("There is not so much.");
        ImmutableSortedDictionary<int, int> counts = count == 0 ? state.Counts.Remove(command.Item) : state.Counts.SetItem(command.Item, count);
        return (new Stock(counts, [.. state.Recent.TakeLast(RecentMax - 1), new Booking(context.Index, context.Time, command)]), count);
    }

    /// <summary>Generates a random command. One command in ten is truncated, so the leader must reject it.</summary>
    private static byte[] MakeCommand(Dice dice)
    {
        var movement = new Movement(dice.Next(4), dice.Next(7) - 3, dice.Pick(null, "größer \"als\" gedacht"));
        byte[] command = new Warehouse().Encode(movement);
        WarehouseModel.CheckEncoded(movement, command);
        return dice.Next(10) == 0 ? command[..^1] : command;
    }

    internal sealed record Stock(ImmutableSortedDictionary<int, int> Counts, ImmutableList<Booking> Recent);

    internal sealed record Booking(long Index, TimeSpan Time, Movement Movement);

    internal sealed record Movement(int Item, int Change, string? Note = null);
}
