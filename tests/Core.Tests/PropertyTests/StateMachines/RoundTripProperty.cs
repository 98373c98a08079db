using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using DEngine.Core.StateMachine.Json;
using DEngine.Protocol.Primitives;
using DEngine.Tests.Shared;
using Xunit.Sdk;

namespace DEngine.Core.Tests.PropertyTests.StateMachines;

/// <summary>
/// A converter returns either the generated value or one that differs in one place. Only a changed value is rejected, with that place's path (U4).
/// </summary>
internal static class RoundTripProperty
{
    private const int Rounds = 6;
    private const int NestingMax = 512;

    private static readonly JsonSerializerOptions Options = new() { TypeInfoResolver = JsonTypeInfoResolver.Combine() };

    public static void Run(DeterministicRandom random)
    {
        var dice = new TestDice(random);
        for (int round = 0; round < Rounds; round++)
        {
            Pair pair = GenerateLeaf(dice);
            int depth = pair.Written is int && pair.Path is null && dice.OneIn(4) ? NestingMax + dice.Between(-1, 0) : dice.Below(3);

            // A value nested this deeply may be a cycle.
            if (depth == NestingMax) pair = pair with { Path = "" };
            for (; depth > 0; depth--) pair = Wrap(pair, dice.Below(depth > 2 ? 2 : 3));
            Check(pair.Written, pair.Read, pair.Path);
        }

        CheckFailure(isOfRead: dice.OneIn(2), dice.OneIn(3) ? new InsufficientMemoryException() : new InvalidOperationException($"Failure {dice.Below(100)}."));
    }

    /// <param name="written">The value.</param>
    /// <param name="read">The value that is read back.</param>
    /// <param name="path">Where they differ, or null if they are equal.</param>
    public static void Check(object? written, object? read, string? path)
    {
        JsonTypeInfo<Holder> json = JsonMetadataServices.CreateValueInfo<Holder>(Options, new Converter(new Holder(read)));
        string? rejection = Thrown.By<NotSupportedException>(() => RoundTrip.Write(new Holder(written), json, "state"))?.Message;
        if (path is null ? rejection is not null : rejection?.Contains($": state.Item{path} ", StringComparison.Ordinal) != true)
            throw new XunitException(
                $"a {written?.GetType().Name} comes back {(path is null ? "the same" : $"changed at Item{path}")}, and is: {rejection ?? "taken"}");
    }

    /// <summary>A converter's exception becomes a rejection with its message. Out of memory does not, because the value is not the cause.</summary>
    private static void CheckFailure(bool isOfRead, Exception failure)
    {
        JsonTypeInfo<Holder> json = JsonMetadataServices.CreateValueInfo<Holder>(Options, new FailingConverter(isOfRead, failure));
        Exception? thrown = Thrown.By<Exception>(() => RoundTrip.Write(new Holder(1), json, "state"));
        bool isRejected = thrown is NotSupportedException && thrown.Message.Contains($"survive JSON: {failure.Message} ", StringComparison.Ordinal);
        if (failure is OutOfMemoryException ? thrown != failure : !isRejected)
            throw new XunitException($"a converter throws {failure.GetType().Name}, and the value is: {thrown?.Message ?? "taken"}");
    }

    private static Pair GenerateLeaf(TestDice dice)
    {
        (int left, int right) = (dice.Below(2), dice.Below(2));
        string? path = left == right ? null : "";
        return dice.Below(10) switch
        {
            0 => new(left, right, path),
            1 => new($"a{left}", $"a{right}", path),
            2 => new(new[] { (byte)left }, new[] { (byte)right }, path),
            3 => new(new Version(1, left), new Version(1, right), path),
            4 => new(left == 0 ? null : new Holder(1), right == 0 ? null : new Holder(1), path),
            5 => new(left == 0 ? new Holder(1) : new Heir(1), right == 0 ? new Holder(1) : new Heir(1), path),
            6 => new(Enumerable.Repeat("a", left).ToImmutableList(), Enumerable.Repeat("a", right).ToImmutableList(), path),
            7 => new(SetOf(left), SetOf(right), path),
            8 => new(SetOf(left), ImmutableList.Create("a"), null),
            _ => new(new ReadOnlyMemory<byte>([1]), new ReadOnlyMemory<byte>([1]), null),
        };

        static ImmutableSortedSet<string> SetOf(int comparer) =>
            ImmutableSortedSet.Create(comparer == 0 ? StringComparer.Ordinal : StringComparer.OrdinalIgnoreCase, "a");
    }

    private static Pair Wrap(Pair pair, int kind) => kind switch
    {
        0 => new(new Holder(pair.Written), new Holder(pair.Read), pair.Path is null ? null : ".Item" + pair.Path),
        1 => new(new[] { pair.Written }, new[] { pair.Read }, pair.Path is null ? null : "[]" + pair.Path),
        _ => new((0, pair.Written), (0, pair.Read), pair.Path is null ? null : ".Item2" + pair.Path),
    };

    private sealed record Pair(object? Written, object? Read, string? Path);

    private record Holder(object? Item);

    private sealed record Heir(object? Item) : Holder(Item);

    private sealed class Converter(Holder read) : JsonConverter<Holder>
    {
        public override Holder Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) => read;

        public override void Write(Utf8JsonWriter writer, Holder value, JsonSerializerOptions options) => writer.WriteNumberValue(0);
    }

    private sealed class FailingConverter(bool isOfRead, Exception failure) : JsonConverter<Holder>
    {
        public override Holder Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) => throw failure;

        public override void Write(Utf8JsonWriter writer, Holder value, JsonSerializerOptions options) => writer.WriteNumberValue(isOfRead ? 0 : throw failure);
    }
}
