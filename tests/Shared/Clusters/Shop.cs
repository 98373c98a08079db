using System.Collections.Immutable;
using System.Text.Json;
using DEngine.Core.StateMachine;

namespace DEngine.Tests.Shared;

/// <summary>A small service for testing the front ends of services.</summary>
internal sealed class Shop : ReplicatedService<ImmutableList<string>>
{
    public Shop(int version = 1, JsonSerializerOptions? json = null)
        : base([], version, json)
    {
        AddCommand<Buy, Receipt>(Handle).Expose();
        AddCommand<Restock, int>((sold, _, _) => ([], sold.Count));
        AddQuery<CountOf, int>((sold, query) => query.Item == "wrong"
            ? throw new InvalidOperationException("no such shelf")
            : sold.Count(item => item == query.Item)).Expose();
        AddQuery<Catalogue, string>((_, query) => new string('x', query.Length)).Expose();
        AddQuery<Takings, int>((sold, _) => sold.Count);
        AddEvent<Bought>().Expose();
        AddEvent<Wrapped>().Expose();
    }

    private static (ImmutableList<string>, Receipt) Handle(ImmutableList<string> sold, Buy buy, ApplyContext context)
    {
        if (buy.Item == "wrong") throw new InvalidOperationException("sold out: for good");
        if (buy.Item == "poison") _ = "x".PadLeft(int.MaxValue);
        context.Emit(new Audited(buy.Item));
        context.Emit(new Bought(buy.Item));
        if (buy.Paper > 0) context.Emit(new Wrapped(new string('x', buy.Paper)));
        return (sold.Add(buy.Item), new Receipt(sold.Count + 1, context.Caller));
    }

    internal sealed record Buy(string Item, int Paper = 0) : ICommand<Receipt>;

    internal sealed record Receipt(int Number, string? Buyer = null);

    internal sealed record Restock : ICommand<int>;

    internal sealed record CountOf(string Item) : IQuery<int>;

    internal sealed record Catalogue(int Length) : IQuery<string>;

    internal sealed record Takings : IQuery<int>;

    internal sealed record Bought(string Item, int Count = 1) : IEvent;

    internal sealed record Wrapped(string Paper) : IEvent;

    internal sealed record Audited(string Item) : IEvent;
}
