using System.Collections.Immutable;
using DEngine.Core.StateMachine;

namespace DEngine.Core.Tests.Calls;

internal sealed record Order(int Id, int Cents = 100) : ICommand<bool>;

internal sealed record Charge(int Order, int Cents) : ICall<Receipt>;

internal sealed record Receipt(string Number);

/// <summary>Sets the timer with this name for the date if there is one, and otherwise after the delay.</summary>
internal sealed record Offer(string Name, TimeSpan Delay = default, DateTimeOffset? Date = null) : ICommand<bool>;

internal sealed record Withdraw(string Name) : ICommand<bool>;

internal sealed record Close(string Name);

/// <summary>While the shop is broken, its timers and results throw.</summary>
internal sealed record Break(bool IsBroken) : ICommand<bool>;

internal sealed record Asker : IQuery<string>;

internal sealed record Closed(string Name, TimeSpan Time, DateTimeOffset Date) : IEvent;

internal sealed record Books(ImmutableList<string> Results, bool IsBroken = false);

internal sealed class Shop : ReplicatedService<Books>
{
    public static readonly TimeSpan CallTimeout = TimeSpan.FromMinutes(15);

    public Shop(int version = 1)
        : base(new Books([]), version)
    {
        AddCommand<Order, bool>((books, order, context) =>
        {
            context.Call($"invoice/{order.Id}", new Charge(order.Id, order.Cents));
            return order.Cents < 0 ? throw new ArgumentException("A price is not negative.") : (books, context.IsCallPending($"invoice/{order.Id}"));
        });
        AddCall<Charge, Receipt>((books, charge, result, _) => books.IsBroken ? throw new KeyNotFoundException() : books with
        {
            Results =
                books.Results.Add($"{charge.Order} {result.Outcome} {(result.Outcome == CallOutcome.Answered ? result.Answer.Number : result.Error)}".Trim()),
        }).GiveUpAfter(CallTimeout);
        AddCommand<Offer, bool>((books, offer, context) =>
        {
            if (offer.Date is { } date) context.ScheduleAt(offer.Name, date, new Close(offer.Name));
            else context.Schedule(offer.Name, offer.Delay, new Close(offer.Name));
            return (books, true);
        });
        AddCommand<Withdraw, bool>((books, withdraw, context) => (books, context.CancelTimer(withdraw.Name)));
        AddCommand<Break, bool>((books, change, _) => (books with { IsBroken = change.IsBroken }, true));
        AddTimer<Close>((books, close, context) =>
        {
            context.Emit(new Closed(close.Name, context.Time, context.UtcNow));
            return books.IsBroken ? throw new KeyNotFoundException() : books;
        });
        AddQuery<Asker, string>((_, _, context) => $"{context.Caller} at {context.Time}");
    }

    protected override Books OnVersionRaised(Books state, int previousVersion, ApplyContext context) =>
        state with { Results = state.Results.Add($"raised from {previousVersion}") };
}
