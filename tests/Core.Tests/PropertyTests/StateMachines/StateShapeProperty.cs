using System.Collections;
using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Serialization;
using DEngine.Core.StateMachine.Json;
using DEngine.Protocol.Primitives;
using DEngine.Tests.Shared;
using Xunit.Sdk;

namespace DEngine.Core.Tests.PropertyTests.StateMachines;

/// <summary>
/// Composes state types from supported and unsupported parts. A type is rejected only if it has an unsupported part, with that part's path (U4).
/// </summary>
internal static class StateShapeProperty
{
    private const int Rounds = 4;

    private static readonly JsonSerializerOptions Options = JsonOptions.Strict(JsonOptions.For(null, JsonStrictness.Loose));

    private static readonly Type[] Supported =
        [typeof(int), typeof(string), typeof(Guid), typeof(DayOfWeek), typeof(Point), typeof(Point?), typeof(Figure), typeof(Link)];

    private static readonly (Type Type, string Path)[] Unsupported =
    [
        (typeof(object), ""), (typeof(byte[]), ""), (typeof(int[]), ""), (typeof(ArrayList), ""), (typeof(List<int>), ""), (typeof(ImmutableStack<int>), ""),
        (typeof(ImmutableDictionary<string, int>), ""), (typeof(ImmutableSortedDictionary<Point, int>), ""), (typeof(Nameless), ""),
        (typeof(Changing), ".Count"), (typeof(Hiding), ".Count"), (typeof(Family), ".Count"),
    ];

    public static void Run(DeterministicRandom random)
    {
        var dice = new TestDice(random);
        for (int round = 0; round < Rounds; round++)
        {
            (Type type, string? path) = dice.OneIn(3) ? (dice.OneOf(Supported), null) : dice.OneOf(Unsupported);
            for (int depth = dice.Below(3); depth > 0; depth--)
            {
                // A struct type argument would force the JIT to compile the entire collection again.
                Type outer = type.IsValueType ? typeof(Box<>) : dice.OneOf(typeof(Box<>), typeof(ImmutableList<>), typeof(ImmutableQueue<>));
                (type, path) = (outer.MakeGenericType(type), path is null ? null : (outer == typeof(Box<>) ? ".Item" : "[]") + path);
            }

            string? rejection = Thrown.By<NotSupportedException>(() => StateShape.Check(Options.GetTypeInfo(type)))?.Message;
            if (path is null ? rejection is not null : rejection?.Contains($": state{path} ", StringComparison.Ordinal) != true)
                throw new XunitException(
                    $"the state {type} is {(path is null ? "fit" : $"unfit at state{path}")}, and the answer is: {rejection ?? "taken"}");
        }
    }

    internal sealed record Box<T>(T Item);

    internal record struct Point(int X, int Y);

    internal sealed record Link(int Value, Link? Next);

    [JsonDerivedType(typeof(Circle), "circle")]
    internal abstract record Figure;

    internal sealed record Circle(int Radius) : Figure;

    internal abstract record Nameless;

    [JsonDerivedType(typeof(Changing), "changing")]
    internal abstract record Family;

    internal sealed record Changing : Family
    {
        public int Count { get; set; }
    }

    internal sealed record Hiding
    {
        internal int Count { get; init; }
    }
}
