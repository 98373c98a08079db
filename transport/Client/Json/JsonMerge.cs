using System.Buffers;
using System.Text;
using System.Text.Json;

namespace DEngine;

/// <summary>Copies the properties that an application's type does not know from a stored JSON value into the value that replaces it.</summary>
/// <remarks>
/// Objects are matched by their path. An array's items have no lasting path, so an item is matched only if its known properties are unchanged. A stored object
/// without a match was removed, and takes its unknown properties with it. But if the update also has a new object, that could be the same one, changed or
/// moved, so the merge fails.
/// </remarks>
internal sealed class JsonMerge(Utf8JsonWriter writer)
{
    private string? _removed;
    private bool _hasNewObject;

    /// <exception cref="JsonException">An unknown property has no certain place in the new value.</exception>
    public static byte[] Apply(JsonShape stored, byte[] updated)
    {
        if (!stored.HasUnknown) return updated;
        JsonSerializerOptions options = stored.Type.Options;
        using JsonDocument document = JsonDocument.Parse(updated, JsonReading.Lenient);
        var merged = new ArrayBufferWriter<byte>();
        using (var writer = new Utf8JsonWriter(merged, new JsonWriterOptions { Encoder = options.Encoder, Indented = options.WriteIndented }))
        {
            var merge = new JsonMerge(writer);
            merge.Write(stored, document.RootElement, "$");
            if (merge is { _removed: { } path, _hasNewObject: true }) throw Unmatched(path);
        }

        return merged.WrittenSpan.ToArray();
    }

    private static JsonException Unmatched(string path) => new(
        $"The stored JSON at {path} has properties that the type does not have, and they cannot be matched to the new value.", path, null, null);

    private static bool HasObject(JsonElement json) =>
        json.ValueKind == JsonValueKind.Object || (json.ValueKind == JsonValueKind.Array && json.EnumerateArray().Any(HasObject));

    private static string CompactText(JsonElement json)
    {
        var text = new ArrayBufferWriter<byte>();
        using (var compact = new Utf8JsonWriter(text)) json.WriteTo(compact);
        return Encoding.UTF8.GetString(text.WrittenSpan);
    }

    private void Write(JsonShape? stored, JsonElement updated, string path)
    {
        if (stored is null || stored.Json.ValueKind != updated.ValueKind)
        {
            OnRemoved(stored, path);
            _hasNewObject |= HasObject(updated);
            updated.WriteTo(writer);
        }
        else if (stored.IsOpaque)
        {
            if (!stored.HasUnknown) updated.WriteTo(writer);
            else if (JsonElement.DeepEquals(stored.RoundTrip(), updated)) stored.Json.WriteTo(writer);
            else throw Unmatched(path);
        }
        else if (updated.ValueKind == JsonValueKind.Array)
        {
            WriteArray(stored, updated, path + "[*]");
        }
        else if (stored.HasSameType(updated))
        {
            WriteObject(stored, updated, path);
        }
        else
        {
            OnRemoved(stored, path);
            Write(stored: null, updated, path);
        }
    }

    private void WriteObject(JsonShape stored, JsonElement updated, string path)
    {
        Dictionary<string, JsonShape> members = new(StringComparer.Ordinal);
        foreach ((string name, JsonShape member) in stored.Members) members[name] = member;
        writer.WriteStartObject();
        foreach (JsonProperty property in updated.EnumerateObject())
        {
            writer.WritePropertyName(property.Name);
            members.Remove(property.Name, out JsonShape? member);
            Write(member, property.Value, $"{path}.{property.Name}");
        }

        foreach ((string name, JsonShape member) in members) OnRemoved(member, $"{path}.{name}");
        foreach (JsonProperty property in stored.Unknown)
        {
            if (!updated.TryGetProperty(property.Name, out _)) property.WriteTo(writer);
        }

        writer.WriteEndObject();
    }

    private void WriteArray(JsonShape stored, JsonElement updated, string path)
    {
        ILookup<string, JsonShape> equalItems = stored.Items.ToLookup(static item => CompactText(item.RoundTrip()), StringComparer.Ordinal);
        Dictionary<string, Queue<JsonShape>> unmatched = equalItems.ToDictionary(static equal => equal.Key, static equal => new Queue<JsonShape>(equal));
        writer.WriteStartArray();
        foreach (JsonElement item in updated.EnumerateArray())
        {
            JsonShape? match = null;
            if (JsonShape.IsContainer(item)) unmatched.GetValueOrDefault(CompactText(item))?.TryDequeue(out match);
            Write(match, item, path);
        }

        writer.WriteEndArray();
        foreach (IGrouping<string, JsonShape> equal in equalItems)
        {
            Queue<JsonShape> removed = unmatched[equal.Key];
            foreach (JsonShape item in removed) OnRemoved(item, path);

            // If only some of the items that the type cannot distinguish were removed, it is unknown which.
            if (removed.Count > 0 && removed.Count < equal.Count() && equal.Any(static item => item.HasUnknown)
                && !equal.All(item => JsonElement.DeepEquals(item.Json, removed.Peek().Json)))
            {
                throw Unmatched(path);
            }
        }
    }

    private void OnRemoved(JsonShape? stored, string path)
    {
        if (_removed is null && stored is { HasUnknown: true }) _removed = path;
    }
}
