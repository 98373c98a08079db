using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;

namespace DEngine.Protocol.Client;

/// <summary>
/// The interface through which a <see cref="ClientRouter"/> reaches the nodes and its caller. Sends do not block, and never call back into the router before
/// they return.
/// </summary>
internal interface IClientPort
{
    /// <summary>
    /// Connects to an endpoint and performs the handshake. The outcome is reported later through <see cref="ClientRouter.OnConnected"/> or
    /// <see cref="ClientRouter.OnClosed"/>.
    /// </summary>
    /// <param name="connection">A unique number for the connection.</param>
    /// <param name="endpoint">The index in the list of endpoints.</param>
    void Dial(long connection, int endpoint);

    /// <summary>Closes a connection, or abandons the attempt to connect. Nothing more is reported for that connection.</summary>
    void HangUp(long connection);

    /// <summary>Sends one attempt, whose response goes to <see cref="ClientRouter.OnResult"/>. Returns false if it was certainly not sent.</summary>
    bool TrySend(long connection, ulong attempt, EntryKind kind, ReadOnlyMemory<byte> payload);

    /// <summary>
    /// Sends a read, which the port looks up by its ID, and whose response goes to <see cref="ClientRouter.OnReadResult"/>. Returns false if it was not sent.
    /// </summary>
    bool TrySendRead(long connection, ulong read);

    /// <summary>Completes a write for the caller. The reply is valid only during the call.</summary>
    void Complete(ulong operation, OperationOutcome outcome, ReadOnlySpan<byte> reply);

    /// <summary>Fails a read for the caller. The status <see cref="ReadStatus.Stopping"/> means that the client itself is stopping.</summary>
    void FailRead(ulong read, ReadStatus status);
}
