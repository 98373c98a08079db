using System.Diagnostics.CodeAnalysis;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using DEngine.Protocol.Messages;
using static DEngine.JsonTypes;

namespace DEngine;

/// <summary>Extension methods that read and write values as JSON, and accept binary keys, serializer options, or a lease or time to live (TTL).</summary>
/// <remarks>
/// Keys are <see cref="StoreBytes"/>, so if a call also matches a method of <see cref="JsonClientExtensions"/>, the compiler chooses that method.
/// </remarks>
public static class JsonStoreExtensions
{
    /// <summary>Serializes a value as JSON, and stores it under a key with a lease or a time to live (TTL).</summary>
    /// <inheritdoc cref="StoreExtensions.PutAsync(IKeyValueClient, StoreBytes, StoreBytes, PutOptions, CancellationToken)"/>
    public static ValueTask<long> PutJsonAsync<T>(
        this IKeyValueClient client, StoreBytes key, T value, JsonTypeInfo<T> type, PutOptions options, CancellationToken cancellationToken = default) =>
        StoreExtensions.PutAsync(client, key, StoreBytes.Json(value, type), options, cancellationToken);

    /// <summary>Serializes a value as JSON, and stores it under a key with a lease or a time to live (TTL).</summary>
    /// <inheritdoc cref="StoreExtensions.PutAsync(IKeyValueClient, StoreBytes, StoreBytes, PutOptions, CancellationToken)"/>
    [RequiresUnreferencedCode(NeedsReflection), RequiresDynamicCode(NeedsReflection)]
    public static ValueTask<long> PutJsonAsync<T>(
        this IKeyValueClient client, StoreBytes key, T value, PutOptions options, CancellationToken cancellationToken = default) =>
        client.PutJsonAsync(key, value, Of<T>(), options, cancellationToken);

    /// <summary>Serializes a value as JSON, and stores it under a key with a lease or a time to live (TTL).</summary>
    /// <inheritdoc cref="StoreExtensions.PutAsync(IKeyValueClient, StoreBytes, StoreBytes, PutOptions, CancellationToken)"/>
    [RequiresUnreferencedCode(NeedsReflection), RequiresDynamicCode(NeedsReflection)]
    public static ValueTask<long> PutJsonAsync<T>(
        this IKeyValueClient client, StoreBytes key, T value, JsonSerializerOptions json, PutOptions options, CancellationToken cancellationToken = default) =>
        client.PutJsonAsync(key, value, Of<T>(json), options, cancellationToken);

    /// <summary>Serializes a value as JSON, and stores it under a key.</summary>
    /// <inheritdoc cref="IKeyValueClient.PutAsync(ReadOnlyMemory{byte}, ReadOnlyMemory{byte}, CancellationToken)"/>
    public static ValueTask<long> PutJsonAsync<T>(
        this IKeyValueClient client, StoreBytes key, T value, JsonTypeInfo<T> type, CancellationToken cancellationToken = default) =>
        StoreShortcuts.PutAsync(client, key, StoreBytes.Json(value, type), cancellationToken);

    /// <summary>Serializes a value as JSON, and stores it under a key.</summary>
    /// <inheritdoc cref="IKeyValueClient.PutAsync(ReadOnlyMemory{byte}, ReadOnlyMemory{byte}, CancellationToken)"/>
    [RequiresUnreferencedCode(NeedsReflection), RequiresDynamicCode(NeedsReflection)]
    public static ValueTask<long> PutJsonAsync<T>(this IKeyValueClient client, StoreBytes key, T value, CancellationToken cancellationToken = default) =>
        client.PutJsonAsync(key, value, Of<T>(), cancellationToken);

    /// <summary>Serializes a value as JSON, and stores it under a key.</summary>
    /// <inheritdoc cref="IKeyValueClient.PutAsync(ReadOnlyMemory{byte}, ReadOnlyMemory{byte}, CancellationToken)"/>
    [RequiresUnreferencedCode(NeedsReflection), RequiresDynamicCode(NeedsReflection)]
    public static ValueTask<long> PutJsonAsync<T>(
        this IKeyValueClient client, StoreBytes key, T value, JsonSerializerOptions json, CancellationToken cancellationToken = default) =>
        client.PutJsonAsync(key, value, Of<T>(json), cancellationToken);

    /// <summary>Reads a key and deserializes its value from JSON. Returns null if the key does not exist.</summary>
    /// <exception cref="JsonException">The stored value cannot be deserialized as the requested type. The message names the key.</exception>
    public static ValueTask<JsonEntry<T>?> GetJsonAsync<T>(
        this IKeyValueClient client, StoreBytes key, JsonTypeInfo<T> type, CancellationToken cancellationToken = default) =>
        JsonClientExtensions.ReadAsync(client, key, type, consistency: null, cancellationToken);

    /// <inheritdoc cref="GetJsonAsync{T}(IKeyValueClient, StoreBytes, JsonTypeInfo{T}, CancellationToken)"/>
    [RequiresUnreferencedCode(NeedsReflection), RequiresDynamicCode(NeedsReflection)]
    public static ValueTask<JsonEntry<T>?> GetJsonAsync<T>(this IKeyValueClient client, StoreBytes key, CancellationToken cancellationToken = default) =>
        client.GetJsonAsync(key, Of<T>(), cancellationToken);

    /// <inheritdoc cref="GetJsonAsync{T}(IKeyValueClient, StoreBytes, JsonTypeInfo{T}, CancellationToken)"/>
    [RequiresUnreferencedCode(NeedsReflection), RequiresDynamicCode(NeedsReflection)]
    public static ValueTask<JsonEntry<T>?> GetJsonAsync<T>(
        this IKeyValueClient client, StoreBytes key, JsonSerializerOptions json, CancellationToken cancellationToken = default) =>
        client.GetJsonAsync(key, Of<T>(json), cancellationToken);

    /// <inheritdoc cref="GetJsonAsync{T}(IKeyValueClient, StoreBytes, JsonTypeInfo{T}, CancellationToken)"/>
    [RequiresUnreferencedCode(NeedsReflection), RequiresDynamicCode(NeedsReflection)]
    public static ValueTask<JsonEntry<T>?> GetJsonAsync<T>(
        this IKeyValueClient client, StoreBytes key, JsonSerializerOptions json, ReadConsistency? consistency, CancellationToken cancellationToken = default) =>
        JsonClientExtensions.ReadAsync(client, key, Of<T>(json), consistency, cancellationToken);

    /// <summary>
    /// Serializes a value as JSON and stores it with a lease or a time to live (TTL), if the key's current value has the same bytes as the value in
    /// <paramref name="expected"/>, an entry that you read earlier. If <paramref name="expected"/> is null, the key must not exist.
    /// Stored properties that the type does not have are kept.
    /// </summary>
    public static ValueTask<ConditionalResult> CompareAndSwapJsonAsync<T>(
        this IKeyValueClient client, StoreBytes key, JsonEntry<T>? expected, T value,
        JsonTypeInfo<T> type, PutOptions options, CancellationToken cancellationToken = default) =>
        client.CompareAndSwapAsync(key, expected?.Stored.Value, StoredJson.Replace(expected?.Stored, value, type), options, cancellationToken);

    /// <inheritdoc cref="CompareAndSwapJsonAsync{T}(IKeyValueClient, StoreBytes, JsonEntry{T}, T, JsonTypeInfo{T}, PutOptions, CancellationToken)"/>
    [RequiresUnreferencedCode(NeedsReflection), RequiresDynamicCode(NeedsReflection)]
    public static ValueTask<ConditionalResult> CompareAndSwapJsonAsync<T>(
        this IKeyValueClient client, StoreBytes key, JsonEntry<T>? expected, T value, PutOptions options, CancellationToken cancellationToken = default) =>
        client.CompareAndSwapJsonAsync(key, expected, value, Of<T>(), options, cancellationToken);

    /// <summary>
    /// Serializes a value as JSON and stores it, if the key's current value has the same bytes as the value in <paramref name="expected"/>, an entry that you
    /// read earlier. If <paramref name="expected"/> is null, the key must not exist.
    /// Stored properties that the type does not have are kept.
    /// </summary>
    [RequiresUnreferencedCode(NeedsReflection), RequiresDynamicCode(NeedsReflection)]
    public static ValueTask<ConditionalResult> CompareAndSwapJsonAsync<T>(
        this IKeyValueClient client, StoreBytes key, JsonEntry<T>? expected, T value,
        JsonSerializerOptions json, CancellationToken cancellationToken = default) =>
        StoreShortcuts.CompareAndSwapAsync(client, key, expected?.Stored.Value, StoredJson.Replace(expected?.Stored, value, Of<T>(json)), cancellationToken);
}
