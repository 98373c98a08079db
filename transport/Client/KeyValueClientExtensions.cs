using System.Runtime.CompilerServices;
using DEngine.Protocol.Messages;

namespace DEngine;

/// <summary>
/// Extension methods for <see cref="IKeyValueClient"/> that take keys and values as strings, encoded as UTF-8. A string with an unpaired surrogate is rejected
/// with an <see cref="InvalidRequestException"/>.
/// </summary>
public static class KeyValueClientExtensions
{
    /// <inheritdoc cref="IKeyValueClient.PutAsync(ReadOnlyMemory{byte}, ReadOnlyMemory{byte}, CancellationToken)"/>
    public static ValueTask<long> PutAsync(this IKeyValueClient client, string key, string value, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        return client.PutAsync(Bytes(key), Bytes(value), cancellationToken);
    }

    /// <inheritdoc cref="IKeyValueClient.GetAsync"/>
    public static ValueTask<KeyValueEntry?> GetAsync(
        this IKeyValueClient client, string key, ReadConsistency? consistency = null, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        return client.GetAsync(Bytes(key), consistency, cancellationToken);
    }

    /// <inheritdoc cref="IKeyValueClient.DeleteAsync"/>
    public static ValueTask<ConditionalResult> DeleteAsync(this IKeyValueClient client, string key, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        return client.DeleteAsync(Bytes(key), cancellationToken);
    }

    /// <inheritdoc cref="IKeyValueClient.CompareAndSwapAsync(ReadOnlyMemory{byte}, byte[], ReadOnlyMemory{byte}, CancellationToken)"/>
    public static ValueTask<ConditionalResult> CompareAndSwapAsync(
        this IKeyValueClient client, string key, string? expected, string value, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        return client.CompareAndSwapAsync(Bytes(key), BytesOrNone(expected), Bytes(value), cancellationToken);
    }

    /// <summary>Creates a key if it does not exist. If it exists, nothing changes and <see cref="ConditionalResult.Succeeded"/> is false.</summary>
    /// <exception cref="DEngineException">The request failed. After an <see cref="UnknownOutcomeException"/>, the write may still take effect.</exception>
    public static ValueTask<ConditionalResult> PutIfAbsentAsync(
        this IKeyValueClient client, ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        return client.CompareAndSwapAsync(key, expected: null, value, cancellationToken);
    }

    /// <inheritdoc cref="PutIfAbsentAsync(IKeyValueClient, ReadOnlyMemory{byte}, ReadOnlyMemory{byte}, CancellationToken)"/>
    public static ValueTask<ConditionalResult> PutIfAbsentAsync(
        this IKeyValueClient client, string key, string value, CancellationToken cancellationToken = default) =>
        client.PutIfAbsentAsync(Bytes(key), Bytes(value), cancellationToken);

    /// <inheritdoc cref="IKeyValueClient.ScanAsync"/>
    public static ValueTask<ScanPage> ScanAsync(
        this IKeyValueClient client,
        string prefix,
        string? after = null,
        int limit = 1000,
        ReadConsistency? consistency = null,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        return client.ScanAsync(Bytes(prefix), BytesOrNone(after), limit, consistency, cancellationToken);
    }

    /// <summary>
    /// Encodes the text, or returns null for null. It avoids a conditional expression, which would convert null to empty memory, and that has a different
    /// meaning.
    /// </summary>
    private static ReadOnlyMemory<byte>? BytesOrNone(string? text, [CallerArgumentExpression(nameof(text))] string name = "")
    {
        if (text is null) return null;
        return Bytes(text, name);
    }

    internal static ReadOnlyMemory<byte> Bytes(string text, [CallerArgumentExpression(nameof(text))] string name = "") => StoreBytes.Encode(text, name);
}
