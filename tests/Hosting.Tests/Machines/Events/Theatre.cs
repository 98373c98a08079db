using System.Collections.Immutable;
using DEngine.Core.StateMachine;

namespace DEngine.Hosting.Tests.Handlers;

internal sealed record Buy(int Seat) : ICommand<int>;

/// <summary>Schedules a timer that sells a seat. The seat <see cref="Theatre.HaltingSeat"/> halts the state machine.</summary>
internal sealed record BuyLater(int Seat, int DelayMs) : ICommand<bool>;

internal sealed record Sell(int Seat);

internal sealed record Sales : IQuery<ImmutableList<int>>;

internal sealed record Sold(int Seat) : IEvent;

internal sealed record Counted(int Sales) : IEvent;

internal sealed record Stage(ImmutableList<int> Sales);

/// <summary>Each sale emits two types of event, so a handler of one type has to skip the other.</summary>
internal sealed class Theatre : ReplicatedService<Stage>
{
    public const int HaltingSeat = -1;

    public Theatre()
        : base(new Stage([]))
    {
        AddCommand<Buy, int>((stage, buy, context) => (Sell(stage, buy.Seat, context), stage.Sales.Count + 1));
        AddCommand<BuyLater, bool>((stage, later, context) =>
        {
            context.Schedule($"seat/{later.Seat}", TimeSpan.FromMilliseconds(later.DelayMs), new Sell(later.Seat));
            return (stage, true);
        });
        AddTimer<Sell>((stage, sell, context) => Sell(stage, sell.Seat, context));
        AddQuery<Sales, ImmutableList<int>>((stage, _) => stage.Sales);
    }

    private static Stage Sell(Stage stage, int seat, ApplyContext context)
    {
        if (seat == HaltingSeat) throw new InsufficientExecutionStackException();
        context.Emit(new Sold(seat));
        context.Emit(new Counted(stage.Sales.Count + 1));
        return new Stage(stage.Sales.Add(seat));
    }
}
