using System.Diagnostics.CodeAnalysis;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using DEngine.Protocol.Messages;
using DEngine.Threads;
using static DEngine.JsonTypes;

namespace DEngine;

/// <summary>
/// Extension methods that read and write values as JSON. Type metadata comes from a source-generated context, such as <c>AppJson.Default.User</c>, or from
/// reflection with <see cref="JsonSerializerOptions.Default"/>. Deserialization accepts comments, trailing commas and quoted numbers; see
/// <see cref="JsonEntryExtensions.Json{T}(KeyValueEntry, JsonTypeInfo{T})"/>.
/// </summary>
public static class JsonClientExtensions
{
    /// <summary>Serializes a value as JSON, and stores it under a key.</summary>
    /// <inheritdoc cref="IKeyValueClient.PutAsync(ReadOnlyMemory{byte}, ReadOnlyMemory{byte}, CancellationToken)"/>
    public static ValueTask<long> PutJsonAsync<T>(
        this IKeyValueClient client, string key, T value, JsonTypeInfo<T> type, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        return client.PutAsync(KeyValueClientExtensions.Bytes(key), JsonSerializer.SerializeToUtf8Bytes(value, type), cancellationToken);
    }

    /// <summary>Reads a key and deserializes its value from JSON. Returns null if the key does not exist.</summary>
    /// <inheritdoc cref="IKeyValueClient.GetAsync"/>
    /// <exception cref="JsonException">The stored value cannot be deserialized as the requested type. The message names the key.</exception>
    public static ValueTask<JsonEntry<T>?> GetJsonAsync<T>(
        this IKeyValueClient client, string key, JsonTypeInfo<T> type, ReadConsistency? consistency = null, CancellationToken cancellationToken = default) =>
        ReadTextKeyAsync(client, key, type, consistency, cancellationToken);

    /// <summary>
    /// Serializes a value as JSON and stores it, if the key's current value has the same bytes as the value in <paramref name="expected"/>, an entry that you
    /// read earlier. If <paramref name="expected"/> is null, the key must not exist. Stored properties that the type does not have are kept.
    /// </summary>
    /// <exception cref="JsonException">The stored value's unknown properties cannot be matched to the new value. Nothing was written.</exception>
    /// <inheritdoc cref="IKeyValueClient.CompareAndSwapAsync(ReadOnlyMemory{byte}, byte[], ReadOnlyMemory{byte}, CancellationToken)"/>
    public static ValueTask<ConditionalResult> CompareAndSwapJsonAsync<T>(
        this IKeyValueClient client, string key, JsonEntry<T>? expected, T value, JsonTypeInfo<T> type, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        return client.CompareAndSwapAsync(
            KeyValueClientExtensions.Bytes(key), expected?.Stored.Value, StoredJson.Replace(expected?.Stored, value, type), cancellationToken);
    }

    /// <summary>Serializes a value as JSON, and stores it under a key.</summary>
    /// <inheritdoc cref="IKeyValueClient.PutAsync(ReadOnlyMemory{byte}, ReadOnlyMemory{byte}, CancellationToken)"/>
    [RequiresUnreferencedCode(NeedsReflection), RequiresDynamicCode(NeedsReflection)]
    public static ValueTask<long> PutJsonAsync<T>(this IKeyValueClient client, string key, T value, CancellationToken cancellationToken = default) =>
        client.PutJsonAsync(key, value, Of<T>(), cancellationToken);

    /// <inheritdoc cref="GetJsonAsync{T}(IKeyValueClient, string, JsonTypeInfo{T}, ReadConsistency?, CancellationToken)"/>
    [RequiresUnreferencedCode(NeedsReflection), RequiresDynamicCode(NeedsReflection)]
    public static ValueTask<JsonEntry<T>?> GetJsonAsync<T>(
        this IKeyValueClient client, string key, ReadConsistency? consistency = null, CancellationToken cancellationToken = default) =>
        client.GetJsonAsync(key, Of<T>(), consistency, cancellationToken);

    /// <inheritdoc cref="CompareAndSwapJsonAsync{T}(IKeyValueClient, string, JsonEntry{T}, T, JsonTypeInfo{T}, CancellationToken)"/>
    [RequiresUnreferencedCode(NeedsReflection), RequiresDynamicCode(NeedsReflection)]
    public static ValueTask<ConditionalResult> CompareAndSwapJsonAsync<T>(
        this IKeyValueClient client, string key, JsonEntry<T>? expected, T value, CancellationToken cancellationToken = default) =>
        client.CompareAndSwapJsonAsync(key, expected, value, Of<T>(), cancellationToken);

    /// <summary>Encodes the key and reads it, so that a key which is not valid Unicode fails the task instead of throwing from the call.</summary>
    private static async Call<JsonEntry<T>?> ReadTextKeyAsync<T>(
        IKeyValueClient client, string key, JsonTypeInfo<T> type, ReadConsistency? consistency, CancellationToken cancellationToken) =>
        await ReadAsync(client, KeyValueClientExtensions.Bytes(key), type, consistency, cancellationToken);

    internal static async Call<JsonEntry<T>?> ReadAsync<T>(
        IKeyValueClient client, StoreBytes key, JsonTypeInfo<T> type, ReadConsistency? consistency, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(client);
        Call<KeyValueEntry?> reading = Call.Of(client.GetAsync(key.Memory, consistency, cancellationToken));
        bool isOnCallersThread = reading.IsCompleted;
        if (await reading is not { } stored) return null;

        // Converters and constructors are the application's code and may block, so they must not run on the client's own thread.
        return isOnCallersThread ? Parse() : await DedicatedThread.RunOnPoolOrThreadAsync(Parse);

        JsonEntry<T> Parse() => new(stored.Json(type), stored);
    }
}

/// <summary>A value that was deserialized from JSON, with the entry that it was read from.</summary>
/// <param name="Value">The deserialized value.</param>
/// <param name="Stored">The stored entry, with its key, bytes and revision.</param>
public sealed record JsonEntry<T>(T Value, KeyValueEntry Stored);
