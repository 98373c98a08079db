using DEngine.Protocol.Messages;

namespace DEngine.Protocol.Wire;

/// <summary>Receives, on a node, what native clients send. Spans are valid during the call only.</summary>
internal interface IClientRequestHandler
{
    /// <summary>Receives a <see cref="ClientCommand"/>.</summary>
    void OnClientCommand(in ClientCommand message, ReadOnlySpan<byte> payload);

    /// <summary>Receives a <see cref="ClientGet"/>.</summary>
    void OnClientGet(in ClientGet message, ReadOnlySpan<byte> key);

    /// <summary>Receives a <see cref="ClientScan"/>.</summary>
    /// <param name="message">The header.</param>
    /// <param name="prefix">The prefix that the keys must start with, or empty for all keys.</param>
    /// <param name="hasAfter">Whether to start after <paramref name="after"/> instead of at the prefix.</param>
    /// <param name="after">The last key of the previous page. It is empty unless <paramref name="hasAfter"/> is true.</param>
    void OnClientScan(in ClientScan message, ReadOnlySpan<byte> prefix, bool hasAfter, ReadOnlySpan<byte> after);

    /// <summary>Receives a <see cref="ClientWatchMembers"/>.</summary>
    void OnClientWatchMembers();
}
