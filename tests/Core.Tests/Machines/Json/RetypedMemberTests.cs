using System.Collections.Immutable;
using System.Text.Json.Serialization;
using DEngine.Core.StateMachine.Json;
using static DEngine.Core.Tests.StateMachine.Json.Documents;

namespace DEngine.Core.Tests.StateMachine.Json;

/// <summary>A release with another state type reads a snapshot. It keeps every stored value, or rejects the snapshot.</summary>
public sealed class RetypedMemberTests
{
    [Fact]
    public void A_type_that_would_lose_part_of_a_stored_value_rejects_the_snapshot_and_names_the_member()
    {
        AssertRejected(12345678901234567.89m, 0d);
        AssertRejected(9007199254740993L, 0d);
        AssertRejected(0.1234567890123, 0f);
        AssertRejected(ImmutableList.Create(5, 3, 5), ImmutableSortedSet<int>.Empty);
        AssertRejected(ImmutableList.Create(5, 3), ImmutableSortedSet<int>.Empty);
        AssertRejected(ImmutableList.Create("b", "a"), ImmutableSortedSet.Create<string>(StringComparer.Ordinal));
        AssertRejected(ImmutableSortedDictionary<int, long>.Empty.Add(1, 9007199254740993L), ImmutableSortedDictionary<int, double>.Empty);
        AssertRejected<Payment, FloatingPayment>(new Cash(9007199254740993L), new FloatingCash(0));
        AssertRejected(new Books<decimal>(1.234m), new Rounded(0));
    }

    [Fact]
    public void A_loss_is_found_anywhere_in_a_collection_that_spans_many_pieces()
    {
        ImmutableList<long> numbers = [.. Enumerable.Range(0, 20_000).Select(number => (long)number)];

        AssertRejected(numbers.SetItem(12_345, 9007199254740993L), ImmutableList<double>.Empty);
        AssertRejected(numbers.Add(20_000).Insert(0, 20_000), ImmutableSortedSet<long>.Empty);
        Assert.Equal(numbers, Restore(numbers, ImmutableSortedSet<long>.Empty).ToList());
    }

    [Fact]
    public void A_type_that_keeps_every_stored_value_reads_the_snapshot()
    {
        Assert.Equal(7L, Restore(7, 0L));
        Assert.Equal(1.5, Restore(1.50m, 0d));
        Assert.Equal([3, 5], Restore(ImmutableList.Create(3, 5), ImmutableSortedSet<int>.Empty));
        Assert.Equal(new Extended("é", 0), Restore(new Plain(0, "é"), new Extended("")));
    }

    private static void AssertRejected<TOld, TNew>(TOld stored, TNew initial)
    {
        InvalidDataException rejected = Assert.Throws<InvalidDataException>(() => Restore(stored, initial));
        Assert.Matches(@"stored values of .+\.(Value|Amount) would change", rejected.Message);
    }

    private static TNew Restore<TOld, TNew>(TOld stored, TNew initial)
    {
        JsonFormat<Books<TOld>> old = Format(new Books<TOld>(stored), version: 1);
        return Format(new Books<TNew>(initial), version: 1).Restore(old.Pieces(new Books<TOld>(stored), pieceBytes: 4096)).Value;
    }

    private sealed record Books<T>(T Value);

    private sealed record Rounded(decimal Value)
    {
        public decimal Value { get; } = Math.Round(Value, 2);
    }

    private sealed record Plain(int Count, string Name);

    private sealed record Extended(string Name, int Count = 0)
    {
        public string Currency { get; init; } = "EUR";
    }

    [JsonDerivedType(typeof(Cash), "cash")]
    private abstract record Payment;

    private sealed record Cash(long Amount) : Payment;

    [JsonDerivedType(typeof(FloatingCash), "cash")]
    private abstract record FloatingPayment;

    private sealed record FloatingCash(double Amount) : FloatingPayment;
}
