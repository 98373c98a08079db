using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Serialization;
using DEngine.Core.StateMachine.Json;
using DEngine.Core.Tests.StateMachine.Json;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Services;

namespace DEngine.Core.Tests.Machines;

/// <summary>A caller can read every reply and event that a state machine can write.</summary>
public sealed class ReplyJsonReaderTests
{
    private static readonly JsonSerializerOptions Caller = ServiceJson.CreateCallerOptions(null);

    [Fact]
    public void The_deepest_reply_is_read()
    {
        Link deepest = Enumerable.Range(1, ServiceJson.DepthMax - 2).Aggregate(new Link(null), (next, _) => new Link(next));
        Assert.Equal(deepest, Received(deepest));
    }

    [Fact]
    public void Any_text_and_any_number_is_read()
    {
        var odd = new Odd("cut \ud83d", '\udc00', double.NaN, float.NegativeInfinity);
        Assert.Equal(odd, Received(odd));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public void Sorted_collections_keep_every_key_and_gain_none(int version)
    {
        string[] keys = ["\u00e9", "e\u0301", "\ud800"];
        var sent = (keys.ToImmutableSortedSet(StringComparer.Ordinal),
            keys.ToImmutableSortedDictionary(key => key, key => (int)key[0], StringComparer.Ordinal));
        (ImmutableSortedSet<string> set, ImmutableSortedDictionary<string, int> counts) = Received(sent, version);
        Assert.Equal(sent.Item1.ToArray(), set.Order(StringComparer.Ordinal).ToArray());
        Assert.Equal(sent.Item2.ToArray(), counts.OrderBy(pair => pair.Key, StringComparer.Ordinal).ToArray());
    }

    [Fact]
    public void Keys_that_differ_by_a_control_character_stay_apart() =>
        Assert.Equal(2, Received(ImmutableSortedSet.Create(StringComparer.Ordinal, "a", "a\b")).Count);

    [Fact]
    public void The_number_handling_of_a_property_stays_in_force() =>
        Assert.Equal(1, ReplyJsonReader.Read("""{"Counts":{"\u00E9":"1"}}"""u8, Caller.GetTypeInfo<Quoted>())!.Counts["\u00e9"]);

    private static T Received<T>(T reply, int version = 1)
    {
        var format = new JsonFormat<T>(null, Documents.Format(0, version).Rules);
        return ReplyJsonReader.Read(format.WriteStored(reply, "reply", FeatureLevel.Newest, isStrict: version > 0), Caller.GetTypeInfo<T>())!;
    }

    private sealed record Link(Link? Next, int Number = 0);

    private sealed record Odd(string Text, char Sign, double Wide, float Narrow);

    private sealed record Quoted([property: JsonNumberHandling(JsonNumberHandling.AllowReadingFromString)] ImmutableSortedDictionary<string, int> Counts);
}
