using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace DEngine.Sqlite;

/// <summary>
/// Reads a reply at the sender of its command. Below feature level 0.8, the nodes apply a command even if its reply cannot be read back. The sender has only
/// the JSON, so it writes the result again, and compares the two documents.
/// </summary>
internal static class ReplyReader
{
    /// <summary>Converts the JSON of a reply to its type.</summary>
    /// <exception cref="NotSupportedException">The reply has lost a value. The command has been applied.</exception>
    public static object? Read(ReadOnlySpan<byte> json, JsonTypeInfo contract)
    {
        object? reply = JsonSerializer.Deserialize(json, contract);
        if (contract.Kind == JsonTypeInfoKind.None) return reply;
        byte[] again = JsonSerializer.SerializeToUtf8Bytes(reply, contract);
        if (json.SequenceEqual(again)) return reply;

        var options = new JsonDocumentOptions { MaxDepth = contract.Options.MaxDepth };
        return FindDifference(JsonElement.Parse(json, options), JsonElement.Parse(again, options), contract, "reply") is not { } path ? reply
            : throw new NotSupportedException(
                $"The command was applied, but its reply does not survive JSON: {path} comes back with another value. It must be a public property with init, "
                + "or a parameter of the constructor. After `dengine upgrade`, such a command is rolled back.");
    }

    /// <summary>Ignores a member that only one document has, because another version of the application may have written the reply.</summary>
    /// <returns>The path of the first difference, or null if there is none.</returns>
    private static string? FindDifference(JsonElement sent, JsonElement read, JsonTypeInfo? contract, string path)
    {
        if (sent.ValueKind != read.ValueKind) return path;
        if (sent.ValueKind == JsonValueKind.Object)
        {
            if (contract?.Kind == JsonTypeInfoKind.Dictionary && sent.GetPropertyCount() != read.GetPropertyCount()) return path;
            return sent.EnumerateObject()
                .Select(member => read.TryGetProperty(member.Name, out JsonElement value)
                    ? FindDifference(member.Value, value, ContractOf(contract, member.Name), $"{path}.{member.Name}")
                    : null)
                .FirstOrDefault(difference => difference is not null);
        }

        if (sent.ValueKind != JsonValueKind.Array) return JsonElement.DeepEquals(sent, read) ? null : path;
        if (sent.GetArrayLength() != read.GetArrayLength()) return path;

        // A sorted set does not keep its comparer, so its items may come back in another order.
        if (contract?.Type.IsAssignableTo(typeof(IReadOnlySet<string>)) == true) return null;
        return sent.EnumerateArray().Zip(read.EnumerateArray(), (item, other) => FindDifference(item, other, ContractOf(contract, member: null), $"{path}[]"))
            .FirstOrDefault(difference => difference is not null);
    }

    /// <summary>Returns the contract of a member or of a collection's items, or null if it is unknown.</summary>
    private static JsonTypeInfo? ContractOf(JsonTypeInfo? owner, string? member) =>
        (owner?.ElementType ?? owner?.Properties.FirstOrDefault(property => property.Name == member)?.PropertyType) is { } type
            && owner!.Options.TryGetTypeInfo(type, out JsonTypeInfo? contract) ? contract : null;
}
