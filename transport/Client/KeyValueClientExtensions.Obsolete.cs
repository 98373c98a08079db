using System.ComponentModel;
using System.Runtime.InteropServices;
using DEngine.Protocol.Messages;

namespace DEngine;

// These overloads support code written for 0.1.0-preview that names its last argument "cancellation". C# cannot overload on a parameter name, so the token is
// nullable here. It is also required, so that every other call still binds to the same method, including in F# and older C#. [Optional] allows optional
// parameters before it.
public static partial class KeyValueClientExtensions
{
    /// <summary>Calls <see cref="IKeyValueClient.PutAsync(ReadOnlyMemory{byte}, ReadOnlyMemory{byte}, CancellationToken)"/>.</summary>
    [Obsolete(OldNames.Cancellation), EditorBrowsable(EditorBrowsableState.Never)]
    public static ValueTask<long> PutAsync(this IKeyValueClient client, string key, string value, CancellationToken? cancellation) =>
        client.PutAsync(key, value, cancellationToken: cancellation ?? default);

    /// <summary>Calls <see cref="IKeyValueClient.GetAsync"/>.</summary>
    [Obsolete(OldNames.Cancellation), EditorBrowsable(EditorBrowsableState.Never)]
    public static ValueTask<KeyValueEntry?> GetAsync(
        this IKeyValueClient client, string key, [Optional] ReadConsistency? consistency, CancellationToken? cancellation) =>
        client.GetAsync(key, consistency, cancellationToken: cancellation ?? default);

    /// <summary>Calls <see cref="IKeyValueClient.DeleteAsync"/>.</summary>
    [Obsolete(OldNames.Cancellation), EditorBrowsable(EditorBrowsableState.Never)]
    public static ValueTask<ConditionalResult> DeleteAsync(this IKeyValueClient client, string key, CancellationToken? cancellation) =>
        client.DeleteAsync(key, cancellationToken: cancellation ?? default);

    /// <summary>
    /// Calls <see cref="IKeyValueClient.CompareAndSwapAsync(ReadOnlyMemory{byte}, ReadOnlyMemory{byte}?, ReadOnlyMemory{byte}, CancellationToken)"/>.
    /// </summary>
    [Obsolete(OldNames.Cancellation), EditorBrowsable(EditorBrowsableState.Never)]
    public static ValueTask<ConditionalResult> CompareAndSwapAsync(
        this IKeyValueClient client, string key, string? expected, string value, CancellationToken? cancellation) =>
        client.CompareAndSwapAsync(key, expected, value, cancellationToken: cancellation ?? default);

    /// <summary>Calls <see cref="IKeyValueClient.ScanAsync"/>.</summary>
    [Obsolete(OldNames.Cancellation), EditorBrowsable(EditorBrowsableState.Never)]
    public static ValueTask<ScanPage> ScanAsync(
        this IKeyValueClient client, string prefix, [Optional] string? after, [Optional, DefaultParameterValue(1000)] int limit,
        [Optional] ReadConsistency? consistency, CancellationToken? cancellation) =>
        client.ScanAsync(prefix, after, limit, consistency, cancellationToken: cancellation ?? default);

    /// <summary>Calls <see cref="IKeyValueClient.PutAsync(ReadOnlyMemory{byte}, ReadOnlyMemory{byte}, CancellationToken)"/>.</summary>
    [Obsolete(OldNames.Cancellation), EditorBrowsable(EditorBrowsableState.Never)]
    public static ValueTask<long> PutAsync(
        this IKeyValueClient client, ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, CancellationToken? cancellation) =>
        client.PutAsync(key, value, cancellationToken: cancellation ?? default);

    /// <summary>Calls <see cref="IKeyValueClient.GetAsync"/>.</summary>
    [Obsolete(OldNames.Cancellation), EditorBrowsable(EditorBrowsableState.Never)]
    public static ValueTask<KeyValueEntry?> GetAsync(
        this IKeyValueClient client, ReadOnlyMemory<byte> key, [Optional] ReadConsistency? consistency, CancellationToken? cancellation) =>
        client.GetAsync(key, consistency, cancellationToken: cancellation ?? default);

    /// <summary>Calls <see cref="IKeyValueClient.DeleteAsync"/>.</summary>
    [Obsolete(OldNames.Cancellation), EditorBrowsable(EditorBrowsableState.Never)]
    public static ValueTask<ConditionalResult> DeleteAsync(this IKeyValueClient client, ReadOnlyMemory<byte> key, CancellationToken? cancellation) =>
        client.DeleteAsync(key, cancellationToken: cancellation ?? default);

    /// <summary>
    /// Calls <see cref="IKeyValueClient.CompareAndSwapAsync(ReadOnlyMemory{byte}, ReadOnlyMemory{byte}?, ReadOnlyMemory{byte}, CancellationToken)"/>.
    /// </summary>
    [Obsolete(OldNames.Cancellation), EditorBrowsable(EditorBrowsableState.Never)]
    public static ValueTask<ConditionalResult> CompareAndSwapAsync(
        this IKeyValueClient client, ReadOnlyMemory<byte> key, ReadOnlyMemory<byte>? expected, ReadOnlyMemory<byte> value,
        CancellationToken? cancellation) =>
        client.CompareAndSwapAsync(key, expected, value, cancellationToken: cancellation ?? default);

    /// <summary>Calls <see cref="IKeyValueClient.ScanAsync"/>.</summary>
    [Obsolete(OldNames.Cancellation), EditorBrowsable(EditorBrowsableState.Never)]
    public static ValueTask<ScanPage> ScanAsync(
        this IKeyValueClient client, ReadOnlyMemory<byte> prefix, [Optional] ReadOnlyMemory<byte>? after, [Optional, DefaultParameterValue(1000)] int limit,
        [Optional] ReadConsistency? consistency, CancellationToken? cancellation) =>
        client.ScanAsync(prefix, after, limit, consistency, cancellationToken: cancellation ?? default);
}
