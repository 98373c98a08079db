using System.Collections.Immutable;
using System.Text.Json.Serialization;

namespace DEngine.Simulation.Machines.Catalog;

#pragma warning disable RS0030 // The dates are values of the application, and no clock is read.

/// <summary>The commands and replies of the <see cref="CatalogService"/>.</summary>
internal static class CatalogMessages
{
    /// <summary>Makes all the changes, or none if the resulting state or the reply cannot be saved.</summary>
    /// <param name="Changes">The changes, in order.</param>
    /// <param name="EchoSeed">The number from which the item in the reply is computed.</param>
    /// <param name="EchoFlaw">The flaw of that item.</param>
    internal sealed record Rearrange(ImmutableArray<ShelfChange> Changes, int EchoSeed, ExhibitFlaw EchoFlaw) : ICommand<Rearranged>
    {
        public ShelfChange GetEcho() => new(ShelfAction.Insert, ShelfName.Shown, Place: 0, EchoSeed, EchoFlaw);
    }

    internal sealed record Rearranged(ulong HashBefore, Exhibit? Echo);

    /// <summary>Replies with its own values. They have no base type, so the engine verifies them without writing JSON.</summary>
    internal sealed record Appraise(int Seed, Appraisal Values) : ICommand<Appraisal>;

    internal sealed record Appraisal(Exhibit.Label Label, ImmutableArray<Exhibit.Measures> Measures, ImmutableList<Exhibit.Dates?> Dates)
    {
        public static Appraisal Of(int seed)
        {
            var values = new ExhibitGenerator(seed);
            return new(values.NextLabel(), [values.NextMeasures()], [values.NextDates(), null]);
        }
    }

    /// <summary>A command that callers send with an idempotency key. A message is never part of the state, so it may have mutable collections.</summary>
    internal sealed record Purchase(
        List<int> Lots, HashSet<string> Tags, Dictionary<string, decimal> Prices, OrderedDictionary<string, int> Steps, DateTimeOffset Due, Payment Payment,
        byte[] Seal, bool IsGift = false) : ICommand<long>
    {
        public string? Note { get; init; }

        public int LotCount => Lots.Count;
    }

    [JsonDerivedType(typeof(Cash), 2)]
    [JsonDerivedType(typeof(Vouchers), "vouchers")]
    internal abstract record Payment;

    internal sealed record Cash(decimal Amount, double Tip = 0) : Payment;

    internal sealed record Vouchers(ImmutableSortedSet<int> Numbers) : Payment;

    /// <summary>A command to which version 2 has added a member.</summary>
    internal sealed record Lend(int Token, CatalogState.LoanTerms? Terms = null) : ICommand<long>;

    internal static class FirstVersion
    {
        internal sealed record Lend(int Token) : ICommand<long>;
    }
}
