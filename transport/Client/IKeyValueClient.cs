using System.Diagnostics.CodeAnalysis;
using DEngine.Protocol.Messages;

namespace DEngine;

/// <summary>
/// The replicated key-value store, from inside the process (<c>EmbeddedEngine.Client</c>) or over the network (<see cref="DEngineClient"/>).
/// Any thread, any number of requests at a time.
/// </summary>
/// <remarks>
/// A write is applied exactly once however often it had to be repeated on the way, or its end is unknown (<see cref="UnknownOutcomeException"/>),
/// or it certainly did not happen (every other exception). A cancelled write is not sent again. It ends with
/// <see cref="OperationCanceledException"/> if no leader can have taken it, else as unknown. Buffers must not change until the call has ended; results own
/// their bytes. A caller may block on a result: it needs no free thread of the pool.
/// </remarks>
public partial interface IKeyValueClient
{
    /// <summary>Sets the value of a key.</summary>
    /// <param name="key">1 byte to the configured limit (4 KiB).</param>
    /// <param name="value">Up to the configured limit (1 MiB); may be empty.</param>
    /// <param name="cancellationToken">Stops the waiting.</param>
    /// <returns>The key's new revision: the index of the write in the cluster's log.</returns>
    /// <exception cref="DEngineException">See the remarks of <see cref="IKeyValueClient"/>.</exception>
    ValueTask<long> PutAsync(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, CancellationToken cancellationToken = default);

    /// <summary>Sets the value of a key, with a lease or a time to live. Null or empty options make a plain put.</summary>
    /// <returns>The key's new revision.</returns>
    /// <exception cref="DEngineException">See the remarks of <see cref="IKeyValueClient"/>.</exception>
    // A member, so that the compiler takes "new() { Lease = id }" for options, and not for the token of an extension method.
    sealed ValueTask<long> PutAsync(StoreBytes key, StoreBytes value, PutOptions? options, CancellationToken cancellationToken = default) =>
        options is null || options == PutOptions.Default ? PutAsync(key.Memory, value.Memory, cancellationToken) : StoreExtensions.PutAsync(this, key, value, options, cancellationToken);

    /// <summary>The same with a value as JSON.</summary>
    /// <inheritdoc cref="PutAsync(StoreBytes, StoreBytes, PutOptions, CancellationToken)"/>
    [RequiresUnreferencedCode(JsonTypes.NeedsReflection), RequiresDynamicCode(JsonTypes.NeedsReflection)]
    sealed ValueTask<long> PutJsonAsync<T>(StoreBytes key, T value, PutOptions? options, CancellationToken cancellationToken = default) =>
        PutAsync(key, StoreBytes.Json(value), options, cancellationToken);

    /// <summary>Reads a key.</summary>
    /// <param name="key">1 byte to the configured limit.</param>
    /// <param name="consistency">What the read may rely on; null for the configured default. The cluster may be configured to ignore it.</param>
    /// <param name="cancellationToken">Stops the waiting.</param>
    /// <returns>The entry, or null when there is no such key.</returns>
    /// <exception cref="DEngineException">It could not be read; reading again is always safe.</exception>
    ValueTask<KeyValueEntry?> GetAsync(ReadOnlyMemory<byte> key, ReadConsistency? consistency = null, CancellationToken cancellationToken = default);

    /// <summary>Removes a key. Succeeds when there was one.</summary>
    /// <exception cref="DEngineException">See the remarks of <see cref="IKeyValueClient"/>.</exception>
    ValueTask<ConditionalResult> DeleteAsync(ReadOnlyMemory<byte> key, CancellationToken cancellationToken = default);

    /// <summary>Sets the value of a key if it is what the caller expects.</summary>
    /// <param name="key">1 byte to the configured limit.</param>
    /// <param name="expected">
    /// The value that the key must have; null: the key must not exist. For an entry that may be null write <c>entry?.Value</c>: C# turns the null of
    /// <c>condition ? null : memory</c> into an empty value.
    /// </param>
    /// <param name="value">The new value.</param>
    /// <param name="cancellationToken">Stops the waiting.</param>
    /// <exception cref="DEngineException">See the remarks of <see cref="IKeyValueClient"/>.</exception>
    ValueTask<ConditionalResult> CompareAndSwapAsync(
        ReadOnlyMemory<byte> key, ReadOnlyMemory<byte>? expected, ReadOnlyMemory<byte> value, CancellationToken cancellationToken = default);

    /// <summary>Sets the value of a key if it is what the caller expects. A null array means that the key must not exist, not that its value is empty.</summary>
    /// <param name="key">1 byte to the configured limit.</param>
    /// <param name="expected">The value that the key must have; null: the key must not exist.</param>
    /// <param name="value">The new value.</param>
    /// <param name="cancellationToken">Stops the waiting.</param>
    /// <exception cref="DEngineException">See the remarks of <see cref="IKeyValueClient"/>.</exception>
    sealed ValueTask<ConditionalResult> CompareAndSwapAsync(
        ReadOnlyMemory<byte> key, byte[]? expected, ReadOnlyMemory<byte> value, CancellationToken cancellationToken = default) =>
        CompareAndSwapAsync(key, expected?.AsMemory(), value, cancellationToken);

    /// <summary>Reads keys in ascending order of their bytes, all of one instant.</summary>
    /// <param name="prefix">Only keys that begin so; empty for all.</param>
    /// <param name="after">Only keys above this one, to go on from the page before; null for the first page.</param>
    /// <param name="limit">Most entries, 1 to 10000. A page ends earlier when its keys and values have 4 MiB.</param>
    /// <param name="consistency">As in <see cref="GetAsync"/>.</param>
    /// <param name="cancellationToken">Stops the waiting.</param>
    /// <exception cref="DEngineException">It could not be read; reading again is always safe.</exception>
    ValueTask<ScanPage> ScanAsync(
        ReadOnlyMemory<byte> prefix,
        ReadOnlyMemory<byte>? after = null,
        int limit = 1000,
        ReadConsistency? consistency = null,
        CancellationToken cancellationToken = default);
}
