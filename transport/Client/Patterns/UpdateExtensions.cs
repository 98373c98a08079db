using System.Diagnostics.CodeAnalysis;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using DEngine.Protocol.Messages;
using static DEngine.JsonTypes;

namespace DEngine;

/// <summary>
/// Extension methods that read, modify and write one value with optimistic concurrency. If another writer changes the value first, the update function is
/// called again with the new value, so it should have no side effects. If the function throws, nothing is written.
/// </summary>
/// <remarks>
/// Without options, the key keeps its lease or TTL. An update is never applied twice, but after an <see cref="UnknownOutcomeException"/> it may have been
/// applied once. Updates of one key through the same client run one at a time. Other clients can still cause any number of conflicts, so only the cancellation
/// token limits the retries.
/// </remarks>
public static class UpdateExtensions
{
    private const int PauseMsMax = 128;

    private static readonly PutOptions KeepingLease = new() { KeepLease = true };

    /// <summary>
    /// Updates a value with optimistic concurrency. The function receives the current entry, or null if the key does not exist, and is called again after a
    /// conflict.
    /// </summary>
    /// <returns>The revision of the write.</returns>
    /// <exception cref="DEngineException">The request failed. After an <see cref="UnknownOutcomeException"/>, the write may still take effect.</exception>
    public static async ValueTask<long> UpdateAsync(
        this IKeyValueClient client, StoreBytes key, Func<KeyValueEntry?, StoreBytes> update,
        PutOptions? options, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        ArgumentNullException.ThrowIfNull(update);
        using var turn = new UpdateTurn(client, key.Memory.Span);
        for (int pauseMs = 1; ; pauseMs = Math.Min(2 * pauseMs, PauseMsMax))
        {
            bool isInTurn = await turn.WaitAsync(cancellationToken).ConfigureAwait(false);
            try
            {
                KeyValueEntry? present = await client.GetAsync(key.Memory, ReadConsistency.Linearizable, cancellationToken).ConfigureAwait(false);

                // Compare by value, because a restored cluster may assign the same revision to a different write.
                ConditionalResult swap = await client.CompareAndSwapAsync(
                    key, present?.Value, update(present), options ?? (present is null ? PutOptions.Default : KeepingLease), cancellationToken)
                        .ConfigureAwait(false);
                if (swap.Succeeded) return swap.Revision;
            }
            catch (DEngineException error) when (isInTurn && TransientErrors.IsTransientForIdempotentWrite(error))
            {
                turn.ReleaseWaiters();
                throw;
            }

            await Task.Delay(Random.Shared.Next(pauseMs), cancellationToken).ConfigureAwait(false);
        }
    }

    /// <inheritdoc cref="UpdateAsync(IKeyValueClient, StoreBytes, Func{KeyValueEntry?, StoreBytes}, PutOptions, CancellationToken)"/>
    public static ValueTask<long> UpdateAsync(
        this IKeyValueClient client, StoreBytes key, Func<KeyValueEntry?, StoreBytes> update, CancellationToken cancellationToken = default) =>
        client.UpdateAsync(key, update, options: null, cancellationToken);

    /// <summary>
    /// Updates a JSON value with optimistic concurrency. The function receives the current value, or the type's default if the key does not exist, and is
    /// called again after a conflict. Stored properties that the type does not have are kept.
    /// </summary>
    /// <returns>The value that was written.</returns>
    /// <exception cref="JsonException">
    /// The stored value cannot be deserialized as the requested type, or its unknown properties cannot be matched to the new value. Nothing was written.
    /// </exception>
    /// <exception cref="DEngineException">The request failed. After an <see cref="UnknownOutcomeException"/>, the write may still take effect.</exception>
    public static async ValueTask<T> UpdateJsonAsync<T>(
        this IKeyValueClient client, StoreBytes key, Func<T?, T> update, JsonTypeInfo<T> type,
        PutOptions? options, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(update);
        T written = default!;
        await client.UpdateAsync(key, Next, options, cancellationToken).ConfigureAwait(false);
        return written;

        StoreBytes Next(KeyValueEntry? present) => StoredJson.Replace(
            present,
            written = update(present is { } entry ? entry.Json(type) : default)
                ?? throw new InvalidOperationException("The update function returned null, so nothing was written. To remove the key, delete it."),
            type);
    }

    /// <inheritdoc cref="UpdateJsonAsync{T}(IKeyValueClient, StoreBytes, Func{T, T}, JsonTypeInfo{T}, PutOptions, CancellationToken)"/>
    public static ValueTask<T> UpdateJsonAsync<T>(
        this IKeyValueClient client, StoreBytes key, Func<T?, T> update, JsonTypeInfo<T> type, CancellationToken cancellationToken = default) =>
        client.UpdateJsonAsync(key, update, type, options: null, cancellationToken);

    /// <inheritdoc cref="UpdateJsonAsync{T}(IKeyValueClient, StoreBytes, Func{T, T}, JsonTypeInfo{T}, PutOptions, CancellationToken)"/>
    [RequiresUnreferencedCode(NeedsReflection), RequiresDynamicCode(NeedsReflection)]
    public static ValueTask<T> UpdateJsonAsync<T>(
        this IKeyValueClient client, StoreBytes key, Func<T?, T> update, CancellationToken cancellationToken = default) =>
        client.UpdateJsonAsync(key, update, Of<T>(), cancellationToken);

    /// <inheritdoc cref="UpdateJsonAsync{T}(IKeyValueClient, StoreBytes, Func{T, T}, JsonTypeInfo{T}, PutOptions, CancellationToken)"/>
    [RequiresUnreferencedCode(NeedsReflection), RequiresDynamicCode(NeedsReflection)]
    public static ValueTask<T> UpdateJsonAsync<T>(
        this IKeyValueClient client, StoreBytes key, Func<T?, T> update, PutOptions? options, CancellationToken cancellationToken = default) =>
        client.UpdateJsonAsync(key, update, Of<T>(), options, cancellationToken);

    /// <inheritdoc cref="UpdateJsonAsync{T}(IKeyValueClient, StoreBytes, Func{T, T}, JsonTypeInfo{T}, PutOptions, CancellationToken)"/>
    [RequiresUnreferencedCode(NeedsReflection), RequiresDynamicCode(NeedsReflection)]
    public static ValueTask<T> UpdateJsonAsync<T>(
        this IKeyValueClient client, StoreBytes key, Func<T?, T> update, JsonSerializerOptions json, CancellationToken cancellationToken = default) =>
        client.UpdateJsonAsync(key, update, Of<T>(json), cancellationToken);
}
