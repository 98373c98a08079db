using System.Text;
using DEngine.Protocol.Client;

namespace DEngine;

/// <summary>One caller's interest in the deletion of a key. A <see cref="KeyMonitor"/> modifies it while holding its lock.</summary>
/// <param name="key">The key. The caller must not modify these bytes.</param>
/// <param name="poller">Decides when the key is read, and whether it has been deleted.</param>
/// <param name="lease">The caller's own lease, which need not be the key's lease.</param>
/// <param name="onEnd">
/// Called at most once, with null if the key has been deleted, or otherwise with the reason why that cannot be determined. It must not block.
/// </param>
internal sealed class FollowedKey(ReadOnlyMemory<byte> key, KeyPoller poller, KeyLease lease, Action<Exception?> onEnd)
{
    public ReadOnlyMemory<byte> Key => key;

    /// <summary>The key as a string, for dictionaries.</summary>
    public string Name { get; } = NameOf(key.Span);

    public KeyPoller Poller => poller;

    public KeyLease Lease => lease;

    public Action<Exception?> OnEnd => onEnd;

    /// <summary>The caller's execution context, because a decorator of the client may take a tenant or credentials from it.</summary>
    public ExecutionContext? Context { get; } = ExecutionContext.Capture();

    /// <summary>Whether a watch reports the deletion before the next read would.</summary>
    public bool IsWatched { get; init; }

    /// <summary>
    /// Whether monitoring continues until its normal deadline when a read is permanently rejected. This lets a holder keep its lock while its credentials are
    /// being changed.
    /// </summary>
    public bool ToleratesRejections { get; init; }

    /// <summary>The error of the last read, if that read failed.</summary>
    public Exception? ReadError { get; set; }

    public static string NameOf(ReadOnlySpan<byte> key) => Encoding.Latin1.GetString(key);
}
