using System.ComponentModel;
using System.Runtime.CompilerServices;
using DEngine.Protocol.Messages;

namespace DEngine;

// Calls of c70f3e9 that name their last argument "cancellation". C# cannot overload on a name, so the token is nullable here. The low priority keeps every
// other call on the method that it had; it counts only within one class.
public static partial class KeyValueClientExtensions
{
    /// <summary>Calls <see cref="IKeyValueClient.PutAsync"/>.</summary>
    [Obsolete(OldNames.Cancellation), EditorBrowsable(EditorBrowsableState.Never), OverloadResolutionPriority(-1)]
    public static ValueTask<long> PutAsync(this IKeyValueClient client, string key, string value, CancellationToken? cancellation = null) =>
        client.PutAsync(key, value, cancellationToken: cancellation ?? default);

    /// <summary>Calls <see cref="IKeyValueClient.GetAsync"/>.</summary>
    [Obsolete(OldNames.Cancellation), EditorBrowsable(EditorBrowsableState.Never), OverloadResolutionPriority(-1)]
    public static ValueTask<KeyValueEntry?> GetAsync(
        this IKeyValueClient client, string key, ReadConsistency? consistency = null, CancellationToken? cancellation = null) =>
        client.GetAsync(key, consistency, cancellationToken: cancellation ?? default);

    /// <summary>Calls <see cref="IKeyValueClient.DeleteAsync"/>.</summary>
    [Obsolete(OldNames.Cancellation), EditorBrowsable(EditorBrowsableState.Never), OverloadResolutionPriority(-1)]
    public static ValueTask<ConditionalResult> DeleteAsync(this IKeyValueClient client, string key, CancellationToken? cancellation = null) =>
        client.DeleteAsync(key, cancellationToken: cancellation ?? default);

    /// <summary>Calls <see cref="IKeyValueClient.CompareAndSwapAsync"/>.</summary>
    [Obsolete(OldNames.Cancellation), EditorBrowsable(EditorBrowsableState.Never), OverloadResolutionPriority(-1)]
    public static ValueTask<ConditionalResult> CompareAndSwapAsync(
        this IKeyValueClient client, string key, string? expected, string value, CancellationToken? cancellation = null) =>
        client.CompareAndSwapAsync(key, expected, value, cancellationToken: cancellation ?? default);

    /// <summary>Calls <see cref="IKeyValueClient.ScanAsync"/>.</summary>
    [Obsolete(OldNames.Cancellation), EditorBrowsable(EditorBrowsableState.Never), OverloadResolutionPriority(-1)]
    public static ValueTask<ScanPage> ScanAsync(
        this IKeyValueClient client, string prefix, string? after = null, int limit = 1000, ReadConsistency? consistency = null,
        CancellationToken? cancellation = null) =>
        client.ScanAsync(prefix, after, limit, consistency, cancellationToken: cancellation ?? default);

    /// <summary>Calls <see cref="IKeyValueClient.PutAsync"/>.</summary>
    [Obsolete(OldNames.Cancellation), EditorBrowsable(EditorBrowsableState.Never), OverloadResolutionPriority(-1)]
    public static ValueTask<long> PutAsync(
        this IKeyValueClient client, ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, CancellationToken? cancellation = null) =>
        client.PutAsync(key, value, cancellationToken: cancellation ?? default);

    /// <summary>Calls <see cref="IKeyValueClient.GetAsync"/>.</summary>
    [Obsolete(OldNames.Cancellation), EditorBrowsable(EditorBrowsableState.Never), OverloadResolutionPriority(-1)]
    public static ValueTask<KeyValueEntry?> GetAsync(
        this IKeyValueClient client, ReadOnlyMemory<byte> key, ReadConsistency? consistency = null, CancellationToken? cancellation = null) =>
        client.GetAsync(key, consistency, cancellationToken: cancellation ?? default);

    /// <summary>Calls <see cref="IKeyValueClient.DeleteAsync"/>.</summary>
    [Obsolete(OldNames.Cancellation), EditorBrowsable(EditorBrowsableState.Never), OverloadResolutionPriority(-1)]
    public static ValueTask<ConditionalResult> DeleteAsync(this IKeyValueClient client, ReadOnlyMemory<byte> key, CancellationToken? cancellation = null) =>
        client.DeleteAsync(key, cancellationToken: cancellation ?? default);

    /// <summary>Calls <see cref="IKeyValueClient.CompareAndSwapAsync"/>.</summary>
    [Obsolete(OldNames.Cancellation), EditorBrowsable(EditorBrowsableState.Never), OverloadResolutionPriority(-1)]
    public static ValueTask<ConditionalResult> CompareAndSwapAsync(
        this IKeyValueClient client, ReadOnlyMemory<byte> key, ReadOnlyMemory<byte>? expected, ReadOnlyMemory<byte> value,
        CancellationToken? cancellation = null) =>
        client.CompareAndSwapAsync(key, expected, value, cancellationToken: cancellation ?? default);

    /// <summary>Calls <see cref="IKeyValueClient.ScanAsync"/>.</summary>
    [Obsolete(OldNames.Cancellation), EditorBrowsable(EditorBrowsableState.Never), OverloadResolutionPriority(-1)]
    public static ValueTask<ScanPage> ScanAsync(
        this IKeyValueClient client, ReadOnlyMemory<byte> prefix, ReadOnlyMemory<byte>? after = null, int limit = 1000, ReadConsistency? consistency = null,
        CancellationToken? cancellation = null) =>
        client.ScanAsync(prefix, after, limit, consistency, cancellationToken: cancellation ?? default);
}
