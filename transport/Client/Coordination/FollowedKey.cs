using System.Text;
using DEngine.Protocol.Client;

namespace DEngine;

/// <summary>One caller's interest in the deletion of a key. A <see cref="KeyMonitor"/> changes it, under its gate.</summary>
/// <param name="key">The caller does not change these bytes.</param>
/// <param name="poller">Decides when the key is read, and whether it has gone.</param>
/// <param name="lease">The caller's own, which need not be that of the key.</param>
/// <param name="onEnd">Called once at most: with null if the key has gone, and else with the reason why that cannot be known. It must not block.</param>
internal sealed class FollowedKey(ReadOnlyMemory<byte> key, KeyPoller poller, KeyLease lease, Action<Exception?> onEnd)
{
    public ReadOnlyMemory<byte> Key => key;

    /// <summary>The key as a string, for dictionaries.</summary>
    public string Name { get; } = NameOf(key.Span);

    public KeyPoller Poller => poller;

    public KeyLease Lease => lease;

    public Action<Exception?> OnEnd => onEnd;

    /// <summary>The caller's, because a decorator of the client may take a tenant or a login from it.</summary>
    public ExecutionContext? Context { get; } = ExecutionContext.Capture();

    /// <summary>A watch tells of the deletion before the next read would.</summary>
    public bool IsWatched { get; init; }

    /// <summary>A read that is refused for good does not end it before its time: a holder keeps its lock while its login is changed.</summary>
    public bool OutlastsRefusals { get; init; }

    /// <summary>Of the last read, if that has failed.</summary>
    public Exception? ReadError { get; set; }

    public static string NameOf(ReadOnlySpan<byte> key) => Encoding.Latin1.GetString(key);
}
