using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace DEngine.Core.StateMachine.Json;

/// <summary>
/// Checks a value by writing it, reading it back and comparing the two, as a snapshot would. It is used for values that contain no collection, and are
/// therefore small.
/// </summary>
internal sealed class ReadBackRule(JsonTypeInfo json, JsonRules rules) : ValueRule
{
    private readonly ValueCopier _copier = new(json);

    protected override Faults CheckChanged(object value, object? before, int depth)
    {
        if (_copier.TryVerify(value, "", rules, depth)) return default;
        try
        {
            byte[] document = JsonSerializer.SerializeToUtf8Bytes(value, json);
            if (IsDeeperThan(document, RoundTrip.DepthMax - depth)) return Faults.TooDeep;
            return Faults.Of(new ValueComparison("", rules).OfValues(value, JsonSerializer.Deserialize(document, json)));
        }
        catch (Exception failure) when (CommandFailures.IsDeterministic(failure))
        {
            return Faults.Of($" does not survive JSON as a {TypeFacts.NameOf(value.GetType())}: {failure.Message.TrimEnd('.')}");
        }
    }

    private static bool IsDeeperThan(ReadOnlySpan<byte> document, int depthMax)
    {
        if (document.Length <= 2 * depthMax) return false;
        var reader = new Utf8JsonReader(document, new JsonReaderOptions { MaxDepth = int.MaxValue });
        while (reader.Read())
        {
            if (reader.TokenType is JsonTokenType.StartObject or JsonTokenType.StartArray && reader.CurrentDepth >= depthMax) return true;
        }

        return false;
    }
}
