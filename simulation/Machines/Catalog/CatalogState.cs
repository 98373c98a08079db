using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace DEngine.Simulation.Machines.Catalog;

/// <summary>One release's type for storing a <see cref="CatalogState"/>.</summary>
internal interface IStoredCatalog<TSelf>
{
    static abstract TSelf From(CatalogState state);

    CatalogState Read();
}

/// <summary>The state of the <see cref="CatalogService"/>, whichever type a release stores it in.</summary>
/// <param name="Commands">One more than the number of successful commands.</param>
/// <param name="Shelves">The exhibits.</param>
/// <param name="Floor">A member that always has its default value, so it is never stored.</param>
/// <param name="IsTainted">Whether a faulty build has given a command another effect than the leader's build did.</param>
/// <param name="Loan">A member that the first release lacks.</param>
internal sealed record CatalogState(long Commands, Shelves Shelves, int Floor = 1, bool IsTainted = false, CatalogState.LoanTerms? Loan = null)
{
    public static CatalogState Initial { get; } =
        new(1, new Shelves([], [], [], [], ImmutableSortedDictionary.Create<string, Exhibit?>(StringComparer.Ordinal)));

    internal sealed record LoanTerms(int Days, double Rate, decimal Fee, Exhibit.Quality Grade = Exhibit.Quality.Mint);

    internal sealed record Original(long Commands, Shelves Shelves, int Floor = 1, bool IsTainted = false) : IStoredCatalog<Original>
    {
        public static Original From(CatalogState state) => new(state.Commands, state.Shelves, state.Floor, state.IsTainted);

        public CatalogState Read() => new(Commands, Shelves, Floor, IsTainted);
    }

    /// <summary>Adds an optional member.</summary>
    internal sealed record Extended(long Commands, Shelves Shelves, int Floor = 1, bool IsTainted = false, LoanTerms? Loan = null) : IStoredCatalog<Extended>
    {
        public static Extended From(CatalogState state) => new(state.Commands, state.Shelves, state.Floor, state.IsTainted, state.Loan);

        public CatalogState Read() => new(Commands, Shelves, Floor, IsTainted, Loan);
    }

    /// <summary>Reorders the members, makes one optional, and adds one that has custom JSON formats.</summary>
    internal sealed record Reordered(Shelves Shelves, Contract? Loan = null, bool IsTainted = false, int Floor = 1, long Commands = 0)
        : IStoredCatalog<Reordered>
    {
        public static Reordered From(CatalogState state) => new(
            state.Shelves, state.Loan is { } loan ? new Contract([new(loan.Days)], new(loan.Days), [loan.Rate], loan.Fee, loan.Grade) : null,
            state.IsTainted, state.Floor, state.Commands);

        public CatalogState Read() =>
            new(Commands, Shelves, Floor, IsTainted, Loan is null ? null : new(Loan.Periods.Min.Days, Loan.Rates[0], Loan.Fee, Loan.Grade));
    }

    /// <summary>Changes a default value, which changes the meaning of every stored state. A release that has this type must never serve.</summary>
    internal sealed record ChangedDefault(long Commands, Shelves Shelves, int Floor = 2, bool IsTainted = false) : IStoredCatalog<ChangedDefault>
    {
        public static ChangedDefault From(CatalogState state) => new(state.Commands, state.Shelves, state.Floor, state.IsTainted);

        public CatalogState Read() => new(Commands, Shelves, Floor, IsTainted);
    }

    internal sealed record Contract(
        ImmutableSortedSet<Period> Periods,
        Period? Notice,
        [property: JsonNumberHandling(JsonNumberHandling.WriteAsString | JsonNumberHandling.AllowReadingFromString)] ImmutableArray<double> Rates,
        [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)] decimal Fee,
        [property: JsonConverter(typeof(JsonNumberEnumConverter<Exhibit.Quality>))] Exhibit.Quality Grade = Exhibit.Quality.Mint)
    {
        public int Weeks => Periods.Min.Days / 7;
    }

    [JsonConverter(typeof(PeriodConverter))]
    internal readonly record struct Period(int Days) : IComparable<Period>
    {
        public int CompareTo(Period other) => Days.CompareTo(other.Days);
    }

    internal sealed class PeriodConverter : JsonConverter<Period>
    {
        public override Period Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) => new(reader.GetInt32());

        public override void Write(Utf8JsonWriter writer, Period value, JsonSerializerOptions options) => writer.WriteNumberValue(value.Days);
    }
}
