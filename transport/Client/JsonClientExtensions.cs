using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using DEngine.Protocol.Messages;

namespace DEngine;

/// <summary>Values as JSON. The type's information comes from a source-generated context, such as <c>AppJson.Default.User</c>.</summary>
public static class JsonClientExtensions
{
    /// <inheritdoc cref="IKeyValueClient.PutAsync"/>
    public static ValueTask<long> PutJsonAsync<T>(
        this IKeyValueClient client, string key, T value, JsonTypeInfo<T> type, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        return client.PutAsync(Encoding.UTF8.GetBytes(key), JsonSerializer.SerializeToUtf8Bytes(value, type), cancellationToken);
    }

    /// <inheritdoc cref="IKeyValueClient.GetAsync"/>
    /// <exception cref="JsonException">The stored value is not of that type.</exception>
    public static async ValueTask<JsonEntry<T>?> GetJsonAsync<T>(
        this IKeyValueClient client, string key, JsonTypeInfo<T> type, ReadConsistency? consistency = null, CancellationToken cancellationToken = default) =>
        await client.GetAsync(key, consistency, cancellationToken).ConfigureAwait(false) is { } stored
            ? new JsonEntry<T>(JsonSerializer.Deserialize(stored.Value.Span, type)!, stored)
            : null;

    /// <summary>Sets a key if it still has the bytes that <paramref name="expected"/> was read from; null: if the key does not exist.</summary>
    /// <inheritdoc cref="IKeyValueClient.CompareAndSwapAsync"/>
    public static ValueTask<ConditionalResult> CompareAndSwapJsonAsync<T>(
        this IKeyValueClient client, string key, JsonEntry<T>? expected, T value, JsonTypeInfo<T> type, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        return client.CompareAndSwapAsync(
            Encoding.UTF8.GetBytes(key), expected?.Stored.Value, JsonSerializer.SerializeToUtf8Bytes(value, type), cancellationToken);
    }
}

/// <summary>A value that was read from JSON.</summary>
/// <param name="Value">The value.</param>
/// <param name="Stored">Its key, bytes and revision.</param>
public sealed record JsonEntry<T>(T Value, KeyValueEntry Stored);
