using System.Diagnostics.CodeAnalysis;
using DEngine.Protocol.Messages;

namespace DEngine;

/// <summary>
/// A client for the replicated key-value store, either in process (<c>EmbeddedEngine.Client</c>) or over the network (<see cref="DEngineClient"/>). It is
/// thread-safe, and supports concurrent requests.
/// </summary>
/// <remarks>
/// A write that succeeds was applied exactly once, even if the client had to retry it. After an <see cref="UnknownOutcomeException"/> the write may or may not
/// have been applied; after any other exception it was not. A canceled write is not sent again: it throws <see cref="OperationCanceledException"/> if no leader
/// can have received it, and otherwise has an unknown outcome. Do not modify a buffer until the call has completed; results own their bytes. It is safe to
/// block on a result, because completing it needs no free thread pool thread.
/// </remarks>
/// <example>
/// <code>
/// using DEngine;
///
/// // With dependency injection, AddDEngine or AddDEngineClient registers IKeyValueClient for you.
/// await using DEngineClient client = DEngineClient.Connect("127.0.0.1:9081");
/// IKeyValueClient store = client;
///
/// await store.PutAsync("config/color", "blue");
/// ConditionalResult swap = await store.CompareAndSwapAsync("config/color", "blue", "green");
/// Console.WriteLine($"Swapped: {swap.Succeeded}");
///
/// await foreach (KeyValueEntry entry in store.ScanAllAsync(KeyRange.Prefix("config/")))
/// {
///     Console.WriteLine($"{entry.KeyText} = {entry.ValueText}");
/// }
///
/// await store.DeleteAsync("config/color");
/// </code>
/// </example>
public partial interface IKeyValueClient
{
    /// <summary>Sets the value of a key.</summary>
    /// <param name="key">The key, from 1 byte to the configured limit (4 KiB by default).</param>
    /// <param name="value">The value, up to the configured limit (1.5 MiB by default). It can be empty.</param>
    /// <param name="cancellationToken">Cancels the wait for the response.</param>
    /// <returns>The key's new revision, which is the index of the write in the Raft log.</returns>
    /// <exception cref="DEngineException">The request failed. After an <see cref="UnknownOutcomeException"/>, the write may still take effect.</exception>
    ValueTask<long> PutAsync(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, CancellationToken cancellationToken = default);

    /// <summary>Sets the value of a key, with a lease or a time to live (TTL). Null or empty options result in a plain put.</summary>
    /// <returns>The key's new revision.</returns>
    /// <exception cref="DEngineException">The request failed. After an <see cref="UnknownOutcomeException"/>, the write may still take effect.</exception>
    // This is an instance member so that the compiler treats "new() { Lease = id }" as options, and not as the cancellation token of an extension method.
    sealed ValueTask<long> PutAsync(StoreBytes key, StoreBytes value, PutOptions? options, CancellationToken cancellationToken = default) =>
        options is null || options == PutOptions.Default
            ? PutAsync(key.Memory, value.Memory, cancellationToken)
            : StoreExtensions.PutAsync(this, key, value, options, cancellationToken);

    /// <summary>
    /// Serializes a value as JSON by using reflection, and stores it under a key, with a lease or a time to live (TTL). Null or empty options result in a plain
    /// put.
    /// </summary>
    /// <inheritdoc cref="PutAsync(StoreBytes, StoreBytes, PutOptions, CancellationToken)"/>
    [RequiresUnreferencedCode(JsonTypes.NeedsReflection), RequiresDynamicCode(JsonTypes.NeedsReflection)]
    sealed ValueTask<long> PutJsonAsync<T>(StoreBytes key, T value, PutOptions? options, CancellationToken cancellationToken = default) =>
        PutAsync(key, StoreBytes.Json(value), options, cancellationToken);

    /// <summary>Reads a key.</summary>
    /// <param name="key">The key, from 1 byte to the configured limit (4 KiB by default).</param>
    /// <param name="consistency">The read consistency, or null for the configured default. The cluster can be configured to ignore it.</param>
    /// <param name="cancellationToken">Cancels the wait for the response.</param>
    /// <returns>The entry, or null if the key does not exist.</returns>
    /// <exception cref="DEngineException">The read failed. It is always safe to retry.</exception>
    ValueTask<KeyValueEntry?> GetAsync(ReadOnlyMemory<byte> key, ReadConsistency? consistency = null, CancellationToken cancellationToken = default);

    /// <summary>Deletes a key. <see cref="ConditionalResult.Succeeded"/> is true if the key existed.</summary>
    /// <exception cref="DEngineException">The request failed. After an <see cref="UnknownOutcomeException"/>, the write may still take effect.</exception>
    ValueTask<ConditionalResult> DeleteAsync(ReadOnlyMemory<byte> key, CancellationToken cancellationToken = default);

    /// <summary>Atomically sets the value of a key if its current value equals the expected value.</summary>
    /// <param name="key">The key, from 1 byte to the configured limit (4 KiB by default).</param>
    /// <param name="expected">
    /// The value that the key must have, or null if the key must not exist. For an entry that may be null, pass <c>entry?.Value</c>, because C# converts the
    /// null in <c>condition ? null : memory</c> to an empty value.
    /// </param>
    /// <param name="value">The new value.</param>
    /// <param name="cancellationToken">Cancels the wait for the response.</param>
    /// <exception cref="DEngineException">The request failed. After an <see cref="UnknownOutcomeException"/>, the write may still take effect.</exception>
    ValueTask<ConditionalResult> CompareAndSwapAsync(
        ReadOnlyMemory<byte> key, ReadOnlyMemory<byte>? expected, ReadOnlyMemory<byte> value, CancellationToken cancellationToken = default);

    /// <summary>
    /// Atomically sets the value of a key if its current value equals the expected value. A null array means that the key must not exist, not that its value is
    /// empty.
    /// </summary>
    /// <param name="key">The key, from 1 byte to the configured limit (4 KiB by default).</param>
    /// <param name="expected">The value that the key must have, or null if the key must not exist.</param>
    /// <param name="value">The new value.</param>
    /// <param name="cancellationToken">Cancels the wait for the response.</param>
    /// <exception cref="DEngineException">The request failed. After an <see cref="UnknownOutcomeException"/>, the write may still take effect.</exception>
    sealed ValueTask<ConditionalResult> CompareAndSwapAsync(
        ReadOnlyMemory<byte> key, byte[]? expected, ReadOnlyMemory<byte> value, CancellationToken cancellationToken = default) =>
        CompareAndSwapAsync(key, expected?.AsMemory(), value, cancellationToken);

    /// <summary>Reads one page of the keys that start with a prefix, in ascending byte order, at a single revision.</summary>
    /// <param name="prefix">The key prefix, or empty for all keys.</param>
    /// <param name="after">The last key of the previous page, or null for the first page. Only greater keys are returned.</param>
    /// <param name="limit">The maximum number of entries, from 1 to 10,000. A page ends earlier when its keys and values reach 4 MiB.</param>
    /// <param name="consistency">The read consistency, or null for the configured default. The cluster can be configured to ignore it.</param>
    /// <param name="cancellationToken">Cancels the wait for the response.</param>
    /// <exception cref="DEngineException">The read failed. It is always safe to retry.</exception>
    ValueTask<ScanPage> ScanAsync(
        ReadOnlyMemory<byte> prefix,
        ReadOnlyMemory<byte>? after = null,
        int limit = 1000,
        ReadConsistency? consistency = null,
        CancellationToken cancellationToken = default);
}
