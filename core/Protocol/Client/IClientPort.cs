using System.ComponentModel;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;

namespace DEngine.Protocol.Client;

/// <summary>
/// How a <see cref="ClientRouter"/> reaches nodes and its user. Sends do not block; none of them calls back before it returns.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public interface IClientPort
{
    /// <summary>
    /// Connects to an endpoint and greets the node there. Told by <see cref="ClientRouter.OnConnected"/> or <see cref="ClientRouter.OnClosed"/>, later.
    /// </summary>
    /// <param name="connection">A number of its own.</param>
    /// <param name="endpoint">Place in the list of endpoints.</param>
    void Dial(long connection, int endpoint);

    /// <summary>Closes a connection, or gives up connecting. Nothing more is told of it.</summary>
    void HangUp(long connection);

    /// <summary>Sends one attempt; false: certainly not sent. Its answer goes to <see cref="ClientRouter.OnResult"/>.</summary>
    bool TrySend(long connection, ulong attempt, EntryKind kind, ReadOnlyMemory<byte> payload);

    /// <summary>Sends a read, which the port knows by its number; false: not sent. Its answer goes to <see cref="ClientRouter.OnReadResult"/>.</summary>
    bool TrySendRead(long connection, ulong read);

    /// <summary>Gives a write back to its user. The reply is valid during the call only.</summary>
    void Complete(ulong operation, OperationOutcome outcome, ReadOnlySpan<byte> reply);

    /// <summary>Gives a read back to its user without an answer. <see cref="ReadStatus.Stopping"/>: the client itself stops.</summary>
    void FailRead(ulong read, ReadStatus status);
}
